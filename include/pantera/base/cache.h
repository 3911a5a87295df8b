/* SPDX-License-Identifier: Apache-2.0 */
/* Caches in memory, within one budget of bytes for the whole node (docs/adr/0024).
 * What:      a hash table that drops the entries that were not used lately. caches.def lists the kinds.
 * Not here:  whether an entry is still true (gen.h).
 * Ownership: the user embeds a cache_entry in its struct, and gets it back through `drop`.
 * Threads:   one thread at a time for each cache. Call cache_configure before other threads start. */
#ifndef PANTERA_CACHE_H
#define PANTERA_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct scrape;

enum cache_kind {
#define CACHE(kind, name, share, most) kind,
#include "pantera/base/caches.def"
#undef CACHE
    CACHE_KINDS,
    CACHE_UNLIMITED = CACHE_KINDS, /* a table whose user limits it; it has no metrics */
};

struct cache_key {
    int64_t number; /* such as the id of a repository */
    const void *data;
    uint32_t size, hash;
};
/* Both borrow their bytes. */
struct cache_key cache_key_of(int64_t number, const void *data, size_t size);
struct cache_key cache_key_of_text(int64_t number, const char *text);

struct cache_entry {
    struct cache_key key; /* set by the user; its bytes live as long as the entry */
    struct cache_entry *newer, *older;
    size_t bytes; /* 0: it is not in a cache */
};

struct cache {
    enum cache_kind kind;
    void (*drop)(struct cache_entry *entry);
    struct cache_slot *slots;
    struct cache_entry *newest, *oldest;
    size_t slot_count, count, bytes;
    _Atomic uint64_t hits, loads, evictions;
    struct cache *next; /* of all open caches */
};

/* `drop` NULL: the cache has only values of cache_value_add. */
void cache_open(struct cache *c, enum cache_kind kind, void (*drop)(struct cache_entry *entry));
void cache_close(struct cache *c);
/* The entry, which counts as used; or NULL. */
struct cache_entry *cache_find(struct cache *c, struct cache_key key);
struct cache_entry *cache_peek(const struct cache *c, struct cache_key key); /* is no use of the entry */
/* Replaces an entry with the same key, and makes room. The new entry stays, however large it is. */
void cache_add(struct cache *c, struct cache_entry *entry, size_t bytes);
void cache_remove(struct cache *c, struct cache_entry *entry); /* fine for an entry that has left the cache */
/* Gives borrowed room back little by little while the budget is spent. Call it every second. */
void cache_trim(struct cache *c);

/* For plain values, which the cache allocates with a copy of the key. They are valid until the next change of
 * the cache. A new value is zeroed. */
void *cache_value_add(struct cache *c, struct cache_key key, size_t size);
void *cache_value(struct cache_entry *entry); /* NULL gives NULL */
size_t cache_value_size(const struct cache_entry *entry);

/* `bytes` 0: a part of the node's memory (resources.h). `percent` shrinks that budget, and the tables
 * below. */
void cache_configure(uint64_t bytes, unsigned percent);
void cache_metrics(struct scrape *s);

/* For small tables of a fixed size: the configured share of `full` entries or sets; at least 1. */
uint64_t cache_limit(uint64_t full);
/* How many ways of each set to fill in a table that uses cache_limit(sets) of its sets. */
unsigned cache_ways(unsigned ways);

#endif
