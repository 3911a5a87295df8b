/* SPDX-License-Identifier: Apache-2.0 */
/* A folder of limited size on this node's disk with copies of whole objects. A cached object is
 * served from a descriptor. Objects never change and keys are never reused, so an entry can't be
 * stale. But its file can be damaged, so only files that this process has written or compared are served.
 * Not here:  fetching. A reader writes the bytes that it streams into a `cache_fill` too.
 * Threads:   one cache for each folder in a process; all functions from any thread. Those marked
 *            "blocks" do file I/O and belong on the work pool.
 * Errors:    none: if the cache can't store an object (full disk, ...), readers do not notice. */
#ifndef BLOB_CACHE_H
#define BLOB_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pantera/blob.h"

struct cache_comparison;
struct cache_fill;

/* Opens the cache of `folder`, or shares it if it is open: then `most_bytes` is ignored. Entries
 * that are on disk already are found only after blob_cache_scan. */
struct blob_cache *blob_cache_open(const char *folder, uint64_t most_bytes);
void blob_cache_scan(struct blob_cache *c); /* blocks; the first call does it */

/* A descriptor that stays valid after eviction. -1: there is no trusted copy. */
int blob_cache_get(struct blob_cache *c, const char *key);
void blob_cache_drop(struct blob_cache *c, const char *key); /* blocks */
uint64_t blob_cache_bytes(struct blob_cache *c);             /* cached and being filled */

/* True: the folder is not scanned yet, or the copy awaits its comparison with `sha256`. If *ret is set, the
 * caller must run that comparison, which makes the copy trusted or drops it. */
bool blob_cache_undecided(struct blob_cache *c, const char *key, const unsigned char sha256[32],
                          struct cache_comparison **ret);
bool cache_comparison_step(struct cache_comparison *x);       /* blocks; true: call it again */
void cache_comparison_free(struct cache_comparison *x);       /* also an unfinished one */
void blob_cache_doubt(struct blob_cache *c, const char *key); /* the copy needs a comparison again */
uint64_t blob_cache_damaged(void); /* how many copies comparisons have dropped in this process */

/* Begins to cache an object. NULL: do not cache it (too large, cached already, or another reader
 * caches it). Otherwise write all of it and end with commit or discard, on one thread at a time. */
struct cache_fill *blob_cache_fill(struct blob_cache *c, const char *key, uint64_t size);
/* These block. */
/* For an object of unknown size: raises the fill's size, if that is too small for `size` more bytes. */
void cache_fill_make_room(struct cache_fill *f, size_t size);
void cache_fill_write(struct cache_fill *f, const void *data, size_t size);
void cache_fill_commit(struct cache_fill *f); /* Call it only if every byte arrived. */
void cache_fill_discard(struct cache_fill *f);
void cache_fill_reject(struct cache_fill *f); /* Discards wrong bytes, and counts a damaged copy. */

#endif
