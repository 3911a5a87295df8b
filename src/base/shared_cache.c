/* SPDX-License-Identifier: Apache-2.0 */
/* A shared cache consists of shards with a lock each, so threads seldom wait for each other. */
#include "pantera/base/shared_cache.h"

#include <pthread.h>
#include <string.h>

#include "pantera/base/err.h"

enum { SHARD_BITS = 4, SHARDS = 1 << SHARD_BITS };

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct shard {
    _Alignas(64) pthread_mutex_t lock;
    struct cache cache;
} shards[CACHE_KINDS][SHARDS];
static unsigned shard_count;

static void locks_init(void)
{
    shard_count = cache_ways(SHARDS);
    for (unsigned kind = 0; kind < CACHE_KINDS; kind++)
        for (unsigned i = 0; i < SHARDS; i++)
            check(pthread_mutex_init(&shards[kind][i].lock, NULL) == 0);
}

/* The high bits of the hash choose the shard, because the low ones choose the slot. */
static struct shard *shard_lock(enum cache_kind kind, struct cache_key key)
{
    pthread_once(&once, locks_init);
    struct shard *shard = &shards[kind][(key.hash >> (32 - SHARD_BITS)) % shard_count];
    pthread_mutex_lock(&shard->lock);
    if (!shard->cache.slots)
        cache_open(&shard->cache, kind, NULL);
    return shard;
}

size_t shared_cache_get(enum cache_kind kind, struct cache_key key, void *ret, size_t room)
{
    struct shard *shard = shard_lock(kind, key);
    struct cache_entry *entry = cache_find(&shard->cache, key);
    size_t size = entry && cache_value_size(entry) <= room ? cache_value_size(entry) : 0;

    if (size)
        memcpy(ret, cache_value(entry), size);
    pthread_mutex_unlock(&shard->lock);
    return size;
}

void shared_cache_put(enum cache_kind kind, struct cache_key key, const void *value, size_t size)
{
    struct shard *shard = shard_lock(kind, key);

    memcpy(cache_value_add(&shard->cache, key, size), value, size);
    pthread_mutex_unlock(&shard->lock);
}

void shared_caches_trim(void)
{
    pthread_once(&once, locks_init);
    for (unsigned kind = 0; kind < CACHE_KINDS; kind++)
        for (struct shard *shard = shards[kind]; shard < shards[kind] + SHARDS; shard++) {
            pthread_mutex_lock(&shard->lock);
            if (shard->cache.slots)
                cache_trim(&shard->cache);
            pthread_mutex_unlock(&shard->lock);
        }
}
