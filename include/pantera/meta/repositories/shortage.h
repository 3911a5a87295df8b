/* SPDX-License-Identifier: Apache-2.0 */
/* A *shortage*: a store has had no room for a write. All nodes share it, and it outlasts restarts.
 * Not:     what gives way, and when (src/registry/space/relief.c).
 * Ops:     shortage.report {store, lacking_bytes, is_full, after_deletion_id, last_deletion_id, repo_id}:
 *            begins a shortage, or prolongs it.
 *          shortage.reset {store}: forgets released bytes that are free, and a shortage that is over.
 * Threads: the reader's. */
#ifndef PANTERA_META_SHORTAGE_H
#define PANTERA_META_SHORTAGE_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { ONLY_CACHES = -1 };

struct shortage {
    int64_t reported_ms;   /* of the last report */
    int64_t until_ms;      /* It is over then, unless another write is rejected. */
    bool is_full;          /* The store rejects writes of any size. */
    int64_t lacking_bytes; /* 0: no write has been rejected since the last reset */
    /* The deletions that were made between the first and the last rejected write. The writes of caches do
     * not count, so both IDs are ONLY_CACHES until another one is rejected. */
    int64_t after_deletion_id, last_deletion_id;
    int64_t repo_id; /* of the last rejected upload; or 0 */
    /* Cached and overwritten files that have given way, and that the garbage collector has yet to delete. */
    int64_t released_bytes;
    int64_t released_ms; /* when anything last gave way; 0: nothing has since the last reset */
};
/* False: the store has none, and *ret is all zero. */
bool shortage_get(struct meta_reader *r, const char *store, struct shortage *ret);
int64_t deletion_newest_id(struct meta_reader *r);

/* A deletion that can give way, and that keeps an object which nothing but such deletions needs. */
struct spare_deletion {
    int64_t id;
    int64_t bytes;  /* what ending it frees, once those before it have ended */
    bool is_recent; /* It frees them only if deletions that were made during the shortage end too. */
};
struct spare_scope {
    const char *stores;      /* for overwrites: a JSON array of names */
    const char *short_store; /* for the deletions that were made during its shortage; NULL: none */
    int64_t repo_id;         /* limits those to the files of one repository; or 0 */
};
/* Oldest first, and recent ones last. Reads all files of the deletions, so never call it on a loop. */
struct spare_deletion *spare_deletions(struct meta_reader *r, struct arena *a, struct spare_scope scope,
                                       unsigned *ret_count);

/* The repository whose deleted files take the most space in a store. */
struct largest_purge {
    const char *repository; /* NULL: the store has no deleted files */
    int64_t deletion_id;    /* if the repository itself was deleted; otherwise 0 */
    int64_t bytes;
};
struct largest_purge largest_purge_get(struct meta_reader *r, struct arena *a, const char *store);

/* `stores` is a JSON array of names. True: they have garbage from `until_ms` or earlier. */
bool garbage_waits(struct meta_reader *r, const char *stores, int64_t until_ms);

#endif
