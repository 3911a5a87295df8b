/* SPDX-License-Identifier: Apache-2.0 */
/* The in-memory caches of pantera/base/cache.h. Each cache evicts only its own entries, so caches of
 * different threads share nothing but a few counters.
 *
 * A cache is a hash table with linear probing, and a list of its entries from the oldest to the newest.
 * All caches have one budget of bytes. Each kind may grow to `most` percent of it, but only to its `share`
 * while the budget is exceeded. */
#include "pantera/base/cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "pantera/base/metrics.h"
#include "pantera/base/resources.h"

#define USUAL_BUDGET MIB(120)
enum { FIRST_SLOTS = 64, SECOND_CHANCES_MAX = 64, LINE_BYTES = 64, LINES_MAX = 12 };
enum { ENTRY_OVERHEAD = 48 }; /* of malloc, and of two slots */

struct cache_slot {
    struct cache_entry *entry; /* NULL: the slot is free */
    uint32_t hash;
    bool was_used;
    uint8_t lines; /* of the processor's cache that the entry covers; they are fetched together */
};

static struct {
    const char *name;
    unsigned share, most;
    atomic_uint caches;
    _Atomic uint64_t bytes;
} kinds[CACHE_KINDS] = {
#define CACHE(kind, its_name, its_share, its_most)                                                           \
    [kind] = { .name = (its_name), .share = (its_share), .most = (its_most) },
#include "pantera/base/caches.def"
#undef CACHE
};

static uint64_t budget = USUAL_BUDGET;
static unsigned configured_percent = 100;
static _Atomic uint64_t spent;

static pthread_mutex_t list_lock = PTHREAD_MUTEX_INITIALIZER;
static struct cache *open_caches;

/* --- the budget --- */

void cache_configure(uint64_t bytes, unsigned percent)
{
    uint64_t eighth = resources_get().memory_bytes / 8;

    check(percent <= 100); /* the fixed tables have no room for more */
    configured_percent = percent;
    if (!bytes)
        bytes = eighth < USUAL_BUDGET ? eighth : USUAL_BUDGET;
    budget = cache_limit(bytes);
}

uint64_t cache_limit(uint64_t full)
{
    uint64_t limit = full * configured_percent / 100;

    return limit > 0 ? limit : 1;
}

unsigned cache_ways(unsigned ways)
{
    return configured_percent > 0 ? ways : 1;
}

/* The workers divide the share of a kind among themselves. */
static bool exceeds(const struct cache *c, unsigned percent)
{
    return c->bytes * kinds[c->kind].caches > budget / 100 * percent;
}

static bool is_too_large(const struct cache *c)
{
    if (c->kind == CACHE_UNLIMITED)
        return false;
    return exceeds(c, spent > budget ? kinds[c->kind].share : kinds[c->kind].most);
}

static void bytes_add(struct cache *c, int64_t bytes)
{
    c->bytes += (size_t)bytes;
    if (c->kind == CACHE_UNLIMITED)
        return;
    kinds[c->kind].bytes += (uint64_t)bytes;
    spent += (uint64_t)bytes;
}

/* Only the cache's thread writes, so the increment needs no locked instruction. */
static void counter_add(_Atomic uint64_t *counter)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

/* --- the table --- */

/* Clients choose paths and names. Without a secret they could choose some that crowd into one slot. */
static uint64_t hash_secret;

static void hash_secret_choose(void)
{
    hash_secret = random_u64();
}

static uint64_t hash_mix(uint64_t hash, uint64_t word)
{
    __uint128_t product = (__uint128_t)(hash ^ word) * 0x9e3779b97f4a7c15u;

    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

struct cache_key cache_key_of(int64_t number, const void *data, size_t size)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const unsigned char *bytes = data;
    size_t at = 0;
    uint64_t word;

    pthread_once(&once, hash_secret_choose);
    uint64_t hash = hash_mix(hash_secret, (uint64_t)number);
    for (; size - at >= sizeof word; at += sizeof word) {
        memcpy(&word, bytes + at, sizeof word);
        hash = hash_mix(hash, word);
    }
    for (word = 0; at < size; at++)
        word = word << 8 | bytes[at];
    hash = hash_mix(hash_mix(hash, word), size);
    return (struct cache_key){ number, data, (uint32_t)size, (uint32_t)(hash >> 32) };
}

