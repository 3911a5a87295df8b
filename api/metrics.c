/* SPDX-License-Identifier: Apache-2.0 */
/* Counts requests, and answers a scrape with the metrics of all parts. Each worker writes only its own
 * counters, and a scrape adds them up. The atomics are relaxed, so a figure may lag by one request, but is
 * never half written. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/fleet/fleet.h"
#include "api/internal.h"
#include "api/operate/space.h"
#include "api/operate/takeover.h"
#include "api/settings.h"
#include "pantera/auth/directory.h"
#include "pantera/auth/trust.h"
#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/dependency.h"
#include "pantera/base/disk.h"
#include "pantera/base/limits.h"
#include "pantera/base/cache.h"
#include "pantera/base/memory.h"
#include "pantera/base/resources.h"
#include "pantera/base/stall.h"
#include "pantera/base/work.h"
#include "pantera/blob.h"
#include "pantera/cluster/outbox.h"
#include "pantera/cluster/quarantine.h"
#include "pantera/http/cleartext.h"
#include "pantera/http/tls.h"
#include "pantera/base/json.h"
#include "pantera/base/metrics.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/advisories/match.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/repositories/dashboard.h"
#include "pantera/registry/document.h"
#include "pantera/registry/shipping.h"
#include "pantera/sandbox.h"
#include "pantera/upstream.h"

enum { WORKERS = 256, METHODS = 8, STATUSES = 600, ROUTES = 256 };

/* Upper bounds of the duration buckets; one more bucket is +Inf. */
static const uint64_t bounds_us[] = {
    100,   250,    500,    1000,   2500,    5000,    10000,   25000,
    50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000,
};
enum { BOUNDS = sizeof bounds_us / sizeof *bounds_us };

struct counters {
    uint64_t requests[METHODS][STATUSES];
    uint64_t durations[BOUNDS + 1], duration_us, began, finished, bytes_in, bytes_out;
    uint64_t connections, waited[2];
    uint64_t routes[ROUTES];
    struct traffic traffic;
} __attribute__((aligned(64)));

static struct counters *workers[WORKERS]; /* each worker sets its own, once */
static int workers_top;                   /* no worker has a higher index */

static void bump(uint64_t *counter, uint64_t by)
{
    __atomic_store_n(counter, __atomic_load_n(counter, __ATOMIC_RELAXED) + by, __ATOMIC_RELAXED);
}

static struct counters *mine(const struct http_request *req)
{
    int index = worker_of(req)->loop.index;
    check(index >= 0 && index < WORKERS);
    struct counters *c = __atomic_load_n(&workers[index], __ATOMIC_RELAXED);
    if (!c) {
        c = aligned_alloc(64, sizeof *c);
        check(c != NULL);
        memset(c, 0, sizeof *c);
        __atomic_store_n(&workers[index], c, __ATOMIC_RELEASE);
        int top = __atomic_load_n(&workers_top, __ATOMIC_RELAXED);
        while (top < index && !__atomic_compare_exchange_n(&workers_top, &top, index, false, __ATOMIC_RELEASE,
                                                           __ATOMIC_RELAXED))
            ;
    }
    return c;
}

void metrics_began(struct http_request *req)
{
    bump(&mine(req)->began, 1);
}

void metrics_waited(struct http_request *req, bool current)
{
    bump(&mine(req)->waited[current], 1);
}

static uint64_t sum(size_t offset)
{
    uint64_t total = 0;
    for (int w = 0; w <= __atomic_load_n(&workers_top, __ATOMIC_ACQUIRE); w++) {
        struct counters *c = __atomic_load_n(&workers[w], __ATOMIC_ACQUIRE);
        if (c)
            total += __atomic_load_n((uint64_t *)((char *)c + offset), __ATOMIC_RELAXED);
    }
    return total;
}

#define SUM(member) sum(offsetof(struct counters, member))

