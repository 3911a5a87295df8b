/* SPDX-License-Identifier: Apache-2.0 */
/* The dashboard reads figures that every write keeps up to date (meta/repositories/dashboard.h). Requests are
 * different: each worker counts them in memory (metrics.c), and each node adds them to the replicated
 * figures per minute, with one small operation per interval, or one an hour if there were no requests.
 * The same operation carries the use of each repository and the node's free space (usage.c). */
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/disk.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/http/cleartext.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/dashboard.h"
#include "pantera/registry/usage.h"

enum { TOP = 5, UNSENT = 60, IDLE_REPORT_MS = 3600000 };

/* --- stats: of the repositories that the caller may read --- */

struct top {
    char *name, *type;
    int64_t artifact_count, bytes;
};

struct stats {
    struct http_request *req;
    int64_t repositories, artifacts, bytes, held_back;
    json_t *with_blocks; /* ids; NULL: not wanted */
    struct top top[TOP];
    unsigned count;
};

/* Keeps the repositories with the most bytes. They arrive sorted by name, which decides between
 * equals. */
static void top_add(struct stats *s, const struct repository_figures *f)
{
    unsigned at = s->count;
    while (at > 0 && s->top[at - 1].bytes < f->bytes)
        at--;
    if (at == TOP)
        return;
    if (s->count < TOP)
        s->count++;
    memmove(&s->top[at + 1], &s->top[at], (s->count - 1 - at) * sizeof *s->top);
    s->top[at] = (struct top){ arena_strdup(&s->req->arena, f->name), arena_strdup(&s->req->arena, f->type),
                               f->artifact_count, f->bytes };
}

static void stats_each(const struct repository_figures *f, void *arg)
{
    struct stats *s = arg;
    if (!may_repo(s->req->principal, f->name, REPO_READ))
        return;
    s->repositories++;
    s->artifacts += f->artifact_count;
    s->bytes += f->bytes;
    s->held_back += f->blocked;
    if (f->blocked && s->with_blocks)
        json_array_append_new(s->with_blocks, json_integer((json_int_t)f->id));
    top_add(s, f);
}

int64_t dashboard_readable_artifacts(struct http_request *req)
{
    struct stats s = { .req = req };
    dashboard_repositories(worker_of(req)->reader, clock_wall_ms(), stats_each, &s);
    return s.artifacts;
}

/* The length of the list GET /cooldown/blocked. That list also has the blocks of all repositories, which a
 * caller without the permission to read the policy must not learn of. */
static int64_t blocked_count(const struct stats *s)
{
    struct cooldown_query query = { .repo_ids = s->with_blocks, .now_ms = clock_wall_ms() };
    struct cooldown_row *rows;
    unsigned count;
    int64_t total;

    if (!may(s->req->principal, PERM_COOLDOWN_READ))
        return s->held_back;
    cooldown_list(worker_of(s->req)->reader, &s->req->arena, &query, &rows, &count, &total);
    return total;
}

void dashboard_stats_get(struct http_request *req)
{
    struct stats s = { .req = req, .with_blocks = json_in(&req->arena, json_array()) };
    json_t *top = json_array();
    dashboard_repositories(worker_of(req)->reader, clock_wall_ms(), stats_each, &s);
    for (unsigned i = 0; i < s.count; i++)
        json_array_append_new(top,
                              json_pack("{s:s, s:s, s:I, s:I}", "name", s.top[i].name, "type", s.top[i].type,
                                        "artifact_count", (json_int_t)s.top[i].artifact_count, "size",
                                        (json_int_t)s.top[i].bytes));
    reply_json(req, 200,
               json_pack("{s:I, s:I, s:I, s:I, s:o}", "repo_count", (json_int_t)s.repositories,
                         "artifact_count", (json_int_t)s.artifacts, "total_storage", (json_int_t)s.bytes,
                         "blocked_count", (json_int_t)blocked_count(&s), "top_repos", top));
}

static void type_each(const struct repository_figures *f, void *arg)
{
    struct http_request *req = arg;
    json_t *types = req->context;
    if (!may_repo(req->principal, f->name, REPO_READ))
        return;
    json_int_t n = json_integer_value(json_object_get(types, f->type));
    json_object_set_new(types, f->type, json_integer(n + 1));
}

void dashboard_types_get(struct http_request *req)
{
    json_t *types = req->context = json_object();
    dashboard_repositories(worker_of(req)->reader, clock_wall_ms(), type_each, req);
    reply_json(req, 200, json_pack("{s:o}", "types", types));
}

/* --- requests --- */

/* The width of a bucket in minutes, chosen so that there are at most 120. */
static int64_t width_of(int64_t minutes)
{
    return minutes <= 120 ? 1 : minutes <= 24 * 60 ? 15 : 120;
}

void dashboard_requests_get(struct http_request *req)
{
    const char *period = query_get(&req->arena, req->query, "period");
    int64_t ms = 0;
    struct why why;
    char time[32];
    if (!period || !*period)
        period = "24h";
    if (typed_duration_check("period", period, 3600000, 7ll * 24 * 3600000, &ms, &why)) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return;
    }
    int64_t minutes = ms / 60000, width = width_of(minutes), now = clock_wall_ms() / 60000;
    unsigned count = (unsigned)((minutes + width - 1) / width);
    int64_t first = now / width * width - (int64_t)(count - 1) * width; /* the last bucket is incomplete */
    struct request_figures *f = arena_alloc(&req->arena, count * sizeof *f);
    dashboard_requests(worker_of(req)->reader, first, width, count, f);
    json_t *data = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(data, json_pack("{s:s, s:I, s:I, s:I, s:I}", "time",
                                              clock_rfc3339((first + i * width) * 60000, time), "requests",
                                              (json_int_t)f[i].requests, "errors", (json_int_t)f[i].errors,
                                              "bytes_in", (json_int_t)f[i].bytes_in, "bytes_out",
                                              (json_int_t)f[i].bytes_out));
    reply_json(req, 200,
               json_pack("{s:s, s:I, s:o}", "period", period, "interval_seconds", (json_int_t)width * 60,
                         "data", data));
}

