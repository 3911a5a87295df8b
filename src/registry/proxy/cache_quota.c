/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps proxies and build caches within their quotas. The leader runs a round with one eviction for each
 * cache above its own quota, and a last one for all proxies together.
 *
 * An eviction reads all rows of its caches. So it frees a tenth of the quota more than it must, which makes
 * evictions rare. A round has no stored state: a new leader plans its own. */
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"
#include "pantera/registry/evict.h"
#include "pantera/registry/upkeep.h"

enum { WARN_EVERY_MS = 3600 * 1000 };

struct quota_round {
    struct cache_size *caches;
    unsigned count, next;
    int64_t proxies_bytes;
    bool has_checked_total;
    /* the current eviction */
    struct arena arena;
    const struct cache_size *cache; /* NULL: all proxies */
    int64_t excess_bytes;
    struct eviction *eviction;
};

static void round_continue(struct periodic_run *run);

static void on_evicted(struct periodic_run *run)
{
    static uint64_t warned_ms; /* monotonic */
    struct quota_round *round = run->state;
    struct eviction_sum sum = eviction_sum(round->eviction);
    bool may_warn = !warned_ms || clock_mono_ms() - warned_ms > WARN_EVERY_MS;

    if (sum.bytes < round->excess_bytes && sum.kept_files > 0 && may_warn) {
        log_warn(
            "registry",
            "the quota of %s is exceeded, because cache.keep_vanished prevents the eviction of %lld files",
            round->cache ? round->cache->name : "all proxies", (long long)sum.kept_files);
        warned_ms = clock_mono_ms();
    }
    if (round->cache && round->cache->is_proxy)
        round->proxies_bytes -= sum.bytes;
    round_continue(run);
}

static void excess_evict(struct periodic_run *run, const struct cache_size *cache, int64_t bytes,
                         int64_t quota)
{
    struct quota_round *round = run->state;

    arena_reset(&round->arena);
    json_t *repo_ids = json_in(&round->arena, json_array());
    for (const struct cache_size *each = round->caches; each < round->caches + round->count; each++)
        if (cache ? each == cache : each->is_proxy)
            json_array_append_new(repo_ids, json_integer(each->repo_id));
    round->cache = cache;
    round->excess_bytes = bytes - (quota - quota / 10);
    const struct eviction_order order = { .repo_ids = repo_ids, .bytes = round->excess_bytes };
    round->eviction = eviction_new(run->worker, &round->arena, &order);
    eviction_run(round->eviction, run, on_evicted);
}

static void round_continue(struct periodic_run *run)
{
    struct quota_round *round = run->state;
    int64_t total_quota = (int64_t)run->worker->config->proxies_quota;

    while (round->next < round->count) {
        const struct cache_size *cache = &round->caches[round->next++];
        if (cache->quota && cache->bytes > cache->quota) {
            excess_evict(run, cache, cache->bytes, cache->quota);
            return;
        }
    }
    if (round->has_checked_total || !total_quota || round->proxies_bytes <= total_quota) {
        periodic_done(run);
        return;
    }
    round->has_checked_total = true;
    excess_evict(run, NULL, round->proxies_bytes, total_quota);
}

static void round_release(void *arg)
{
    arena_release(&((struct quota_round *)arg)->arena);
}

void cache_quotas_enforce(struct periodic_run *run)
{
    if (deletions_held(run->worker->reader)) {
        periodic_skip(run);
        return;
    }
    struct quota_round *round = arena_alloc(&run->arena, sizeof *round);
    round->caches = cache_sizes(run->worker->reader, &run->arena, &round->count);
    for (unsigned i = 0; i < round->count; i++)
        if (round->caches[i].is_proxy)
            round->proxies_bytes += round->caches[i].bytes;
    arena_init(&round->arena);
    arena_on_release(&run->arena, round_release, round);
    run->state = round;
    round_continue(run);
}
