/* SPDX-License-Identifier: Apache-2.0 */
/* The generation counters. They only grow. If two hashes share a counter, a cache sometimes
 * reads the replica without need, but never gives a wrong answer. */
#include "pantera/base/gen.h"

#include <ctype.h>
#include <stdatomic.h>

#include "pantera/base/err.h"
#include "pantera/base/text.h"

enum { HELD = 1, ONE = 2 }; /* the lowest bit of a counter; the others count */

static _Atomic uint64_t counters[GEN_KINDS * GEN_BUCKETS];
_Static_assert(sizeof counters / sizeof *counters - 1 <= UINT16_MAX,
               "counter indexes must fit in the 16 bits that gen_held reserves");

/* A part of every counter's value, so that one increment changes them all. */
static _Atomic uint64_t epoch;

uint16_t gen_number(enum gen_kind kind, uint64_t hash)
{
    check(kind < GEN_KINDS);
    return (uint16_t)(kind * GEN_BUCKETS + hash % GEN_BUCKETS);
}

static uint64_t counter_get(uint16_t number)
{
    _Atomic uint64_t *counter = &counters[number];
    uint64_t value = atomic_load(counter);
    return (value & HELD ? atomic_fetch_add(counter, ONE) + ONE : value) / ONE + atomic_load(&epoch);
}

uint64_t gen_get(enum gen_kind kind, uint64_t hash)
{
    return counter_get(gen_number(kind, hash));
}

uint64_t gen_sum(const uint16_t *numbers, unsigned count)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < count; i++)
        sum += counter_get(numbers[i]);
    return sum;
}

void gen_bump(enum gen_kind kind, uint64_t hash)
{
    atomic_fetch_add(&counters[gen_number(kind, hash)], ONE);
}

void gen_hold(struct gen_held *h, enum gen_kind kind, uint64_t hash)
{
    uint16_t number = gen_number(kind, hash);
    if (!(atomic_fetch_or(&counters[number], HELD) & HELD))
        h->counters[h->count++] = number;
}

void gen_hold_all(struct gen_held *h)
{
    for (unsigned number = 0; number < GEN_KINDS * GEN_BUCKETS; number++)
        gen_hold(h, (enum gen_kind)(number / GEN_BUCKETS), number);
}

void gen_release(struct gen_held *h)
{
    while (h->count)
        atomic_fetch_add(&counters[h->counters[--h->count]], ONE - HELD);
}

void gen_bump_all(void)
{
    atomic_fetch_add(&epoch, 1);
}

uint64_t gen_artifact_hash(int64_t repo_id, const char *path)
{
    return hash_text(path) ^ ((uint64_t)repo_id * 0x9e3779b97f4a7c15u);
}

uint64_t gen_package_hash(int64_t repo_id, const char *name)
{
    uint64_t hash = gen_artifact_hash(repo_id, "");

    for (const unsigned char *c = (const unsigned char *)name; *c; c++)
        if (isalnum(*c))
            hash = (hash ^ (uint64_t)tolower(*c)) * 0x100000001b3u;
    return hash ^ hash >> 32;
}

uint64_t gen_block_hash(const char *kind, const char *key)
{
    return hash_text(kind) * 31 ^ hash_text(key);
}