static bool is_traffic(const struct http_request *req)
{
    if (req->listener->on_request == api_on_metrics_request)
        return false;
    const char *t = req->target;
    const struct api_route *route = req->route;
    return !(t && t[0] == '/' && t[1] == '.' && (strcmp(t, "/.health") == 0 || strcmp(t, "/.ready") == 0)) &&
           !(route && route->handler == health_get);
}

void metrics_traffic(struct traffic *ret)
{
    *ret = (struct traffic){
        .requests = SUM(traffic.requests),
        .errors = SUM(traffic.errors),
        .bytes_in = SUM(traffic.bytes_in),
        .bytes_out = SUM(traffic.bytes_out),
    };
}

void metrics_finished(struct http_request *req)
{
    struct counters *c = mine(req);
    uint64_t us = clock_mono_us() - req->started_us;
    unsigned method = (unsigned)__builtin_ctz((unsigned)req->method | HTTP_M_OTHER);
    unsigned bucket = 0;
    bump(&c->requests[method][req->status > 0 && req->status < STATUSES ? req->status : 0], 1);
    while (bucket < BOUNDS && us > bounds_us[bucket])
        bucket++;
    bump(&c->durations[bucket], 1);
    bump(&c->duration_us, us);
    bump(&c->bytes_in, req->bytes_in);
    bump(&c->bytes_out, req->bytes_out);
    bump(&c->finished, 1);
    if (is_traffic(req)) {
        bump(&c->traffic.requests, 1);
        bump(&c->traffic.errors, req->status >= 500);
        bump(&c->traffic.bytes_in, req->bytes_in);
        bump(&c->traffic.bytes_out, req->bytes_out);
    }
    if (req->server)
        __atomic_store_n(&c->connections, http_server_connections(req->server), __ATOMIC_RELAXED);
    const struct api_route *route = req->route;
    if (route >= api_routes && route < api_routes + api_routes_count && route - api_routes < ROUTES)
        bump(&c->routes[route - api_routes], 1);
}

/* --- a scrape --- */

/* A time from the future counts as never, because an alert about its age could not fire. */
static uint64_t past_seconds(int64_t wall_ms)
{
    return time_is_ahead(wall_ms) ? 0 : (uint64_t)wall_ms / 1000;
}

static void request_metrics(struct scrape *s)
{
    uint64_t finished = SUM(finished), began = SUM(began);
    char status[16];

    for (unsigned m = 0; m < METHODS; m++)
        for (unsigned code = 0; code < STATUSES; code++) {
            uint64_t n = SUM(requests[m][code]);
            if (!n)
                continue;
            snprintf(status, sizeof status, "%u", code);
            metric_add(s, METRIC_HTTP_REQUESTS_TOTAL, n,
                       LABELS(http_method_name((enum http_method)(1u << m)), status));
        }
    for (unsigned r = 0; r < api_routes_count && r < ROUTES; r++) {
        const char *method = http_method_name((enum http_method)api_routes[r].method);
        uint64_t n = SUM(routes[r]);
        if (n)
            metric_add(s, METRIC_API_REQUESTS_TOTAL, n, LABELS(method, api_routes[r].pattern));
    }
    metric_set(s, METRIC_HTTP_ACTIVE_REQUESTS, began > finished ? began - finished : 0, NULL);
    metric_set(s, METRIC_HTTP_CONNECTIONS, SUM(connections), NULL);
    metric_set(s, METRIC_HTTP_REQUEST_BYTES_TOTAL, SUM(bytes_in), NULL);
    metric_set(s, METRIC_HTTP_RESPONSE_BYTES_TOTAL, SUM(bytes_out), NULL);
}

static void duration_metrics(struct scrape *s)
{
    uint64_t counts[BOUNDS + 1];
    struct durations durations = { bounds_us, BOUNDS, counts, SUM(duration_us) };

    for (unsigned i = 0; i <= BOUNDS; i++)
        counts[i] = SUM(durations[i]);
    metric_add_durations(s, METRIC_HTTP_REQUEST_DURATION_SECONDS, &durations, NULL);
}

