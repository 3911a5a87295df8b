/* SPDX-License-Identifier: Apache-2.0 */
/* Makes room in a store that has rejected a write (README.md). */
#ifndef REGISTRY_SPACE_H
#define REGISTRY_SPACE_H

#include "pantera/worker.h"

enum rejection_cause {
    REJECTED_BY_MEASURE, /* A volume had too little free space for an object of `bytes`. */
    REJECTED_BY_STORE,   /* A write has hit a limit such as a quota, with about `bytes` to go. */
    REJECTED_MARKER,     /* Even an empty object does not fit. */
};
struct rejected_writer {
    int64_t repo_id; /* 0: the node itself */
    bool is_cache;   /* a proxy or a build cache, for whose files only other cached files give way */
};
/* Call it on the thread of `w`. */
void rejection_note(struct worker *w, const char *store, struct rejected_writer writer,
                    enum rejection_cause cause, int64_t bytes);

/* The names of the stores that share their free space with `store`, including itself. The arena owns them. */
const json_t *volume_stores(struct worker *w, struct arena *a, const char *store);
/* What the store's volume lacks to have `bytes` free beyond its reserve, even without this node's own cache.
 * 0 if its free space is unknown. */
int64_t volume_lack(struct worker *w, const char *store, int64_t bytes);
bool volume_is_roomy(struct worker *w, const char *store); /* false if its free space is unknown */
int64_t stores_bytes(struct meta_reader *r, const json_t *stores);

#endif
