/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/figures.c: metrics of this process. Any thread may count. */
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/registry/usage.h"
#include "src/registry/index/compose.h"

enum { REPOS = 1024 }; /* more are counted together, without a name */

static struct place {
    _Atomic int64_t repo_id; /* 0: free; set last */
    char name[256];
    _Atomic uint64_t counts[FIGURES];
    _Atomic int64_t good_ms, bad_ms; /* upstream's last answer and failure since usage_take; 0: none */
    uint64_t taken[FIGURES];         /* `counts` at the last usage_take */
} places[REPOS + 1] = { [REPOS] = { .name = "" } };
static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

static struct place *place_of(const struct repo *repo)
{
    unsigned at = (unsigned)((uint64_t)repo->id % REPOS);

    uv_once(&once, init);
    for (unsigned i = 0; i < REPOS; i++, at = (at + 1) % REPOS) {
        int64_t id = places[at].repo_id;
        if (id == repo->id)
            return &places[at];
        if (id)
            continue;
        uv_mutex_lock(&lock);
        bool taken = !places[at].repo_id;
        if (taken) {
            snprintf(places[at].name, sizeof places[at].name, "%s", repo->name);
            places[at].repo_id = repo->id;
        }
        uv_mutex_unlock(&lock);
        if (taken || places[at].repo_id == repo->id)
            return &places[at];
    }
    return &places[REPOS];
}

void figure_add(const struct repo *repo, unsigned figure, uint64_t by)
{
    check(figure < FIGURES);
    if (repo)
        atomic_fetch_add_explicit(&place_of(repo)->counts[figure], by, memory_order_relaxed);
}

struct visit {
    struct http_request *req;
    struct place *place;
};

static void visit_ends(void *arg)
{
    const struct visit *v = arg;
    const uint64_t by[] = { 1, v->req->bytes_in, v->req->bytes_out };

    for (unsigned i = 0; i < sizeof by / sizeof *by; i++)
        atomic_fetch_add_explicit(&v->place->counts[FIGURE_REQUESTS + i], by[i], memory_order_relaxed);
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

    if (v->place)
        atomic_fetch_add_explicit(&v->place->counts[FIGURE_SAVED_BYTES], v->req->bytes_out,
                                  memory_order_relaxed);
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
    if (v)
        v->place = NULL;
}

/* Writes a label's value. A repository's name may have quotes. */
static void put_name(struct buf *b, const char *name)
{
    for (; *name; name++) {
        if (*name == '"')
            (void)buf_add(b, "\\", 1);
        (void)buf_add(b, name, 1);
    }
}

static void put_one(struct buf *b, const char *metric, const struct place *p, const char *result, uint64_t n)
{
    if (!n)
        return;
    (void)buf_printf(b, "%s{repo=\"", metric);
    put_name(b, p->name);
    if (result)
        (void)buf_printf(b, "\",result=\"%s", result);
    (void)buf_printf(b, "\"} %llu\n", (unsigned long long)n);
}

static void put_places(struct buf *b)
{
    static const char *const cache[] = { "hit", "miss", "stale", "negative", "expired" };
    static const struct {
        enum figure figure;
        const char *metric, *help;
    } sums[] = {
        { FIGURE_BYTES, "pantera_proxy_upstream_bytes_total",
          "Bytes received from upstreams in response bodies." },
        { FIGURE_SAVED_BYTES, "pantera_proxy_saved_bytes_total", "Bytes served from cached files." },
        { FIGURE_EVICTED, "pantera_proxy_evictions_total", "Files that were evicted from a full cache." },
        { FIGURE_EVICTED_BYTES, "pantera_proxy_evicted_bytes_total", "Bytes of evicted files." },
        { FIGURE_KEPT, "pantera_proxy_vanished_total",
          "Evictions skipped because the file no longer exists upstream." },
        { FIGURE_STALE_ANSWERS, "pantera_proxy_stale_answers_total",
          "Responses served from an expired cache entry that could not be revalidated upstream." },
        { FIGURE_INVALID, "pantera_proxy_invalid_responses_total",
          "Upstream responses rejected as invalid for the format." },
        { FIGURE_REQUESTS, "pantera_repository_requests_total", "Requests by repository." },
        { FIGURE_RECEIVED, "pantera_repository_received_bytes_total", "Bytes of request bodies." },
        { FIGURE_SENT, "pantera_repository_sent_bytes_total", "Bytes of responses." },
    };

    (void)buf_puts(b, "# HELP pantera_proxy_upstream_requests_total Requests to upstream by outcome.\n"
                      "# TYPE pantera_proxy_upstream_requests_total counter\n");
    for (unsigned i = 0; i <= REPOS; i++)
        for (unsigned o = 0; o <= UPSTREAM_BLOCKED; o++)
            put_one(b, "pantera_proxy_upstream_requests_total", &places[i],
                    upstream_outcome_name((enum upstream_outcome)o), places[i].counts[FIGURE_OUTCOMES + o]);
    (void)buf_puts(b, "# HELP pantera_proxy_cache_total Proxy requests by cache result.\n"
                      "# TYPE pantera_proxy_cache_total counter\n");
    for (unsigned i = 0; i <= REPOS; i++)
        for (unsigned c = 0; c < sizeof cache / sizeof *cache; c++)
            put_one(b, "pantera_proxy_cache_total", &places[i], cache[c], places[i].counts[FIGURE_HIT + c]);
    for (unsigned f = 0; f < sizeof sums / sizeof *sums; f++) {
        (void)buf_printf(b, "# HELP %s %s\n# TYPE %s counter\n", sums[f].metric, sums[f].help,
                         sums[f].metric);
        for (unsigned i = 0; i <= REPOS; i++)
            put_one(b, sums[f].metric, &places[i], NULL, places[i].counts[sums[f].figure]);
    }
}