static void cluster_metrics(struct scrape *s, struct cluster *cluster)
{
    struct cluster_figures f;
    cluster_figures(cluster, &f);
    metric_set(s, METRIC_CLUSTER_STATE, f.state, NULL);
    metric_set(s, METRIC_CLUSTER_CURRENT, cluster_current(cluster), NULL);
    metric_set(s, METRIC_CLUSTER_LEADER_ID, f.leader_id > 0 ? f.leader_id : 0, NULL);
    metric_set(s, METRIC_CLUSTER_TERM, f.term, NULL);
    metric_set(s, METRIC_CLUSTER_LAST_INDEX, f.last_index, NULL);
    metric_set(s, METRIC_CLUSTER_COMMIT_INDEX, f.commit_index, NULL);
    metric_set(s, METRIC_CLUSTER_APPLIED_INDEX, f.applied_index, NULL);
    metric_set(s, METRIC_CLUSTER_MEMBERS, f.members, NULL);
    metric_set(s, METRIC_CLUSTER_REACHABLE, f.reachable, NULL);
    metric_set(s, METRIC_CLUSTER_SLOW_MEMBERS, f.slow, NULL);
    metric_set(s, METRIC_CLUSTER_LAG_SECONDS, (double)f.lag_us / 1e6, NULL);
    metric_set(s, METRIC_CLUSTER_ROUND_TRIP_SECONDS, (double)f.round_trip_us / 1e6, NULL);
    metric_set(s, METRIC_CLUSTER_REMOTE, cluster_is_remote(cluster), NULL);
    metric_set(s, METRIC_REPLICA_DAMAGED, f.damaged, NULL);
    metric_set(s, METRIC_REPLICA_DISPUTED, f.disputed, NULL);
    metric_set(s, METRIC_REPLICA_COMPARED_ROWS_TOTAL, f.compared_rows, NULL);
    metric_set(s, METRIC_REPLICA_COMPARED_TIMESTAMP_SECONDS, past_seconds(f.compared_ms), NULL);
    metric_set(s, METRIC_REPLICA_REPLACED_TIMESTAMP_SECONDS, f.set_aside_ms / 1000, NULL);
    metric_set(s, METRIC_CLUSTER_BATCHES_TOTAL, f.batches, NULL);
    metric_set(s, METRIC_CLUSTER_OPERATIONS_TOTAL, f.ops, NULL);
    metric_set(s, METRIC_CLUSTER_SNAPSHOTS_TOTAL, f.snapshots, NULL);
    metric_set(s, METRIC_CLUSTER_ELECTIONS_TOTAL, f.elections, NULL);
    metric_set(s, METRIC_CLUSTER_QUARANTINED, quarantine_count(cluster), NULL);
    metric_set(s, METRIC_CLUSTER_LEASE_WAITS_TOTAL, f.lease_waits, NULL);
    metric_set(s, METRIC_CLUSTER_REQUESTS_WAITED_TOTAL, SUM(waited[false]), LABELS("refused"));
    metric_set(s, METRIC_CLUSTER_REQUESTS_WAITED_TOTAL, SUM(waited[true]), LABELS("current"));
    metric_set(s, METRIC_CLUSTER_LOG_BYTES, f.log_bytes, NULL);
    metric_add_histogram(s, METRIC_CLUSTER_COMMIT_DURATION_SECONDS, f.commit_times, NULL);
    metric_add_histogram(s, METRIC_CLUSTER_LOG_WRITE_DURATION_SECONDS, f.write_times, NULL);
}

