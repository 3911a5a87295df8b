/* SPDX-License-Identifier: Apache-2.0 */
/* Metrics in Prometheus' text format 0.0.4. Each worker writes only its own counters, and a scrape adds
 * them up. The atomics are relaxed, so a figure may lag by one request, but is never half written. */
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
#include "pantera/base/resources.h"
#include "pantera/base/stall.h"
#include "pantera/base/work.h"
#include "pantera/blob.h"
#include "pantera/cluster/outbox.h"
#include "pantera/http/tls.h"
#include "pantera/base/json.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/advisories/match.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/registry/document.h"
#include "pantera/sandbox.h"
#include "pantera/upstream.h"

enum { WORKERS = 256, METHODS = 8, STATUSES = 600, ROUTES = 256 };

/* Upper bounds of the duration buckets. The text is in seconds; one more bucket is +Inf. */
static const struct {
    uint64_t us;
    const char *text;
} bounds[] = {
    { 100, "0.0001" },  { 250, "0.00025" }, { 500, "0.0005" },  { 1000, "0.001" },
    { 2500, "0.0025" }, { 5000, "0.005" },  { 10000, "0.01" },  { 25000, "0.025" },
    { 50000, "0.05" },  { 100000, "0.1" },  { 250000, "0.25" }, { 500000, "0.5" },
    { 1000000, "1" },   { 2500000, "2.5" }, { 5000000, "5" },   { 10000000, "10" },
};
enum { BOUNDS = sizeof bounds / sizeof *bounds };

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
    while (bucket < BOUNDS && us > bounds[bucket].us)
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

