/* SPDX-License-Identifier: Apache-2.0 */
/* The digests of indexes that are made from rows, in one cache for the process. */
#include "src/registry/index/memo.h"

#include <pthread.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/gen.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct cache memos;

static void memos_lock(void)
{
    pthread_mutex_lock(&lock);
    if (!memos.slots)
        cache_open(&memos, CACHE_ROW_INDEXES, NULL);
}

void memo_key(struct arena *a, const struct repo *repo, const struct document *d, unsigned char ret[32])
{
    uint64_t generation = gen_get(GEN_REPO, 0) + d->kind->generation(a, repo, d->path);
    const char *text = arena_printf(a, "%s\n%lld\n%llu\n%s", d->kind->name, (long long)repo->id,
                                    (unsigned long long)generation, d->path);

    sha256(text, strlen(text), ret);
}

bool memo_get(const unsigned char key[32], unsigned char ret_sha256[32])
{
    memos_lock();
    const unsigned char *found = cache_value(cache_find(&memos, cache_key_of(0, key, 32)));
    if (found)
        memcpy(ret_sha256, found, 32);
    pthread_mutex_unlock(&lock);
    return found != NULL;
}

void memo_put(const unsigned char key[32], const unsigned char sha256[32])
{
    memos_lock();
    memcpy(cache_value_add(&memos, cache_key_of(0, key, 32), 32), sha256, 32);
    pthread_mutex_unlock(&lock);
}
