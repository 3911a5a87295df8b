/* SPDX-License-Identifier: Apache-2.0 */
/* What the nodes have found out about stored objects (docs/adr/0040).
 * Ops: object.note {objects: [{key, store, checksums?, condition?}]}: `checksums` is in base64, and
 *        `condition` is "intact", "missing" or "damaged". Ignores objects that no row needs.
 *      scrub.note {store, listed_ms, verified_ms, round_ms, position, owed_bytes}: a struct scrub_state. */
#ifndef PANTERA_META_OBJECT_NOTES_H
#define PANTERA_META_OBJECT_NOTES_H

#include "pantera/base/arena.h"
#include "pantera/base/checksums.h"
#include "pantera/meta.h"

enum { OBJECT_NOTES_MAX = 100 }; /* in one operation */

/* False: the object has none. Otherwise release them. */
bool object_checksums_get(struct meta_reader *r, const char *key, int64_t size, struct checksums *ret);

/* Returns "missing", "damaged" or NULL, as a constant. */
const char *object_problem(struct meta_reader *r, const char *key);

struct bad_object_row {
    const char *key, *store, *problem;
    int64_t size, found_ms;
    unsigned char sha256[32];
};
/* Reads the first bad object whose key follows `after`. Start with "". Returns false at the end. */
bool bad_object_next(struct meta_reader *r, struct arena *a, const char *after, struct bad_object_row *ret);
int64_t bad_object_count(struct meta_reader *r); /* at most 100,000 */
bool bad_objects_exist(struct meta_reader *r);
/* When the first one after `after_ms` was found, or 0. */
int64_t bad_object_found_after(struct meta_reader *r, int64_t after_ms);

/* The scrub reads a store's objects in *rounds*, in the order of their keys. A time of 0 means never. */
struct scrub_state {
    int64_t listed_ms;    /* names and sizes were last compared */
    int64_t verified_ms;  /* the last finished round began */
    int64_t round_ms;     /* the present one began */
    const char *position; /* the last key that it has read, or "" */
    int64_t owed_bytes;   /* a large object has overdrawn the budget by so much */
};
struct scrub_state scrub_state_get(struct meta_reader *r, struct arena *a, const char *store);
/* The total size of a store's objects, where each counts as at least `bytes_min`. Reads all of their rows. */
int64_t store_object_bytes(struct meta_reader *r, const char *store, int64_t bytes_min);

#endif
