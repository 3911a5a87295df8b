/* SPDX-License-Identifier: Apache-2.0 */
/* Counts what happens in each repository, for the metrics and the dashboard. Any thread may count.
 *
 * The counters are in a fixed table. A place in it belongs to one repository under one name, so a series
 * starts at zero when its name passes to another repository. A place is current while its repository has
 * that name. A scrape shows only the current places, and usage_take frees the others.
 *
 * Only the first count under a name takes a lock. A thread holds a place while it uses it, and a held place
 * is never freed. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/metrics.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry/usage.h"
#include "src/registry/index/compose.h"

enum { REPOS = 1024 }; /* more are counted together, without a name */

static struct place {
    _Atomic int64_t repo_id; /* 0: free; set last */
    atomic_uint holders;
    char name[LIMIT_NAME + 1];
    _Atomic uint64_t counts[FIGURES];
    _Atomic int64_t good_ms, bad_ms; /* upstream's last answer and failure since usage_take; 0: none */
    uint64_t taken[FIGURES];         /* `counts` at the last usage_take */
} places[REPOS + 1] = { [REPOS] = { .name = "" } };
static atomic_uint free_count = REPOS;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for claiming and freeing places */

/* --- places --- */

/* Holds the place, and returns its repository's id, or 0 if it is free. */
static int64_t place_hold(struct place *p)
{
    p->holders++;
    return p->repo_id;
}

static void place_release(struct place *p)
{
    p->holders--;
}

/* Returns the place at this step of the search for a repository. */
static struct place *place_at(const struct repo *repo, unsigned step)
{
    return &places[((uint64_t)repo->id + step) % REPOS];
}

/* Returns the repository's place, held, or NULL. The search goes on after a free place, because that one
 * may have been freed later. */
static struct place *place_find(const struct repo *repo)
{
    for (unsigned step = 0; step < REPOS; step++) {
        struct place *p = place_at(repo, step);
        if (p->repo_id != repo->id)
            continue;
        if (place_hold(p) == repo->id && strcmp(p->name, repo->name) == 0)
            return p;
        place_release(p);
    }
    return NULL;
}

/* Returns the repository's place, held, or NULL if the table is full. */
static struct place *place_claim(const struct repo *repo)
{
    pthread_mutex_lock(&lock);
    struct place *claimed = place_find(repo); /* Another thread may have been faster. */
    for (unsigned step = 0; !claimed && step < REPOS; step++) {
        struct place *p = place_at(repo, step);
        if (p->repo_id)
            continue;
        place_hold(p);
        snprintf(p->name, sizeof p->name, "%s", repo->name);
        p->repo_id = repo->id;
        free_count--;
        claimed = p;
    }
    pthread_mutex_unlock(&lock);
    return claimed;
}

/* Returns the place in which the repository is counted. The caller must release it. */
static struct place *place_of(const struct repo *repo)
{
    struct place *p = place_find(repo);

    if (!p && free_count > 0)
        p = place_claim(repo);
    if (!p) {
        p = &places[REPOS];
        place_hold(p);
    }
    return p;
}

/* Marks the place as free, unless it is held. The caller has the lock. The id is cleared before the holders
 * are read, and place_hold does the reverse, so at least one of them notices the other. */
static bool place_vacate(struct place *p)
{
    int64_t repo_id = atomic_exchange(&p->repo_id, 0);

    if (p->holders > 0) {
        p->repo_id = repo_id;
        return false;
    }
    free_count++;
    return true;
}

static bool place_is_current(const struct place *p, int64_t repo_id, struct meta_reader *r)
{
    ARENA_ROOM(room, 512);
    struct arena a;

    arena_init_in(&a, room, sizeof room);
    const char *name = repository_name_of(r, &a, repo_id);
    bool is_current = name && strcmp(name, p->name) == 0;
    arena_release(&a);
    return is_current;
}

/* --- counting --- */

static void place_add(struct place *p, unsigned figure, uint64_t by)
{
    atomic_fetch_add_explicit(&p->counts[figure], by, memory_order_relaxed);
}

