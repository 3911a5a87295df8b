/* SPDX-License-Identifier: Apache-2.0 */
/* A folder of limited size on this node's disk with copies of whole objects. A cached object is
 * served from a descriptor. Objects never change and keys are never reused, so an entry can't be
 * stale. But its file can be damaged, so readers verify it (file_get.h).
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

struct cache_fill;

/* Opens the cache of `folder`, or shares it if it is open: then `most_bytes` is ignored. Entries
 * that are on disk already are found only after blob_cache_scan. */
struct blob_cache *blob_cache_open(const char *folder, uint64_t most_bytes);
void blob_cache_scan(struct blob_cache *c); /* blocks; the first call does it */
bool blob_cache_is_scanned(struct blob_cache *c);

/* A descriptor that stays valid after eviction. -1: there is no copy. */
int blob_cache_get(struct blob_cache *c, const char *key);
void blob_cache_drop(struct blob_cache *c, const char *key); /* blocks */
uint64_t blob_cache_bytes(struct blob_cache *c);             /* cached and being filled */

/* Drops a copy with wrong bytes at once. The pool deletes its file, and reports back to `loop`. */
void blob_cache_reject(struct blob_cache *c, const char *key, struct loop *loop);
uint64_t blob_cache_damaged(void); /* how many copies and fills this process has rejected */

/* Begins to cache an object. NULL: do not cache it (too large, cached already, or another reader
 * caches it). Otherwise write all of it and end with commit or discard, on one thread at a time. */
struct cache_fill *blob_cache_fill(struct blob_cache *c, const char *key, uint64_t size);
/* These block. */
/* For an object of unknown size: raises the fill's size, if that is too small for `size` more bytes. */
void cache_fill_make_room(struct cache_fill *f, size_t size);
void cache_fill_write(struct cache_fill *f, const void *data, size_t size);
enum fill_state { FILL_UNVERIFIED, FILL_VERIFIED };
void cache_fill_commit(struct cache_fill *f, enum fill_state state); /* only if every byte has arrived */
void cache_fill_discard(struct cache_fill *f);
void cache_fill_reject(struct cache_fill *f); /* Discards wrong bytes, and counts a damaged copy. */

#endif
