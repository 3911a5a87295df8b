/* SPDX-License-Identifier: Apache-2.0 */
/* The `fs` store's own struct: fs.c (open, get, delete), fs_put.c, fs_sync.c and fs_identity.c share
 * it. */
#ifndef BLOB_FS_H
#define BLOB_FS_H

#include <pthread.h>
#include <stdatomic.h>

#include "store.h"

struct fs_identity {
    char name[256]; /* the store's, for jobs that outlive its opener */
    uint64_t valid_until_ms, generation;
    pthread_mutex_t lock; /* guards `expected` */
    struct blob_identity expected;
};

struct fs_store {
    struct blob_store base;
    unsigned refs; /* 1 for the opener, 1 for each put whose job may outlive it */
    char *root;    /* never ends in '/' */
    struct disk *disk;
    /* "blobs/<2 hex>" folders whose entry in their parent this process has made durable. */
    atomic_bool folder_synced[256];
    struct sync_group *next_group; /* files that wait for a running group; or NULL */
    unsigned running_groups;
    struct fs_identity identity;
};

/* A completely written file. `done` runs once, later, on the loop. Borrows `fd` and `key` until then. */
struct fs_sync {
    int fd;
    const char *key;
    void (*done)(struct fs_sync *file);
    int errno_value; /* out; 0: the file and its directory entry are durable */
};
void fs_sync_in_group(struct fs_store *s, struct fs_sync *file);
void fs_sync_alone(struct fs_store *s, struct fs_sync *file); /* for a file that would delay a group */

void fs_store_unref(struct fs_store *s);
char *fs_path(const struct fs_store *s, const char *key); /* gives: free() */
enum err fs_fail(struct why *why, int errno_value, const char *what, const char *key);

int fs_make_folders(const char *path); /* those above `path`; blocks, and returns an errno or 0 */

/* Refresh on the loop, and then verify on any thread. STORE_DOWN has been recorded in the store's health. */
void fs_identity_refresh(struct fs_store *s);
enum err fs_identity_verify(struct fs_store *s, struct why *why);

enum err fs_put_begin(struct blob_store *s, struct blob_put *p, const char *key, int64_t expected,
                      unsigned digest_kinds, struct why *why);
void fs_put_write(struct blob_put *p, const void *data, size_t size,
                  void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                  void *arg);
void fs_put_finish(struct blob_put *p,
                   void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                   void *arg);
void fs_put_abort(struct blob_put *p);

/* sync_file_range(2); blocks. Returns an errno, or 0 also if the system lacks the call. */
int fs_write_back(int fd, int64_t offset, int64_t size, unsigned flags);

#endif
