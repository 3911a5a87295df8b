/* SPDX-License-Identifier: Apache-2.0 */
/* How full proxies and build caches are, and which of their copies were used least recently.
 * Not here: when to evict, and how much (pantera/registry/evict.h).
 * Use:      a copy was last used when it was stored, or when download.note last named it. No index orders the
 *           copies by use, because every fetch and every note would have to update it.
 * Ops:      cache.evict {copies: [{repo_id, path, used_ms, keep_ms?}, …]} → {done: [true or false, …], more}:
 *             deletes each copy that has not been used after `used_ms`. With `keep_ms` the copy stays
 *             instead, and eviction_candidates leaves it out for so long. more: `done` ends early.
 *             With `short_store`, the bytes count as released for that store's shortage.
 * Threads:  the reader's. */
#ifndef PANTERA_META_EVICTION_H
#define PANTERA_META_EVICTION_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { EVICTION_BATCH = 100 }; /* copies in one operation */

struct cache_size {
    int64_t repo_id;
    const char *name;
    int64_t bytes;
    int64_t quota; /* 0: no limit */
    bool read_only, is_proxy;
};
/* All proxies and build caches, by id. */
struct cache_size *cache_sizes(struct meta_reader *r, struct arena *a, unsigned *ret_count);

struct cache_copy {
    int64_t repo_id, size, used_ms;
    const char *path;
    const char *content_type; /* or NULL */
    const char *remote, *url; /* where it was fetched; NULL: not known */
};
/* What is needed to ask upstream about a copy; without its size and use. */
struct cache_copy cache_copy_origin(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                    const char *path);
/* True if all repositories that use the store can fetch or build their files again. */
bool store_serves_only_caches(struct meta_reader *r, const char *store);
bool cache_keeps_vanished(struct meta_reader *r, int64_t repo_id);
/* Adds the ids of the writable caches that have files in `stores`, a JSON array of names. Returns the bytes
 * of those files. */
int64_t caches_in_stores(struct meta_reader *r, const char *stores, json_t *repo_ids);

struct eviction_scope {
    const char *repo_ids; /* a JSON array */
    int64_t now_ms;
    int64_t fetched_until_ms; /* 0: any time */
    /* For a shortage, a JSON array: only files in these stores, and none that could be the only copy. */
    const char *short_stores;
};
/* At most `limit` copies, least recently used first, without the images in use. Reads all rows of the caches,
 * so never call it on a loop. */
struct cache_copy *eviction_candidates(struct meta_reader *r, struct arena *a,
                                       const struct eviction_scope *scope, unsigned limit,
                                       unsigned *ret_count);
/* How many copies of these proxies cache.evict has marked to be kept beyond `now_ms`. */
int64_t eviction_kept_count(struct meta_reader *r, const char *repo_ids, int64_t now_ms);

#endif