static void head(struct buf *b, const char *name, const char *type, const char *help)
{
    buf_printf(b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void one(struct buf *b, const char *name, const char *type, const char *help, uint64_t value)
{
    head(b, name, type, help);
    buf_printf(b, "%s %llu\n", name, (unsigned long long)value);
}

static void render_requests(struct buf *b)
{
    head(b, "pantera_http_requests_total", "counter", "Total HTTP requests handled.");
    for (unsigned m = 0; m < METHODS; m++)
        for (unsigned s = 0; s < STATUSES; s++) {
            uint64_t n = sum(offsetof(struct counters, requests) + (m * STATUSES + s) * sizeof(uint64_t));
            if (n)
                buf_printf(b, "pantera_http_requests_total{method=\"%s\",status_code=\"%u\"} %llu\n",
                           http_method_name((enum http_method)(1u << m)), s, (unsigned long long)n);
        }
    head(b, "pantera_api_requests_total", "counter", "Management API requests by endpoint.");
    for (unsigned r = 0; r < api_routes_count && r < ROUTES; r++) {
        uint64_t n = sum(offsetof(struct counters, routes) + r * sizeof(uint64_t));
        if (n)
            buf_printf(b, "pantera_api_requests_total{method=\"%s\",route=\"%s\"} %llu\n",
                       http_method_name((enum http_method)api_routes[r].method), api_routes[r].pattern,
                       (unsigned long long)n);
    }
}

static void render_durations(struct buf *b)
{
    uint64_t below = 0;
    head(b, "pantera_http_request_duration_seconds", "histogram",
         "Time from the first byte of a request to the last byte of its response.");
    for (unsigned i = 0; i <= BOUNDS; i++) {
        below += sum(offsetof(struct counters, durations) + i * sizeof(uint64_t));
        buf_printf(b, "pantera_http_request_duration_seconds_bucket{le=\"%s\"} %llu\n",
                   i < BOUNDS ? bounds[i].text : "+Inf", (unsigned long long)below);
    }
    buf_printf(b, "pantera_http_request_duration_seconds_sum %.6f\n", (double)SUM(duration_us) / 1e6);
    buf_printf(b, "pantera_http_request_duration_seconds_count %llu\n", (unsigned long long)below);
}

static void render_cluster(struct buf *b, const struct cluster *cluster)
{
    struct cluster_figures f;
    cluster_figures(cluster, &f);
    one(b, "pantera_cluster_state", "gauge", "0 unavailable, 1 follower, 2 candidate, 3 leader.",
        (uint64_t)f.state);
    one(b, "pantera_cluster_current", "gauge", "1 if this node has confirmed that its data is up to date.",
        cluster_current(cluster));
    one(b, "pantera_cluster_leader_id", "gauge", "ID of the leader, or 0 if unknown.",
        f.leader_id > 0 ? (uint64_t)f.leader_id : 0);
    one(b, "pantera_cluster_term", "gauge", "Current Raft term.", f.term);
    one(b, "pantera_cluster_last_index", "gauge", "Index of the last Raft log entry.", f.last_index);
    one(b, "pantera_cluster_commit_index", "gauge", "Index of the last committed Raft log entry.",
        f.commit_index);
    one(b, "pantera_cluster_applied_index", "gauge", "Index of the last entry applied to the replica.",
        f.applied_index);
    one(b, "pantera_cluster_members", "gauge", "Number of cluster members.", f.members);
    one(b, "pantera_cluster_reachable", "gauge", "Members that this node can reach.", f.reachable);
    one(b, "pantera_cluster_slow_members", "gauge",
        "Number of nodes that cannot serve reads because they apply writes too slowly.", f.slow);
    head(b, "pantera_cluster_lag_seconds", "gauge",
         "Age of the oldest write that this node has not applied.");
    buf_printf(b, "pantera_cluster_lag_seconds %.3f\n", (double)f.lag_us / 1e6);
    head(b, "pantera_cluster_round_trip_seconds", "gauge",
         "Network round trip from this node to the leader.");
    buf_printf(b, "pantera_cluster_round_trip_seconds %.4f\n", (double)f.round_trip_us / 1e6);
    one(b, "pantera_cluster_remote", "gauge", "1 if this node is a remote member.",
        cluster_is_remote(cluster));
    one(b, "pantera_cluster_key_file_incomplete", "gauge",
        "1 if meta.secrets.key_file is unreadable or lacks a key needed for a restore.",
        f.key_file_incomplete);
    one(b, "pantera_replica_damaged", "gauge", "1 if this node's replica or log is known to be damaged.",
        f.damaged);
    one(b, "pantera_replica_disputed", "gauge", "1 if the replicas differ and there is no majority.",
        f.disputed);
    one(b, "pantera_replica_compared_rows_total", "counter",
        "Number of rows compared with other members' replicas.", f.compared_rows);
    one(b, "pantera_replica_compared_timestamp_seconds", "gauge",
        "Unix time of the last full replica comparison that this node ran as the leader.",
        past_seconds(f.compared_ms));
    one(b, "pantera_replica_replaced_timestamp_seconds", "gauge",
        "Unix time when this node last discarded its replica to fetch a new copy.",
        (uint64_t)f.set_aside_ms / 1000);
    one(b, "pantera_cluster_batches_total", "counter", "Batches committed.", f.batches);
    one(b, "pantera_cluster_operations_total", "counter", "Operations run on this node.", f.ops);
    one(b, "pantera_cluster_snapshots_total", "counter", "Snapshots taken.", f.snapshots);
    one(b, "pantera_cluster_elections_total", "counter", "Elections started by this node.", f.elections);
    one(b, "pantera_cluster_lease_waits_total", "counter",
        "Number of write acknowledgements that were delayed until a node's read lease expired.",
        f.lease_waits);
    head(b, "pantera_cluster_requests_waited_total", "counter",
         "Requests that waited for this node to catch up, by outcome.");
    for (unsigned i = 0; i < 2; i++)
        buf_printf(b, "pantera_cluster_requests_waited_total{outcome=\"%s\"} %llu\n",
                   i ? "current" : "refused",
                   (unsigned long long)sum(offsetof(struct counters, waited) + i * sizeof(uint64_t)));
    one(b, "pantera_cluster_log_bytes", "gauge", "Size of the Raft log on disk, in bytes.", f.log_bytes);
    head(b, "pantera_cluster_commit_duration_seconds", "histogram",
         "Time for a majority to store a batch, as measured by the leader.");
    histogram_put(b, "pantera_cluster_commit_duration_seconds", "", f.commit_times);
    head(b, "pantera_cluster_log_write_duration_seconds", "histogram", "Time to write log entries to disk.");
    histogram_put(b, "pantera_cluster_log_write_duration_seconds", "", f.write_times);
}

/* Every node shows the same values, because they come from the replica. */
static void render_jobs(struct buf *b, struct meta_reader *r)
{
    static const char *const series[] = { "backup", "metadata_backup", "verify", "check", "retention" };
    enum { SERIES = sizeof series / sizeof *series };
    struct job_outcome last[SERIES];

    for (unsigned i = 0; i < SERIES; i++)
        job_outcome(r, series[i], &last[i]);
    head(b, "pantera_job_last_end_timestamp_seconds", "gauge",
         "Unix time when a job of each kind last finished, or 0 if never.");
    for (unsigned i = 0; i < SERIES; i++)
        buf_printf(b, "pantera_job_last_end_timestamp_seconds{kind=\"%s\"} %lld\n", series[i],
                   (long long)past_seconds(last[i].ended_ms));
    head(b, "pantera_job_last_success_timestamp_seconds", "gauge",
         "Unix time when a job of each kind last succeeded, or 0 if never.");
    for (unsigned i = 0; i < SERIES; i++)
        buf_printf(b, "pantera_job_last_success_timestamp_seconds{kind=\"%s\"} %lld\n", series[i],
                   (long long)(last[i].succeeded_ms / 1000));
    head(b, "pantera_job_last_failed", "gauge", "1 if the last job of this kind failed.");
    for (unsigned i = 0; i < SERIES; i++)
        buf_printf(b, "pantera_job_last_failed{kind=\"%s\"} %d\n", series[i], last[i].failed);
    one(b, "pantera_retention_configured", "gauge", "1 if any repository has retention rules.",
        retention_wanted(r));
    one(b, "pantera_download_history_shortened", "gauge",
        "1 if max_rows has made the download history shorter than keep_days.",
        download_history_is_shortened(r, clock_wall_ms()));
    one(b, "pantera_deletions_held", "gauge",
        "1 if the cluster was restored and deletions are still on hold.", deletions_held(r));
    one(b, "pantera_copy", "gauge",
        "1 if the cluster is a copy of another one and sends no webhooks or email.", takeover_get(r).is_copy);
    one(b, "pantera_storages_disputed", "gauge",
        "Storage locations that are claimed by another copy of this cluster.", storages_disputed(r));
}

static void render_shipping(struct buf *b, struct cluster *c)
{
    struct shipping_report now;

    outbox_status(c, &now);
    head(b, "pantera_backup_lag_seconds", "gauge",
         "Age of the oldest change that is not yet in the continuous backup.");
    buf_printf(b, "pantera_backup_lag_seconds %.3f\n", shipping_lag_seconds(&now));
    head(b, "pantera_backup_state", "gauge", "State of the continuous backup (1 for the current state).");
    for (enum shipping_state state = 0; state < SHIPPING_STATES; state++)
        buf_printf(b, "pantera_backup_state{state=\"%s\"} %d\n", shipping_state_name(state),
                   state == now.state);
}

static void render_advisories(struct buf *b, struct meta_reader *r)
{
    int64_t records = 0, newest_ms = 0, failing = 0;
    struct advisory_source *all;
    struct arena a;

    arena_init(&a);
    for (unsigned i = advisory_sources(r, &a, &all); i-- > 0;) {
        records += all[i].records;
        newest_ms = all[i].newest_ms > newest_ms ? all[i].newest_ms : newest_ms;
        failing += *all[i].problem && json_has_text(advisory_sources_followed(r), all[i].name);
    }
    arena_release(&a);
    one(b, "pantera_advisory_records", "gauge", "Stored OSV records.", (uint64_t)records);
    one(b, "pantera_advisory_newest_timestamp_seconds", "gauge", "Date of the newest OSV record.",
        (uint64_t)newest_ms / 1000);
    one(b, "pantera_advisory_sources_failing", "gauge", "Number of failing advisory sources.",
        (uint64_t)failing);
    one(b, "pantera_advisory_matches_total", "counter",
        "Number of times a new advisory or block matched a stored file, cluster-wide.",
        (uint64_t)matches_total(r));
}

static void render_certificate(const char *use, const char *file, int64_t expires_ms, void *arg)
{
    struct buf *b = arg;
    buf_printf(b, "pantera_certificate_expires_seconds{use=\"%s\",file=\"", use);
    for (const char *s = file; *s; s++) {
        if (*s == '"' || *s == '\\')
            buf_u8(b, '\\');
        buf_u8(b, (uint8_t)*s);
    }
    buf_printf(b, "\"} %lld\n", (long long)(expires_ms / 1000));
}

/* `names`: includes the metrics with names of repositories and remotes. */
static void metrics_render(struct http_request *req, bool names)
{
    struct buf b;
    buf_init(&b, MIB(8)); /* there may be hundreds of remotes */
    render_requests(&b);
    render_durations(&b);
    uint64_t finished = SUM(finished), began = SUM(began);
    one(&b, "pantera_http_active_requests", "gauge", "Requests currently in progress.",
        began > finished ? began - finished : 0);
    one(&b, "pantera_http_connections", "gauge",
        "Number of open connections, as of the last completed request.", SUM(connections));
    one(&b, "pantera_http_request_bytes_total", "counter", "Bytes received in request bodies.",
        SUM(bytes_in));
    one(&b, "pantera_http_response_bytes_total", "counter", "Bytes sent in responses.", SUM(bytes_out));
    one(&b, "pantera_log_lines_dropped_total", "counter",
        "Log lines that were dropped because standard output was not read in time.", log_dropped());
    one(&b, "pantera_sign_in_failures_total", "counter", "Rejected sign-in attempts.",
        audit_failed_sign_ins());
    head(&b, "pantera_certificate_expires_seconds", "gauge",
         "Expiry time of each certificate, as a Unix timestamp.");
    tls_each_certificate(render_certificate, &b);
    render_cluster(&b, worker_of(req)->cluster);
    one(&b, "pantera_cluster_schema", "gauge",
        "Cluster version (the schema version of the metadata database).",
        (uint64_t)meta_reader_schema(worker_of(req)->reader));
    one(&b, "pantera_program_schema", "gauge", "Newest schema version that this node supports.",
        (uint64_t)meta_schema_known());
    one(&b, "pantera_store_garbage_objects", "gauge", "Number of stored objects awaiting garbage collection.",
        garbage_count(worker_of(req)->reader));
    one(&b, "pantera_replica_bytes", "gauge", "Size of the metadata on disk, including its write-ahead log.",
        meta_bytes(worker_of(req)->reader) + meta_wal_bytes());
    render_jobs(&b, worker_of(req)->reader);
    periodic_metrics(&b, worker_of(req)->reader);
    fleet_metrics(&b, worker_of(req)->reader);
    render_shipping(&b, worker_of(req)->cluster);
    render_advisories(&b, worker_of(req)->reader);
    trust_metrics(&b);
    webhooks_metrics(&b, worker_of(req)->reader, names);
    disk_metrics(&b, names);
    blob_metrics(&b, names);
    dependencies_metrics(&b, names);
    one(&b, "pantera_upstream_failures_total", "counter",
        "Number of times an upstream failed or asked Pantera to back off.", upstream_failures());
    if (names)
        upstream_metrics(&b);
    registry_metrics(&b, names);
    space_metrics(&b, worker_of(req)->reader, names);
    sandbox_metrics(&b, names);
    directory_metrics(&b);
    resources_metrics(&b);
    cache_metrics(&b);
    work_metrics(&b);
    stall_metrics(&b);
    process_metrics(&b);
    one(&b, "pantera_uptime_seconds", "gauge", "Time since the process started.", clock_uptime_ms() / 1000);
    head(&b, "pantera_build_info", "gauge", "Version.");
    buf_printf(&b, "pantera_build_info{version=\"%s\"} 1\n", PANTERA_VERSION);
    if (buf_err(&b))
        reply_fail(req, ERR_INTERNAL, NULL);
    else
        http_reply(req, 200, "text/plain; version=0.0.4; charset=utf-8", b.data, b.length);
    buf_free(&b);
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