struct cache_key cache_key_of_text(int64_t number, const char *text)
{
    return cache_key_of(number, text, strlen(text) + 1);
}

static bool keys_equal(const struct cache_key *a, const struct cache_key *b)
{
    return a->number == b->number && a->size == b->size && memcmp(a->data, b->data, a->size) == 0;
}

/* The slot of the entry with that key, or the free one where it belongs. A slot has the hash, so a search
 * reads no other entry: in a large cache each of them would be a miss of the processor's cache. */
static struct cache_slot *slot_find(const struct cache *c, const struct cache_key *key)
{
    for (size_t i = key->hash;; i++) {
        struct cache_slot *slot = &c->slots[i & (c->slot_count - 1)];
        if (!slot->entry)
            return slot;
        if (slot->hash != key->hash)
            continue;
        for (size_t line = 1; line < slot->lines; line++)
            __builtin_prefetch((const char *)slot->entry + line * LINE_BYTES);
        if (keys_equal(&slot->entry->key, key))
            return slot;
    }
}

/* Moves later entries into the gap, unless that would put them before the slot where their search begins. */
static void slot_clear(struct cache *c, const struct cache_slot *slot)
{
    size_t mask = c->slot_count - 1, gap = (size_t)(slot - c->slots);

    for (size_t i = (gap + 1) & mask; c->slots[i].entry; i = (i + 1) & mask)
        if (((i - c->slots[i].hash) & mask) >= ((i - gap) & mask)) {
            c->slots[gap] = c->slots[i];
            gap = i;
        }
    c->slots[gap].entry = NULL;
}

static void slots_resize(struct cache *c, size_t count)
{
    struct cache_slot *slots = calloc(count, sizeof *slots);

    check(slots != NULL);
    for (size_t from = 0; from < c->slot_count; from++) {
        size_t to = c->slots[from].hash;
        if (!c->slots[from].entry)
            continue;
        while (slots[to & (count - 1)].entry)
            to++;
        slots[to & (count - 1)] = c->slots[from];
    }
    free(c->slots);
    c->slots = slots;
    c->slot_count = count;
}

static void order_remove(struct cache *c, const struct cache_entry *e)
{
    *(e->newer ? &e->newer->older : &c->newest) = e->older;
    *(e->older ? &e->older->newer : &c->oldest) = e->newer;
}

static void order_add(struct cache *c, struct cache_entry *e)
{
    e->older = c->newest;
    e->newer = NULL;
    *(c->newest ? &c->newest->newer : &c->oldest) = e;
    c->newest = e;
}

struct cache_entry *cache_peek(const struct cache *c, struct cache_key key)
{
    return slot_find(c, &key)->entry;
}

struct cache_entry *cache_find(struct cache *c, struct cache_key key)
{
    struct cache_slot *slot = slot_find(c, &key);

    if (slot->entry) {
        counter_add(&c->hits);
        slot->was_used = true;
    }
    return slot->entry;
}

void cache_remove(struct cache *c, struct cache_entry *e)
{
    if (!e->bytes)
        return;
    slot_clear(c, slot_find(c, &e->key));
    order_remove(c, e);
    c->count--;
    bytes_add(c, -(int64_t)e->bytes);
    e->bytes = 0;
    c->drop(e);
}

/* An entry that was used since its last turn becomes the newest instead, so a hit need not change the
 * order. */
static void oldest_evict(struct cache *c, const struct cache_entry *spared)
{
    for (unsigned turns = 0; turns < SECOND_CHANCES_MAX || c->oldest == spared; turns++) {
        struct cache_slot *slot = slot_find(c, &c->oldest->key);
        check(slot->entry != NULL);
        if (!slot->was_used && slot->entry != spared)
            break;
        slot->was_used = false;
        order_remove(c, slot->entry);
        order_add(c, slot->entry);
    }
    counter_add(&c->evictions);
    cache_remove(c, c->oldest);
}

