/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the least recently used files of proxies and build caches. Quotas, full stores and cleanups by age
 * all evict through here, so they all spare read-only caches, images in use and, with cache.keep_vanished,
 * files that the upstream has removed.
 * Ownership: the arena of eviction_new owns the eviction. Do not release it during a step.
 * Threads:   the worker's loop. */
#ifndef PANTERA_REGISTRY_EVICT_H
#define PANTERA_REGISTRY_EVICT_H

#include "pantera/meta/artifacts/eviction.h"
#include "pantera/worker/periodic.h"

/* The pointers are borrowed for the life of the eviction. */
struct eviction_order {
    const json_t *repo_ids;   /* an array */
    int64_t bytes;            /* It ends when it has evicted so many. */
    int64_t fetched_until_ms; /* If not 0, it evicts only files of that age, however recent their use. */
    /* Only for a shortage: the store that has it, and a JSON array of the stores to evict from. Nobody has
     * asked for such an eviction, so every proxy's upstream must confirm that it still has each file. */
    const char *short_store, *stores;
};

struct eviction_sum {
    int64_t files, bytes; /* evicted */
    int64_t kept_files;   /* that are known to be only copies, or whose upstream has not answered */
};

struct eviction;
typedef void eviction_cb(enum err e, const struct why *why, void *arg);

struct eviction *eviction_new(struct worker *w, struct arena *a, const struct eviction_order *order);
bool eviction_is_finished(const struct eviction *e);
/* Does a bounded piece of an unfinished eviction. `done` runs once, later. */
void eviction_step(struct eviction *e, eviction_cb *done, void *arg);
/* Takes all steps as part of periodic work. Calls `then` in a later turn of the loop, or fails the run. */
void eviction_run(struct eviction *e, struct periodic_run *run, periodic_fn *then);
struct eviction_sum eviction_sum(const struct eviction *e);

#endif
