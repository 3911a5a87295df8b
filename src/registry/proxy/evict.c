/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out an order to evict (pantera/registry/evict.h). A step is a scan, or one batch:
 *
 *     SCAN ──→ CHECK ──→ EVICT ──no candidate is left, but the last scan has helped──→ SCAN
 *                ↑─────────┘ the next batch
 *
 *   SCAN   waits on the pool, which lists the candidates
 *   CHECK  waits on upstream, if a file could be the only copy
 *   EVICT  waits on cache.evict */
#include "pantera/registry/evict.h"

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/meta/backup.h"
#include "pantera/registry/presence.h"
#include "src/registry/proxy/flight.h"

enum { CANDIDATES = 10000 };
#define HOUR_MS (3600ll * 1000)
#define KEEP_VANISHED_MS (24 * HOUR_MS * 7) /* until upstream is asked again */
#define KEEP_UNKNOWN_MS HOUR_MS

struct item { /* a copy in the current batch */
    struct eviction *eviction;
    const struct cache_copy *copy;
    struct presence_check check;
};

struct eviction {
    struct worker *worker;
    struct eviction_order order;
    struct eviction_sum sum;
    struct cache_size *caches;
    unsigned cache_count;
    unsigned *unanswered; /* for each cache, the checks in a row that its upstream has not answered */
    bool is_canceled;
    eviction_cb *done; /* of the current step */
    void *arg;
    struct periodic_run *run; /* these three belong to eviction_run */
    periodic_fn *then;
    void *run_state;
    /* the scan */
    struct arena arena;
    struct work scan;
    enum err scan_err;
    struct why scan_why;
    const char *data_dir;
    struct eviction_scope scope;
    struct cache_copy *candidates;
    unsigned count, next;
    bool is_worth_a_scan; /* None has run yet, or one of its candidates was evicted or marked as kept. */
    /* the batch */
    struct item items[EVICTION_BATCH];
    unsigned item_count;
    unsigned checked, checking; /* items whose check has begun, and checks that are under way */
    struct proposal proposal;
};

static unsigned cache_index(const struct eviction *e, int64_t repo_id)
{
    unsigned i = 0;

    while (e->caches[i].repo_id != repo_id) /* Scans look only at these caches. */
        i++;
    return i;
}

/* NULL: it has been deleted or renamed since the eviction began. */
static const struct repo *cache_of(struct eviction *e, int64_t repo_id)
{
    const struct repo *repo = registry_repo(e->worker->registry, e->caches[cache_index(e, repo_id)].name);

    return repo && repo->id == repo_id ? repo : NULL;
}

static bool is_failing(const struct eviction *e, int64_t repo_id)
{
    return e->unanswered[cache_index(e, repo_id)] >= PRESENCE_CHECKS_AT_ONCE;
}

/* --- EVICT --- */

static void item_done(struct eviction *e, const struct item *item)
{
    const struct repo *repo = cache_of(e, item->copy->repo_id);

    e->is_worth_a_scan = true;
    if (item->check.answer == PRESENCE_THERE) {
        e->sum.files++;
        e->sum.bytes += item->copy->size;
        figure_add(repo, FIGURE_EVICTED, 1);
        figure_add(repo, FIGURE_EVICTED_BYTES, (uint64_t)item->copy->size);
    } else if (item->check.answer == PRESENCE_VANISHED) {
        figure_add(repo, FIGURE_KEPT, 1);
    }
}

static void on_evicted(struct proposal *p)
{
    struct eviction *e = container_of(p, struct eviction, proposal);
    const json_t *done = json_object_get(p->result, "done");
    struct why why = p->why; /* The callback may release the eviction. */

    for (unsigned i = 0; i < e->item_count; i++)
        if (json_is_true(json_array_get(done, i)))
            item_done(e, &e->items[i]);
    if (json_flag_at(p->result, "more")) /* the next batch begins with the rest */
        e->next = (unsigned)(e->items[json_array_size(done)].copy - e->candidates);
    json_decref(p->result);
    e->done(p->err, &why, e->arg);
}

