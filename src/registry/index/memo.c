/* SPDX-License-Identifier: Apache-2.0 */
/* The digests of indexes that are made from rows, in one cache for the process. */
#include "src/registry/index/memo.h"

#include <stddef.h>
#include <string.h>

#include "pantera/base/shared_cache.h"
#include "pantera/base/gen.h"

void memo_key(struct arena *a, const struct repo *repo, const struct document *d, unsigned char ret[32])
{
    uint64_t generation = gen_get(GEN_REPO, 0) + d->kind->generation(a, repo, d->path);
    const char *text = arena_printf(a, "%s\n%lld\n%llu\n%s", d->kind->name, (long long)repo->id,
                                    (unsigned long long)generation, d->path);

    sha256(text, strlen(text), ret);
}

bool memo_get(const unsigned char key[32], struct memo *ret)
{
    return shared_cache_get(CACHE_ROW_INDEXES, cache_key_of(0, key, 32), ret, sizeof *ret) > 0;
}

void memo_put(const unsigned char key[32], const struct memo *memo)
{
    size_t used = offsetof(struct memo, why.text) + strlen(memo->why.text) + 1;

    shared_cache_put(CACHE_ROW_INDEXES, cache_key_of(0, key, 32), memo, used);
}
