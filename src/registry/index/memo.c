/* SPDX-License-Identifier: Apache-2.0 */
/* A table in which each key has one place, so a new entry may push out another one. */
#include "src/registry/index/memo.h"

#include <pthread.h>
#include <string.h>

#include "pantera/base/cache_size.h"
#include "pantera/base/gen.h"

enum { PLACES = 4096 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct memo {
    unsigned char key[32], sha256[32];
} memos[PLACES];

static struct memo *place_of(const unsigned char key[32])
{
    return &memos[(key[0] | (unsigned)key[1] << 8) % cache_limit(PLACES)];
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
    const struct memo *m = place_of(key);

    pthread_mutex_lock(&lock);
    bool found = memcmp(m->key, key, sizeof m->key) == 0;
    if (found)
        memcpy(ret_sha256, m->sha256, sizeof m->sha256);
    pthread_mutex_unlock(&lock);
    return found;
}

void memo_put(const unsigned char key[32], const unsigned char sha256[32])
{
    struct memo *m = place_of(key);

    pthread_mutex_lock(&lock);
    memcpy(m->key, key, sizeof m->key);
    memcpy(m->sha256, sha256, sizeof m->sha256);
    pthread_mutex_unlock(&lock);
}