void registry_metrics(struct buf *b, bool names)
{

    if (names)
        put_places(b);
    (void)buf_printf(b,
                     "# HELP pantera_proxy_flights Fetches in progress.\n"
                     "# TYPE pantera_proxy_flights gauge\npantera_proxy_flights %u\n",
                     flights_count());
    (void)buf_printf(b,
                     "# HELP pantera_store_missing_objects_total Requests for an object that is missing from "
                     "its storage.\n"
                     "# TYPE pantera_store_missing_objects_total counter\n"
                     "pantera_store_missing_objects_total %llu\n",
                     (unsigned long long)objects_lost());
    struct composed_figures documents = composed_figures();
    (void)buf_printf(b,
                     "# HELP pantera_documents_made_total Indexes that were read and composed.\n"
                     "# TYPE pantera_documents_made_total counter\n"
                     "pantera_documents_made_total %llu\n"
                     "# HELP pantera_documents_kept_bytes Bytes of indexes cached in memory.\n"
                     "# TYPE pantera_documents_kept_bytes gauge\n"
                     "pantera_documents_kept_bytes %zu\n"
                     "# HELP pantera_documents_file_bytes Bytes of indexes cached on disk.\n"
                     "# TYPE pantera_documents_file_bytes gauge\n"
                     "pantera_documents_file_bytes %zu\n",
                     (unsigned long long)documents.made, documents.bytes, documents.file_bytes);
    (void)buf_printf(b,
                     "# HELP pantera_documents_compressed_total Indexes that were compressed.\n"
                     "# TYPE pantera_documents_compressed_total counter\n"
                     "pantera_documents_compressed_total %llu\n",
                     (unsigned long long)documents.compressed);
}

/* --- for the replicated figures --- */

void usage_blocked(const struct http_request *req, const struct repo *repo)
{
    if (!req->explanation && req->method == HTTP_M_GET)
        figure_add(repo, FIGURE_BLOCKED, 1);
}

void usage_upstream_note(const struct repo *repo, bool works)
{
    if (repo)
        atomic_store(works ? &place_of(repo)->good_ms : &place_of(repo)->bad_ms, clock_wall_ms());
}

static json_int_t take(struct place *p, enum figure figure)
{
    uint64_t before = p->taken[figure];

    p->taken[figure] = p->counts[figure];
    return (json_int_t)(p->taken[figure] - before);
}

json_t *usage_take(void)
{
    json_t *list = json_array();

    for (struct place *p = places; p < places + REPOS; p++) {
        if (!p->repo_id)
            continue;
        json_int_t requests = take(p, FIGURE_REQUESTS), sent = take(p, FIGURE_SENT);
        json_int_t hits = take(p, FIGURE_HIT) + take(p, FIGURE_NEGATIVE) + take(p, FIGURE_EXPIRED);
        json_int_t misses = take(p, FIGURE_MISS);
        json_int_t blocked = take(p, FIGURE_BLOCKED);
        json_int_t good_ms = atomic_exchange(&p->good_ms, 0), bad_ms = atomic_exchange(&p->bad_ms, 0);
        if (requests || sent || hits || misses || blocked || good_ms || bad_ms)
            json_array_append_new(list, json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "id",
                                                  (json_int_t)p->repo_id, "requests", requests, "bytes_out",
                                                  sent, "hits", hits, "misses", misses, "blocked", blocked,
                                                  "good_ms", good_ms, "bad_ms", bad_ms));
    }
    return list;
}
