/* SPDX-License-Identifier: Apache-2.0 */
/* Evicts the least recently used files of proxies and build caches that exceed a quota. The leader runs a
 * round with one pass for each cache above its own quota, and a last pass for all proxies together.
 *
 *   PLAN ──a quota is exceeded──→ SCAN ──→ CHECK ──→ EVICT ──enough, or no candidate is left──→ PLAN
 *                                            ↑─────────┘ the next batch
 *
 *   SCAN   waits on the pool, which lists the candidates
 *   CHECK  waits on upstream, only for proxies with cache.keep_vanished
 *   EVICT  waits on cache.evict
 *
 * A scan reads all rows of its caches. So a pass frees a tenth of the quota more than it must, which makes
 * scans rare. A round has no stored state: a new leader plans its own. */
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/meta/backup.h"
#include "pantera/registry/presence.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/proxy/flight.h"

enum { CANDIDATES = 10000 };
#define ALL_PROXIES INT64_MAX
#define HOUR_MS (3600ll * 1000)
#define KEEP_VANISHED_MS (24 * HOUR_MS * 7) /* until upstream is asked again */
#define KEEP_UNKNOWN_MS HOUR_MS

struct item { /* a copy in the current batch */
    struct evictor *evictor;
    const struct cache_copy *copy;
    struct presence_check check;
};

struct evictor {
    struct periodic_run *run;
    struct worker *worker;
    /* the round */
    int64_t scope;   /* the id of the cache of this pass, or ALL_PROXIES */
    json_t *failing; /* ids of proxies whose upstream has not answered a check */
    /* the pass */
    struct arena arena;
    struct work scan;
    enum err scan_err;
    struct why scan_why;
    const char *data_dir;
    const char *repo_ids;
    struct cache_size *caches;
    unsigned cache_count;
    int64_t excess_bytes; /* still to be freed */
    struct cache_copy *candidates;
    unsigned count, next;
    int64_t kept_count; /* files that cache.keep_vanished protects */
    bool progressed;    /* It has evicted a candidate, or has marked one as kept. */
    /* the batch */
    struct item items[EVICTION_BATCH];
    unsigned item_count;
    unsigned checked, checking; /* items whose check has begun, and checks that are under way */
};

static void pass_plan(struct evictor *e);

/* NULL: it has been deleted or renamed since the pass began. */
static const struct repo *cache_of(struct evictor *e, int64_t repo_id)
{
    for (unsigned i = 0; i < e->cache_count; i++)
        if (e->caches[i].repo_id == repo_id) {
            const struct repo *repo = registry_repo(e->worker->registry, e->caches[i].name);
            return repo && repo->id == repo_id ? repo : NULL;
        }
    return NULL;
}

static bool is_failing(const struct evictor *e, int64_t repo_id)
{
    for (size_t i = 0; i < json_array_size(e->failing); i++)
        if (json_integer_value(json_array_get(e->failing, i)) == repo_id)
            return true;
    return false;
}

/* --- EVICT --- */

static void batch_begin(struct periodic_run *run);

static void item_done(struct evictor *e, const struct item *item)
{
    const struct repo *repo = cache_of(e, item->copy->repo_id);

    e->progressed = true;
    if (item->check.answer == PRESENCE_THERE) {
        e->excess_bytes -= item->copy->size;
        figure_add(repo, FIGURE_EVICTED, 1);
        figure_add(repo, FIGURE_EVICTED_BYTES, (uint64_t)item->copy->size);
    } else if (item->check.answer == PRESENCE_VANISHED) {
        figure_add(repo, FIGURE_KEPT, 1);
    }
}

static void on_evicted(struct periodic_run *run)
{
    struct evictor *e = run->state;
    const json_t *done = json_object_get(run->proposal.result, "done");

    for (unsigned i = 0; i < e->item_count; i++)
        if (json_is_true(json_array_get(done, i)))
            item_done(e, &e->items[i]);
    if (json_is_true(json_object_get(run->proposal.result, "more"))) /* the next batch begins with the rest */
        e->next = (unsigned)(e->items[json_array_size(done)].copy - e->candidates);
    batch_begin(run);
}

static json_t *item_args(const struct item *item)
{
    const struct cache_copy *copy = item->copy;
    enum presence answer = item->check.answer;
    json_t *args = json_pack("{s:I, s:s, s:I}", "repo_id", (json_int_t)copy->repo_id, "path", copy->path,
                             "used_ms", (json_int_t)copy->used_ms);

    if (answer != PRESENCE_THERE)
        json_object_set_new(args, "keep_ms",
                            json_integer(answer == PRESENCE_VANISHED ? KEEP_VANISHED_MS : KEEP_UNKNOWN_MS));
    return args;
}

static void batch_evict(struct periodic_run *run)
{
    struct evictor *e = run->state;
    json_t *copies = json_array();

    for (unsigned i = 0; i < e->item_count; i++) {
        const struct item *item = &e->items[i];
        if (item->check.answer == PRESENCE_UNKNOWN && !is_failing(e, item->copy->repo_id))
            json_array_append_new(e->failing, json_integer(item->copy->repo_id));
        json_array_append_new(copies, item_args(item));
    }
    periodic_propose(run, "cache.evict", json_pack("{s:o}", "copies", copies), on_evicted);
}

/* --- CHECK --- */

static void batch_check(struct evictor *e);

static void on_checked(struct presence_check *check)
{
    struct evictor *e = container_of(check, struct item, check)->evictor;

    e->checking--;
    batch_check(e);
}