static void replica_metrics(struct scrape *s, struct meta_reader *r)
{
    metric_set(s, METRIC_CLUSTER_SCHEMA, meta_reader_schema(r), NULL);
    metric_set(s, METRIC_PROGRAM_SCHEMA, meta_schema_known(), NULL);
    metric_set(s, METRIC_STORE_GARBAGE_OBJECTS, garbage_count(r), NULL);
    metric_set(s, METRIC_REPLICA_BYTES, meta_bytes(r) + meta_wal_bytes(), NULL);
}

/* Every node shows the same values, because they come from the replica. */
static void job_metrics(struct scrape *s, struct meta_reader *r)
{
    static const char *const kinds[] = { "backup", "metadata_backup", "verify", "check", "retention" };

    for (unsigned i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const struct labels *kind = LABELS(kinds[i]);
        struct job_outcome last;
        job_outcome(r, kinds[i], &last);
        metric_set(s, METRIC_JOB_LAST_END_TIMESTAMP_SECONDS, past_seconds(last.ended_ms), kind);
        metric_set(s, METRIC_JOB_LAST_SUCCESS_TIMESTAMP_SECONDS, last.succeeded_ms / 1000, kind);
        metric_set(s, METRIC_JOB_LAST_FAILED, last.failed, kind);
    }
    metric_set(s, METRIC_RETENTION_CONFIGURED, retention_wanted(r), NULL);
    metric_set(s, METRIC_DOWNLOAD_HISTORY_SHORTENED, download_history_is_shortened(r, clock_wall_ms()), NULL);
    metric_set(s, METRIC_DELETIONS_HELD, deletions_held(r), NULL);
    metric_set(s, METRIC_COPY, takeover_get(r).is_copy, NULL);
    metric_set(s, METRIC_STORAGES_DISPUTED, storages_disputed(r), NULL);
}

static void backup_metrics(struct scrape *s, const struct worker *w)
{
    struct shipping_report now;
    struct arena a;

    arena_init(&a);
    metric_set(s, METRIC_BACKUP_GOOD, strcmp(backup_safety_get(w, &a).state, "good") == 0, NULL);
    arena_release(&a);
    metric_set(s, METRIC_BACKUP_PERIOD_SECONDS, shipping_period_ms(w) / 1000, NULL);
    outbox_status(w->cluster, &now);
    metric_set(s, METRIC_BACKUP_LAG_SECONDS, shipping_lag_seconds(&now), NULL);
    for (enum shipping_state state = 0; state < SHIPPING_STATES; state++)
        metric_set(s, METRIC_BACKUP_STATE, state == now.state, LABELS(shipping_state_name(state)));
}

static void advisory_metrics(struct scrape *s, struct meta_reader *r)
{
    int64_t records = 0, newest_ms = 0, failing = 0;
    struct advisory_source *all;
    struct arena a;

    arena_init(&a);
    for (unsigned i = advisory_sources(r, &a, &all); i-- > 0;) {
        records += all[i].records;
        newest_ms = all[i].newest_ms > newest_ms ? all[i].newest_ms : newest_ms;
        failing += *all[i].problem && json_has_text(advisory_sources_followed(r, &a), all[i].name);
    }
    arena_release(&a);
    metric_set(s, METRIC_ADVISORY_RECORDS, records, NULL);
    metric_set(s, METRIC_ADVISORY_NEWEST_TIMESTAMP_SECONDS, newest_ms / 1000, NULL);
    metric_set(s, METRIC_ADVISORY_SOURCES_FAILING, failing, NULL);
    metric_set(s, METRIC_ADVISORY_MATCHES_TOTAL, matches_total(r), NULL);
}

static void certificate_metrics(const char *use, const char *file, int64_t expires_ms, void *scrape)
{
    metric_set(scrape, METRIC_CERTIFICATE_EXPIRES_SECONDS, expires_ms / 1000, LABELS(use, file));
}

static int64_t cleartext_seconds(struct meta_reader *r)
{
    int64_t stored = dashboard_cleartext_seconds(r), own = cleartext_last_seconds();

    return own > stored ? own : stored;
}