void figure_add(const struct repo *repo, unsigned figure, uint64_t by)
{
    check(figure < FIGURES);
    if (!repo)
        return;
    struct place *p = place_of(repo);
    place_add(p, figure, by);
    place_release(p);
}

struct visit {
    struct http_request *req;
    struct place *place; /* held until the request ends */
};

static void visit_ends(void *arg)
{
    const struct visit *v = arg;

    place_add(v->place, FIGURE_REQUESTS, 1);
    place_add(v->place, FIGURE_RECEIVED, v->req->bytes_in);
    place_add(v->place, FIGURE_SENT, v->req->bytes_out);
    place_release(v->place);
}

void registry_count(struct http_request *req, const struct repo *repo)
{
    struct visit *v;

    if (req->explanation) /* no client has sent it */
        return;
    v = arena_alloc(&req->arena, sizeof *v);

    *v = (struct visit){ req, place_of(repo) };
    http_on_end(req, visit_ends, v);
}

static void hit_ends(void *arg)
{
    const struct visit *v = arg;

    if (!v->place)
        return;
    place_add(v->place, FIGURE_SAVED_BYTES, v->req->bytes_out);
    place_release(v->place);
}

struct visit *saving_begin(struct http_request *req, const struct repo *repo)
{
    struct visit *v = arena_alloc(&req->arena, sizeof *v);

    *v = (struct visit){ req, req->explanation ? NULL : place_of(repo) };
    http_on_end(req, hit_ends, v);
    return v;
}

void saving_cancel(struct visit *v)
{
    if (!v || !v->place)
        return;
    place_release(v->place);
    v->place = NULL;
}

/* --- a scrape --- */

static const struct {
    enum figure figure;
    enum metric metric;
    const char *result; /* NULL: the metric has no such label */
} series[] = {
    { FIGURE_HIT, METRIC_PROXY_CACHE_TOTAL, "hit" },
    { FIGURE_MISS, METRIC_PROXY_CACHE_TOTAL, "miss" },
    { FIGURE_STALE, METRIC_PROXY_CACHE_TOTAL, "stale" },
    { FIGURE_NEGATIVE, METRIC_PROXY_CACHE_TOTAL, "negative" },
    { FIGURE_EXPIRED, METRIC_PROXY_CACHE_TOTAL, "expired" },
    { FIGURE_BYTES, METRIC_PROXY_UPSTREAM_BYTES_TOTAL },
    { FIGURE_SAVED_BYTES, METRIC_PROXY_SAVED_BYTES_TOTAL },
    { FIGURE_EVICTED, METRIC_PROXY_EVICTIONS_TOTAL },
    { FIGURE_EVICTED_BYTES, METRIC_PROXY_EVICTED_BYTES_TOTAL },
    { FIGURE_KEPT, METRIC_PROXY_VANISHED_TOTAL },
    { FIGURE_STALE_ANSWERS, METRIC_PROXY_STALE_ANSWERS_TOTAL },
    { FIGURE_INVALID, METRIC_PROXY_INVALID_RESPONSES_TOTAL },
    { FIGURE_REQUESTS, METRIC_REPOSITORY_REQUESTS_TOTAL },
    { FIGURE_RECEIVED, METRIC_REPOSITORY_RECEIVED_BYTES_TOTAL },
    { FIGURE_SENT, METRIC_REPOSITORY_SENT_BYTES_TOTAL },
};

static void place_metrics(struct scrape *s, const struct place *p)
{
    for (unsigned i = 0; i < sizeof series / sizeof *series; i++) {
        uint64_t n = p->counts[series[i].figure];
        if (n)
            metric_add(s, series[i].metric, n, LABELS(p->name, series[i].result));
    }
    for (enum upstream_outcome outcome = 0; outcome <= UPSTREAM_BLOCKED; outcome++) {
        uint64_t n = p->counts[FIGURE_OUTCOMES + outcome];
        if (n)
            metric_add(s, METRIC_PROXY_UPSTREAM_REQUESTS_TOTAL, n,
                       LABELS(p->name, upstream_outcome_name(outcome)));
    }
}