static json_t *item_args(const struct item *item)
{
    const struct cache_copy *copy = item->copy;
    enum presence answer = item->check.answer;
    int64_t used_ms = item->eviction->order.fetched_until_ms ? INT64_MAX : copy->used_ms;
    json_t *args = json_pack("{s:I, s:s, s:I}", "repo_id", (json_int_t)copy->repo_id, "path", copy->path,
                             "used_ms", (json_int_t)used_ms);

    if (answer != PRESENCE_THERE)
        json_object_set_new(args, "keep_ms",
                            json_integer(answer == PRESENCE_VANISHED ? KEEP_VANISHED_MS : KEEP_UNKNOWN_MS));
    return args;
}

static void batch_evict(struct eviction *e)
{
    json_t *copies = json_array();

    for (unsigned i = 0; i < e->item_count; i++)
        json_array_append_new(copies, item_args(&e->items[i]));
    e->proposal = (struct proposal){
        .op = "cache.evict",
        .args = json_pack("{s:o, s:s*}", "copies", copies, "short_store", e->order.short_store),
        .home = &e->worker->loop,
        .on_done = on_evicted,
    };
    cluster_propose(e->worker->cluster, &e->proposal);
}

/* --- CHECK --- */

static void batch_check(struct eviction *e);

static void on_checked(struct presence_check *check)
{
    struct item *item = container_of(check, struct item, check);
    struct eviction *e = item->eviction;
    unsigned *unanswered = &e->unanswered[cache_index(e, item->copy->repo_id)];

    *unanswered = check->answer == PRESENCE_UNKNOWN ? *unanswered + 1 : 0;
    /* The upstream may have put another file at this address, and then ours cannot be fetched again. */
    if (e->order.short_store && check->answer == PRESENCE_THERE && !check->is_same)
        check->answer = PRESENCE_VANISHED;
    e->checking--;
    batch_check(e);
}

/* False: the item has its answer already. */
static bool item_check(struct eviction *e, struct item *item)
{
    const struct repo *repo = cache_of(e, item->copy->repo_id);

    if (!repo || is_failing(e, repo->id))
        return false;
    if (e->order.short_store && repository_kind(repo) == REPO_PROXY)
        return presence_confirm(&item->check, e->worker, repo, item->copy, on_checked);
    return presence_ask(&item->check, e->worker, repo, item->copy, on_checked);
}

static void batch_check(struct eviction *e)
{
    while (e->checked < e->item_count && e->checking < PRESENCE_CHECKS_AT_ONCE && !e->is_canceled)
        if (item_check(e, &e->items[e->checked++]))
            e->checking++;
    if (e->checking)
        return;
    if (e->is_canceled)
        e->done(ERR_CANCELED, NULL, e->arg);
    else
        batch_evict(e);
}

/* Takes as many candidates as cover the rest of the order. */
static void batch_fill(struct eviction *e)
{
    int64_t bytes = e->sum.bytes;

    e->item_count = e->checked = 0;
    while (e->next < e->count && e->item_count < EVICTION_BATCH && bytes < e->order.bytes) {
        const struct cache_copy *copy = &e->candidates[e->next++];
        if (is_failing(e, copy->repo_id))
            continue;
        e->items[e->item_count++] = (struct item){ .eviction = e, .copy = copy };
        bytes += copy->size;
    }
}

/* --- SCAN --- */

static void scan_run(struct work *work)
{
    struct eviction *e = container_of(work, struct eviction, scan);
    struct meta_reader *r = meta_reader_open(e->data_dir, &e->scan_why);

    if (!r) {
        e->scan_err = ERR_IO;
        return;
    }
    e->candidates = eviction_candidates(r, &e->arena, &e->scope, CANDIDATES, &e->count);
    e->sum.kept_files = eviction_kept_count(r, e->scope.repo_ids, e->scope.now_ms);
    meta_reader_close(r);
}