static void metrics_collect(struct scrape *s, struct worker *w)
{
    request_metrics(s);
    duration_metrics(s);
    tls_each_certificate(certificate_metrics, s);
    metric_set(s, METRIC_CLEARTEXT_CREDENTIALS_SECONDS, cleartext_seconds(w->reader), NULL);
    cluster_metrics(s, w->cluster);
    metric_set(s, METRIC_CLUSTER_KEY_FILE_INCOMPLETE,
               (w->config->seal_key_file || w->config->key_secret_url) && !backup_key_is_kept(w), NULL);
    replica_metrics(s, w->reader);
    job_metrics(s, w->reader);
    periodic_metrics(s, w->reader);
    fleet_metrics(s, w->reader);
    backup_metrics(s, w);
    advisory_metrics(s, w->reader);
    trust_metrics(s);
    webhooks_metrics(s, w->reader);
    disk_metrics(s);
    blob_metrics(s);
    dependencies_metrics(s);
    upstream_metrics(s);
    registry_metrics(s, w->reader);
    space_metrics(s, w->reader);
    sandbox_metrics(s);
    directory_metrics(s);
    resources_metrics(s);
    memory_metrics(s);
    cache_metrics(s);
    work_metrics(s);
    stall_metrics(s);
    process_metrics(s);
    metric_set(s, METRIC_UPSTREAM_FAILURES_TOTAL, upstream_failures(), NULL);
    metric_set(s, METRIC_LOG_LINES_DROPPED_TOTAL, log_dropped(), NULL);
    metric_set(s, METRIC_SIGN_IN_FAILURES_TOTAL, audit_failed_sign_ins(), NULL);
    metric_set(s, METRIC_UPTIME_SECONDS, clock_uptime_ms() / 1000, NULL);
    metric_set(s, METRIC_BUILD_INFO, 1, LABELS(PANTERA_VERSION));
}

/* `names`: includes the metrics with names of repositories and remotes. */
static void metrics_render(struct http_request *req, bool names)
{
    struct arena a;
    struct buf b;

    arena_init(&a);
    struct scrape *s = scrape_new(&a, names);
    metrics_collect(s, worker_of(req));
    buf_init(&b, MIB(8)); /* there may be hundreds of remotes */
    if (scrape_write(s, &b) != OK)
        reply_fail(req, ERR_INTERNAL, NULL);
    else
        http_reply(req, 200, "text/plain; version=0.0.4; charset=utf-8", b.data, b.length);
    buf_free(&b);
    arena_release(&a);
}

/* A client sends credentials to get metrics by name, so wrong credentials or a missing permission
 * are refused. If the node cannot check them now, it sends the metrics without names, so that
 * monitoring still works. */
static void metrics_guarded(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    if (e && err_status(e) != 503)
        reply_fail(req, e, why);
    else
        metrics_render(req, !e);
}

void metrics_get(struct http_request *req)
{
    metrics_render(req, true);
}

void api_on_metrics_request(struct http_request *req)
{
    struct worker *w = worker_of(req);
    const char *other = settings_text(&req->arena, w, "metrics", "endpoint");
    metrics_began(req);
    if (strcmp(req->target, "/metrics") != 0 && (!other || strcmp(req->target, other) != 0)) {
        reply_fail(req, ERR_NOT_FOUND, NULL);
    } else if (!settings_number(w, "metrics", "enabled")) {
        reply_fail_text(req, ERR_NOT_FOUND, "metrics are disabled");
    } else if (!(req->method & (HTTP_M_GET | HTTP_M_HEAD))) {
        http_set_header(req, "Allow", "GET, HEAD");
        reply_fail(req, ERR_METHOD, NULL);
    } else if (http_header(req, "authorization")) {
        auth_guard(w->auth, req, PERM_METRICS_READ, NULL, metrics_guarded, NULL);
    } else {
        metrics_render(req, false);
    }
}
