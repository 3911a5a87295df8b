/* SPDX-License-Identifier: Apache-2.0 */
/* A *shortage*: a store has had no room for a write. All nodes share it, and it outlasts restarts.
 * Not:     what gives way, and when (src/registry/space/relief.c).
 * Ops:     shortage.report {store, lacking_bytes, is_full, after_deletion_id, last_deletion_id}: begins a
 *            shortage, or prolongs it.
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
    /* Cached and overwritten files that have given way, and that the garbage collector has yet to delete. */
    int64_t released_bytes;
    int64_t released_ms; /* when anything last gave way; 0: nothing has since the last reset */
};
/* False: the store has none, and *ret is all zero. */
bool shortage_get(struct meta_reader *r, const char *store, struct shortage *ret);
int64_t deletion_newest_id(struct meta_reader *r);

/* The bytes that deletion.give_way could release. Both functions stop counting at `enough_bytes`. */
int64_t spare_overwritten_bytes(struct meta_reader *r, const char *store, int64_t enough_bytes);
int64_t spare_shortage_bytes(struct meta_reader *r, const char *store, int64_t enough_bytes);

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