static void on_scanned(struct work *work)
{
    struct eviction *e = container_of(work, struct eviction, scan);
    struct why why = e->scan_why;

    e->done(e->scan_err, &why, e->arg);
}

static bool is_ordered(const struct eviction *e, int64_t repo_id)
{
    for (size_t i = 0; i < json_array_size(e->order.repo_ids); i++)
        if (json_integer_value(json_array_get(e->order.repo_ids, i)) == repo_id)
            return true;
    return false;
}

static void scan_begin(struct eviction *e)
{
    json_t *ids = json_array();

    for (unsigned i = 0; i < e->cache_count; i++) {
        const struct cache_size *cache = &e->caches[i];
        if (is_ordered(e, cache->repo_id) && !cache->read_only && !is_failing(e, cache->repo_id))
            json_array_append_new(ids, json_integer(cache->repo_id));
    }
    arena_reset(&e->arena);
    e->scope = (struct eviction_scope){ .repo_ids = json_text(&e->arena, ids),
                                        .now_ms = clock_wall_ms(),
                                        .fetched_until_ms = e->order.fetched_until_ms,
                                        .short_stores = e->order.stores };
    e->count = e->next = 0;
    e->is_worth_a_scan = false;
    work_submit_to(WORK_UPKEEP, &e->scan, &e->worker->loop, scan_run, on_scanned);
}

/* --- the interface --- */

static void eviction_release(void *arg)
{
    arena_release(&((struct eviction *)arg)->arena);
}

struct eviction *eviction_new(struct worker *w, struct arena *a, const struct eviction_order *order)
{
    struct eviction *e = arena_alloc(a, sizeof *e);

    e->worker = w;
    e->order = *order;
    e->caches = cache_sizes(w->reader, a, &e->cache_count);
    e->unanswered = arena_alloc(a, (e->cache_count + 1) * sizeof *e->unanswered);
    e->data_dir = arena_strdup(a, cluster_data_dir(w->cluster));
    e->is_worth_a_scan = json_array_size(order->repo_ids) > 0;
    arena_init(&e->arena);
    arena_on_release(a, eviction_release, e);
    return e;
}

bool eviction_is_finished(const struct eviction *e)
{
    if (e->sum.bytes >= e->order.bytes || deletions_held(e->worker->reader))
        return true;
    return e->next == e->count && !e->is_worth_a_scan;
}

void eviction_step(struct eviction *e, eviction_cb *done, void *arg)
{
    e->done = done;
    e->arg = arg;
    batch_fill(e);
    if (e->item_count)
        batch_check(e);
    else
        scan_begin(e);
}

struct eviction_sum eviction_sum(const struct eviction *e)
{
    return e->sum;
}

/* --- as periodic work, whose `state` is the eviction for the time being --- */

static void run_step(struct periodic_run *run);

static void run_cancel(struct periodic_run *run)
{
    struct eviction *e = run->state;

    e->is_canceled = true;
    for (unsigned i = 0; i < e->item_count; i++)
        presence_cancel(&e->items[i].check);
}

static void on_run_stepped(enum err err, const struct why *why, void *arg)
{
    struct eviction *e = arg;

    if (err == ERR_CANCELED)
        periodic_skip(e->run);
    else if (err != OK)
        periodic_fail(e->run, err, why);
    else
        periodic_continue(e->run, run_step);
}

static void run_step(struct periodic_run *run)
{
    struct eviction *e = run->state;

    if (!eviction_is_finished(e)) {
        eviction_step(e, on_run_stepped, e);
        return;
    }
    run->state = e->run_state;
    run->cancel = NULL;
    e->then(run);
}

void eviction_run(struct eviction *e, struct periodic_run *run, periodic_fn *then)
{
    e->run = run;
    e->then = then;
    e->run_state = run->state;
    run->state = e;
    run->cancel = run_cancel;
    periodic_continue(run, run_step);
}
