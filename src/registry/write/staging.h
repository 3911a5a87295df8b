/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a stage (stage.h), for the files of this folder. */
#ifndef REGISTRY_STAGING_H
#define REGISTRY_STAGING_H

#include "pantera/http/tether.h"
#include "pantera/registry/stage.h"
#include "src/registry/internal.h"
#include "src/registry/space/space.h"

enum stage_state { STAGE_KEY, STAGE_RECV, STAGE_SEAL, STAGE_PARK, STAGE_CHECK, STAGE_READY, STAGE_BROKEN };

struct stage_buffer {
    char *data;
    size_t size, capacity;
};

struct stage {
    enum stage_state state;
    struct worker *worker;
    char *store_name;
    int64_t expected, limit, taken;
    int64_t keep_bytes_max; /* as in blob_put; it may be changed before the first write */
    unsigned kinds;
    struct key_wait wait; /* key "": there is none yet, or a commit has named it */
    bool waiting;         /* on_key is still to run */
    struct store *store;
    struct blob_put blob;
    struct blob_check twin; /* the object that holds equal bytes already */
    char missing[KEY_SIZE]; /* its key, if the store did not confirm its object; or "" */
    bool has_twin;
    struct rejected_writer writer;
    bool checking;           /* on_twin is still to run */
    bool large;              /* not a document of ours: refused while space is short */
    bool blob_open, touched; /* touched: something may be stored under the key */
    struct stage_buffer buffers[2];
    bool has_large_buffers;             /* and their bytes in MEMORY_BUFFERS */
    unsigned writing;                   /* index of the buffer that the store reads while `busy` */
    bool busy, ended, dropped, adopted; /* adopted: somebody else owns the key */
    enum err err;
    struct why why;
    void (*on_room)(struct stage *s, void *arg);
    void *room_arg;
    stage_cb *done;
    /* Optional; set it before stage_finish. Runs before `done`, with its argument, when stage_size and
     * stage_digests are known but the bytes are not durable yet. */
    void (*on_digested)(struct stage *s, void *arg);
    void *done_arg;
    struct task task;
    bool told;               /* `task` is posted */
    struct parking *parking; /* only for stage_index */
    char etag[67];
    bool tells_lost; /* stage_fd gives DIGEST_MISMATCH if the object is missing */
};

/* Makes a finished stage of an object that somebody else owns: a session or a deleted file.
 * Dropping the stage leaves the object alone. `done` runs later. */
struct stage *stage_adopt(struct worker *w, const char *store, const char *key, int64_t size,
                          const struct digest_values *digests, stage_cb *done, void *arg);
/* Makes a stage that stores nothing, as if its store were down. */
struct stage *stage_without_store(struct worker *w, const struct repo *repo, int64_t limit, unsigned kinds);
/* --- park.c --- */
/* Copies the bytes. Returns NULL if the stage's store or the cluster's version cannot park objects. */
struct parking *parking_new(struct stage *s, const void *data, size_t size);
/* Writes the bytes to the replica, and sets the stage's size and digests. Calls `done` once, later. */
void parking_run(struct parking *p, void (*done)(struct stage *s, enum err e, const struct why *why));
void parking_free(struct parking *p); /* NULL is fine */

/* Stores nothing more; stage_finish reports `e`. */
void stage_break(struct stage *s, enum err e, const struct why *why);
/* A commit has named the object: frees only the memory. */
void stage_named(struct stage *s);
/* The leader does not know the stage's key. Drops all keys that are reserved in its store. */
void stage_worthless(struct stage *s);

/* As stage_body, but does not read or compare announced digests. Without `is_read_soon`, the bytes stay out
 * of this node's cache. */
void stage_receive(struct http_request *req, const struct repo *repo, int64_t limit, unsigned kinds,
                   bool is_read_soon, stage_tap *tap, stage_body_cb *done, void *arg);

/* An operation's arguments for a stage: {"path", "store", "key", "size", digests,
 * "content_type"}. NULL: a text is not UTF-8. */
json_t *stage_args(const struct stage *s, const char *path, const char *content_type);

/* An import whose bytes are durable (put.c). imported_begin hands it to the format. Strings are
 * copied. */
struct imported_order {
    const struct repo_ref *repo;
    const char *path, *content_type, *owner;
    int64_t made_ms; /* -1: not known */
    json_t *session;
    void (*take)(struct imported *m);
    registry_put_cb *done;
};
void imported_begin(struct http_request *req, const struct imported_order *o, struct stage *s);

/* As registry_fd. */
void stage_fd(struct stage *s, int64_t limit, registry_fd_cb *done, void *arg);

/* As commit_new, for a request that may have ended. Takes `audit`. */
struct commit *commit_new_as(struct worker *w, const struct repo *repo, const char *owner, json_t *audit);
/* If a condition of the last added item does not hold, the commit fails with AGAIN, not
 * PRECONDITION. */
void commit_or_again(struct commit *c);
/* Takes an item of artifact.commit. NULL: it was NULL or one too many, so commit_run will fail. */
json_t *commit_add(struct commit *c, json_t *item, const char *what);

/* Looks for the objects of the deleted files that a commit with these arguments would restore. CONFLICT,
 * always later: one is missing. An undo does not depend on its stores, so any other failure gives OK. Calls
 * `done` at once if there is nothing to look for. Borrows `args` until then. */
void undo_check(struct worker *w, const json_t *args, commit_cb *done, void *arg);

/* As registry_load, but the caller has to free() the bytes (NULL after an error). */
void registry_load_keep(struct worker *w, const struct repo *repo, const char *path, size_t limit,
                        registry_load_cb *done, void *arg);

#endif
