/* SPDX-License-Identifier: Apache-2.0 */
/* Puts an object into this node's cache from bytes that the caller already has. Without this, the second
 * download of a proxied file would read it back from the bucket, and wait behind the uploads to that bucket.
 * Large files are left to their next download, because copying one would occupy a thread and the disk. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "s3.h"

enum { KEEP_BELOW_BYTES = 4 << 20, PIECE_BYTES = 64 << 10 };

struct keep_job {
    struct work work;
    struct s3_store *store;
    struct cache_fill *fill;
    int fd; /* -1: the bytes are in `data` */
    size_t size;
    char data[];
};

static void fill_from_file(struct cache_fill *fill, int fd)
{
    char piece[PIECE_BYTES];
    ssize_t n;

    for (off_t at = 0; (n = pread(fd, piece, sizeof piece, at)) > 0; at += n)
        cache_fill_write(fill, piece, (size_t)n);
}

/* The cache discards a fill that ends with the wrong size, so a failed read needs no handling. */
static void keep_run(struct work *work)
{
    struct keep_job *j = container_of(work, struct keep_job, work);

    if (j->fd >= 0) {
        fill_from_file(j->fill, j->fd);
        close(j->fd);
    } else {
        cache_fill_write(j->fill, j->data, j->size);
    }
    cache_fill_commit(j->fill);
}

static void on_kept(struct work *work)
{
    struct keep_job *j = container_of(work, struct keep_job, work);

    s3_unref(j->store);
    free(j);
}

void s3_keep_copy(struct blob_store *store, const char *key, const void *data, int fd, size_t size)
{
    struct s3_store *s = s3_of(store);
    struct cache_fill *fill =
        s->cache && size < KEEP_BELOW_BYTES ? blob_cache_fill(s->cache, key, size) : NULL;

    if (!fill)
        return;
    struct keep_job *j = malloc(sizeof *j + (data ? size : 0));
    check(j != NULL);
    *j = (struct keep_job){ .store = s, .fill = fill, .fd = -1 };
    if (data) {
        j->size = size;
        memcpy(j->data, data, size);
    } else {
        j->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0); /* if this fails, the fill stays empty */
    }
    s3_ref(s);
    work_submit(&j->work, store->loop, keep_run, on_kept);
}
