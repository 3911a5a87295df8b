/* SPDX-License-Identifier: Apache-2.0 */
/* What the eviction (evict.c) needs in order to keep copies that upstream has lost.
 * Threads: the loop of the worker that runs the periodic work. */
#ifndef REGISTRY_EVICT_H
#define REGISTRY_EVICT_H

#include "pantera/meta/artifacts/eviction.h"
#include "src/registry/internal.h"

/* --- presence.c: asks upstream whether it still has a cached file --- */
enum presence { PRESENCE_UNKNOWN, PRESENCE_THERE, PRESENCE_VANISHED };

struct presence_check {
    enum presence answer; /* out */
    /* private */
    struct worker *worker;
    struct repo_ref repo;
    const struct cache_copy *copy;
    struct upstream_request request;
    bool running, canceled;
    void (*done)(struct presence_check *c);
};
/* Borrows `copy` until `done` runs, once and later. False: upstream cannot be asked, `answer` is UNKNOWN, and
 * `done` does not run. */
bool presence_ask(struct presence_check *c, struct worker *w, const struct repo *repo,
                  const struct cache_copy *copy, void (*done)(struct presence_check *c));
void presence_cancel(struct presence_check *c); /* if the check is running, `done` still runs */

#endif