static void checks_cancel(struct periodic_run *run)
{
    struct evictor *e = run->state;

    for (unsigned i = 0; i < e->item_count; i++)
        presence_cancel(&e->items[i].check);
}

static void batch_check(struct evictor *e)
{
    while (e->checked < e->item_count && e->checking < PRESENCE_CHECKS_AT_ONCE && periodic_may_work(e->run)) {
        struct item *item = &e->items[e->checked++];
        const struct repo *repo = cache_of(e, item->copy->repo_id);
        if (repo && presence_ask(&item->check, e->worker, repo, item->copy, on_checked))
            e->checking++;
    }
    if (!e->checking)
        periodic_continue(e->run, batch_evict);
}

static void pass_end(struct evictor *e)
{
    static uint64_t warned_ms; /* monotonic */
    uint64_t now = clock_mono_ms();

    if (e->excess_bytes > 0 && !e->count && e->kept_count && (!warned_ms || now - warned_ms > HOUR_MS)) {
        const struct repo *repo = cache_of(e, e->scope);
        log_warn(
            "registry",
            "the quota of %s is exceeded, because cache.keep_vanished prevents the eviction of %lld files",
            repo ? repo->name : "all proxies", (long long)e->kept_count);
        warned_ms = now;
    }
    if (e->excess_bytes > 0 && e->progressed) {
        pass_plan(e); /* the same scope may have more candidates */
    } else if (e->scope == ALL_PROXIES) {
        periodic_done(e->run);
    } else {
        e->scope++;
        pass_plan(e);
    }
}

/* Takes as many candidates as cover the excess. */
static void batch_begin(struct periodic_run *run)
{
    struct evictor *e = run->state;
    int64_t bytes = 0;

    e->item_count = e->checked = 0;
    while (e->next < e->count && e->item_count < EVICTION_BATCH && bytes < e->excess_bytes) {
        const struct cache_copy *copy = &e->candidates[e->next++];
        if (is_failing(e, copy->repo_id))
            continue;
        e->items[e->item_count++] = (struct item){ .evictor = e, .copy = copy };
        bytes += copy->size;
    }
    if (e->item_count)
        batch_check(e);
    else
        pass_end(e);
}

/* --- SCAN --- */

static void scan_run(struct work *work)
{
    struct evictor *e = container_of(work, struct evictor, scan);
    struct meta_reader *r = meta_reader_open(e->data_dir, &e->scan_why);

    if (!r) {
        e->scan_err = ERR_IO;
        return;
    }
    e->candidates = eviction_candidates(r, &e->arena, e->repo_ids, clock_wall_ms(), CANDIDATES, &e->count);
    e->kept_count = eviction_kept_count(r, e->repo_ids, clock_wall_ms());
    meta_reader_close(r);
}

static void on_scanned(struct work *work)
{
    struct evictor *e = container_of(work, struct evictor, scan);

    if (e->scan_err)
        periodic_fail(e->run, e->scan_err, &e->scan_why);
    else
        periodic_continue(e->run, batch_begin);
}

static void pass_scan(struct evictor *e, int64_t bytes, int64_t quota)
{
    json_t *ids = json_array();

    for (unsigned i = 0; i < e->cache_count; i++) {
        const struct cache_size *p = &e->caches[i];
        bool is_in_scope = e->scope == ALL_PROXIES ? p->is_proxy : e->scope == p->repo_id;
        if (is_in_scope && !p->read_only && !is_failing(e, p->repo_id))
            json_array_append_new(ids, json_integer(p->repo_id));
    }
    e->repo_ids = json_text(&e->arena, ids);
    e->data_dir = arena_strdup(&e->arena, cluster_data_dir(e->worker->cluster));
    e->excess_bytes = bytes - (quota - quota / 10);
    e->count = e->next = 0;
    e->progressed = false;
    work_submit_to(WORK_UPKEEP, &e->scan, &e->worker->loop, scan_run, on_scanned);
}

/* --- PLAN --- */

/* Begins the pass of the first scope, from the current one on, that exceeds its quota. */
static void pass_plan(struct evictor *e)
{
    int64_t total = 0, total_quota = (int64_t)e->worker->config->proxies_quota;

    arena_reset(&e->arena);
    e->caches = cache_sizes(e->worker->reader, &e->arena, &e->cache_count);
    for (unsigned i = 0; i < e->cache_count; i++) {
        const struct cache_size *p = &e->caches[i];
        total += p->is_proxy ? p->bytes : 0;
        if (p->repo_id >= e->scope && p->quota && p->bytes > p->quota) {
            e->scope = p->repo_id;
            pass_scan(e, p->bytes, p->quota);
            return;
        }
    }
    e->scope = ALL_PROXIES;
    if (total_quota && total > total_quota)
        pass_scan(e, total, total_quota);
    else
        periodic_done(e->run);
}

static void evictor_release(void *arg)
{
    arena_release(&((struct evictor *)arg)->arena);
}

void caches_evict(struct periodic_run *run)
{
    if (deletions_held(run->worker->reader)) {
        periodic_skip(run);
        return;
    }
    struct evictor *e = arena_alloc(&run->arena, sizeof *e);
    e->run = run;
    e->worker = run->worker;
    e->failing = json_in(&run->arena, json_array());
    arena_init(&e->arena);
    arena_on_release(&run->arena, evictor_release, e);
    run->state = e;
    run->cancel = checks_cancel;
    pass_plan(e);
}