/* --- this node's requests per minute; only worker 0 uses them --- */

struct minute {
    int64_t minute;
    struct traffic figures; /* since this process started */
};

static struct {
    char start[37];               /* a UUID of this process */
    struct traffic seen;          /* the counters at the last call of count_traffic */
    struct minute unsent[UNSENT]; /* oldest first; not yet acknowledged */
    unsigned count;
    bool dirty; /* `unsent` has changed since the last flush */
    uint64_t due_ms, idle_due_ms;
    int64_t cleartext_seconds; /* as of the last flush */
} node;

struct flush {
    struct proposal proposal;
    int64_t last; /* the newest minute in it; all earlier ones are complete */
};
static bool flushing;

static struct minute *minute_now(void)
{
    int64_t now = clock_wall_ms() / 60000;
    if (node.count && node.unsent[node.count - 1].minute >= now)
        return &node.unsent[node.count - 1];
    if (node.count == UNSENT) { /* after an hour without a leader: drops the oldest minute */
        memmove(node.unsent, node.unsent + 1, (UNSENT - 1) * sizeof *node.unsent);
        node.count--;
    }
    node.unsent[node.count] = (struct minute){ .minute = now };
    return &node.unsent[node.count++];
}

static void count_traffic(void)
{
    struct traffic now, *to;
    metrics_traffic(&now);
    if (now.requests == node.seen.requests && now.bytes_in == node.seen.bytes_in &&
        now.bytes_out == node.seen.bytes_out)
        return;
    to = &minute_now()->figures;
    to->requests += now.requests - node.seen.requests;
    to->errors += now.errors - node.seen.errors;
    to->bytes_in += now.bytes_in - node.seen.bytes_in;
    to->bytes_out += now.bytes_out - node.seen.bytes_out;
    node.seen = now;
    node.dirty = true;
}

static void flushed(struct proposal *p)
{
    struct flush *f = container_of(p, struct flush, proposal);
    unsigned gone = 0;
    flushing = false;
    if (p->err) {
        log_debug("dashboard", "flush: %s", why_text(&p->why, p->err));
        node.dirty = true;
    } else {
        /* Keeps the current minute: the next flush sends its new total, which replaces the old one. */
        while (gone < node.count && node.unsent[gone].minute < f->last)
            gone++;
        memmove(node.unsent, node.unsent + gone, (node.count - gone) * sizeof *node.unsent);
        node.count -= gone;
    }
    json_decref(p->result);
    free(f);
}

static json_t *disk_json(void)
{
    uint64_t free_bytes, size_bytes;

    if (!disk_home(&free_bytes, &size_bytes))
        return NULL;
    return json_pack("{s:I, s:I}", "free", (json_int_t)free_bytes, "size", (json_int_t)size_bytes);
}

/* A failed flush loses its counts of repositories: it may have been stored, and must not be added twice. */
static void flush(struct worker *w)
{
    struct flush *f = calloc(1, sizeof *f);
    json_t *minutes = json_array();
    check(f != NULL);
    for (unsigned i = 0; i < node.count; i++) {
        const struct traffic *t = &node.unsent[i].figures;
        json_array_append_new(minutes, json_pack("[I, I, I, I, I]", (json_int_t)node.unsent[i].minute,
                                                 (json_int_t)t->requests, (json_int_t)t->errors,
                                                 (json_int_t)t->bytes_in, (json_int_t)t->bytes_out));
    }
    node.cleartext_seconds = cleartext_last_seconds();
    f->last = node.count ? node.unsent[node.count - 1].minute : 0;
    f->proposal = (struct proposal){
        .op = "dashboard.flush",
        .home = &w->loop,
        .on_done = flushed,
        .args = json_pack("{s:i, s:s, s:o, s:o, s:o*, s:o, s:o, s:I}", "node", cluster_node_id(w->cluster),
                          "start", node.start, "minutes", minutes, "repositories", usage_take(w->reader),
                          "disk", disk_json(), "callers", callers_take(w), "rejected_tokens",
                          token_rejections_take(), "cleartext_seconds", (json_int_t)node.cleartext_seconds),
    };
    flushing = true;
    node.dirty = false;
    cluster_propose(w->cluster, &f->proposal);
}

void dashboard_tick(struct worker *w)
{
    count_traffic();
    bool wanted = node.dirty || clock_mono_ms() >= node.idle_due_ms;
    /* A single unencrypted password must not be forgotten if the node stops before the next interval. */
    bool is_urgent = cleartext_last_seconds() - node.cleartext_seconds > IDLE_REPORT_MS / 1000;
    bool is_due = is_urgent || (wanted && clock_mono_ms() >= node.due_ms);
    if (!is_due || flushing || !cluster_current(w->cluster))
        return;
    if (!*node.start)
        random_uuid(node.start);
    node.due_ms = clock_mono_ms() + w->config->dashboard_interval_ms;
    node.idle_due_ms = clock_mono_ms() + IDLE_REPORT_MS;
    flush(w);
}