void registry_metrics(struct scrape *s, struct meta_reader *r)
{
    struct composed_figures documents = composed_figures();

    metric_set(s, METRIC_PROXY_FLIGHTS, flights_count(), NULL);
    metric_set(s, METRIC_STORE_MISSING_OBJECTS_TOTAL, objects_lost(), NULL);
    metric_set(s, METRIC_STORE_BAD_OBJECTS, bad_object_count(r), NULL);
    metric_set(s, METRIC_DOCUMENTS_MADE_TOTAL, documents.made, NULL);
    metric_set(s, METRIC_DOCUMENTS_KEPT_BYTES, documents.bytes, NULL);
    metric_set(s, METRIC_DOCUMENTS_FILE_BYTES, documents.file_bytes, NULL);
    metric_set(s, METRIC_DOCUMENTS_COMPRESSED_TOTAL, documents.compressed, NULL);
    if (!scrape_shows_names(s)) /* The other metrics are restricted. */
        return;
    for (struct place *p = places; p < places + REPOS; p++) {
        int64_t repo_id = place_hold(p);
        if (repo_id && place_is_current(p, repo_id, r))
            place_metrics(s, p);
        place_release(p);
    }
    place_metrics(s, &places[REPOS]);
}

/* --- for the replicated figures --- */

void usage_blocked(const struct http_request *req, const struct repo *repo)
{
    if (!req->explanation && req->method == HTTP_M_GET)
        figure_add(repo, FIGURE_BLOCKED, 1);
}

void usage_upstream_note(const struct repo *repo, bool works)
{
    if (!repo)
        return;
    struct place *p = place_of(repo);
    atomic_store(works ? &p->good_ms : &p->bad_ms, clock_wall_ms());
    place_release(p);
}

static json_int_t take(struct place *p, enum figure figure)
{
    uint64_t before = p->taken[figure];

    p->taken[figure] = p->counts[figure];
    return (json_int_t)(p->taken[figure] - before);
}

static void place_take(struct place *p, int64_t repo_id, json_t *list)
{
    json_int_t requests = take(p, FIGURE_REQUESTS), sent = take(p, FIGURE_SENT);
    json_int_t hits = take(p, FIGURE_HIT) + take(p, FIGURE_NEGATIVE) + take(p, FIGURE_EXPIRED);
    json_int_t misses = take(p, FIGURE_MISS);
    json_int_t blocked = take(p, FIGURE_BLOCKED);
    json_int_t good_ms = atomic_exchange(&p->good_ms, 0), bad_ms = atomic_exchange(&p->bad_ms, 0);

    if (requests || sent || hits || misses || blocked || good_ms || bad_ms)
        json_array_append_new(list,
                              json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "id", (json_int_t)repo_id,
                                        "requests", requests, "bytes_out", sent, "hits", hits, "misses",
                                        misses, "blocked", blocked, "good_ms", good_ms, "bad_ms", bad_ms));
}

/* Takes the counts of a place that is no longer current, and frees it unless a request still holds it. */
static void place_retire(struct place *p, int64_t repo_id, json_t *list)
{
    pthread_mutex_lock(&lock);
    bool is_free = place_vacate(p);
    place_take(p, repo_id, list);
    for (unsigned figure = 0; is_free && figure < FIGURES; figure++) {
        p->counts[figure] = 0;
        p->taken[figure] = 0;
    }
    pthread_mutex_unlock(&lock);
}

/* Only this function frees places, so it need not hold them. */
json_t *usage_take(struct meta_reader *r)
{
    json_t *list = json_array();

    for (struct place *p = places; p < places + REPOS; p++) {
        int64_t repo_id = p->repo_id;
        if (!repo_id)
            continue;
        if (place_is_current(p, repo_id, r))
            place_take(p, repo_id, list);
        else
            place_retire(p, repo_id, list);
    }
    return list;
}