void cache_add(struct cache *c, struct cache_entry *e, size_t bytes)
{
    struct cache_entry *replaced = cache_peek(c, e->key);

    if (replaced)
        cache_remove(c, replaced);
    if (c->count >= c->slot_count / 4 * 3)
        slots_resize(c, 2 * c->slot_count);
    e->bytes = bytes + ENTRY_OVERHEAD;
    size_t lines = bytes / LINE_BYTES + 2;
    *slot_find(c, &e->key) = (struct cache_slot){ .entry = e,
                                                  .hash = e->key.hash,
                                                  .lines = lines < LINES_MAX ? (uint8_t)lines : LINES_MAX };
    order_add(c, e);
    c->count++;
    bytes_add(c, (int64_t)e->bytes);
    counter_add(&c->loads);
    while (c->count > 1 && is_too_large(c))
        oldest_evict(c, e);
}

/* A cache that is in use takes the room again, so in time it passes from idle caches to busy ones. */
void cache_trim(struct cache *c)
{
    size_t goal = c->bytes - c->bytes / 50;

    if (c->kind == CACHE_UNLIMITED || spent < budget - budget / 50)
        return;
    while (c->count > 1 && (is_too_large(c) || (c->bytes > goal && exceeds(c, kinds[c->kind].share))))
        oldest_evict(c, NULL);
}

static void value_drop(struct cache_entry *e)
{
    free(e);
}

void *cache_value(struct cache_entry *e)
{
    return e ? e + 1 : NULL;
}

size_t cache_value_size(const struct cache_entry *e)
{
    return (size_t)((const char *)e->key.data - (const char *)(e + 1));
}

void *cache_value_add(struct cache *c, struct cache_key key, size_t size)
{
    struct cache_entry *e = malloc(sizeof *e + size + key.size);

    check(e != NULL);
    char *value = memset(e + 1, 0, size);
    e->key = key;
    e->key.data = memcpy(value + size, key.data, key.size);
    cache_add(c, e, sizeof *e + size + key.size);
    return value;
}

void cache_open(struct cache *c, enum cache_kind kind, void (*drop)(struct cache_entry *entry))
{
    *c = (struct cache){ .kind = kind, .drop = drop ? drop : value_drop };
    slots_resize(c, FIRST_SLOTS);
    if (kind == CACHE_UNLIMITED)
        return;
    kinds[kind].caches++;
    pthread_mutex_lock(&list_lock);
    c->next = open_caches;
    open_caches = c;
    pthread_mutex_unlock(&list_lock);
}

void cache_close(struct cache *c)
{
    struct cache **link = &open_caches;

    while (c->oldest)
        cache_remove(c, c->oldest);
    free(c->slots);
    if (c->kind == CACHE_UNLIMITED)
        return;
    kinds[c->kind].caches--;
    pthread_mutex_lock(&list_lock);
    while (*link != c)
        link = &(*link)->next;
    *link = c->next;
    pthread_mutex_unlock(&list_lock);
}

/* --- metrics --- */

void cache_metrics(struct scrape *s)
{
    uint64_t hits[CACHE_KINDS] = { 0 }, loads[CACHE_KINDS] = { 0 }, evictions[CACHE_KINDS] = { 0 };

    pthread_mutex_lock(&list_lock);
    for (const struct cache *c = open_caches; c; c = c->next) {
        hits[c->kind] += c->hits;
        loads[c->kind] += c->loads;
        evictions[c->kind] += c->evictions;
    }
    pthread_mutex_unlock(&list_lock);
    metric_set(s, METRIC_MEMORY_CACHE_LIMIT_BYTES, (double)budget, NULL);
    for (unsigned kind = 0; kind < CACHE_KINDS; kind++) {
        const struct labels *cache = LABELS(kinds[kind].name);
        metric_set(s, METRIC_MEMORY_CACHE_BYTES, (double)kinds[kind].bytes, cache);
        metric_set(s, METRIC_MEMORY_CACHE_HITS_TOTAL, (double)hits[kind], cache);
        metric_set(s, METRIC_MEMORY_CACHE_LOADS_TOTAL, (double)loads[kind], cache);
        metric_set(s, METRIC_MEMORY_CACHE_EVICTIONS_TOTAL, (double)evictions[kind], cache);
    }
}
