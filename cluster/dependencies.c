/* SPDX-License-Identifier: Apache-2.0 */
/* Members tell each other which of their storages and upstreams fail (pantera/base/dependency.h), and what
 * their probes of buckets have found. From these reports each node decides whether it has lost a storage that
 * a majority still has. Such a node is not ready and does not lead. It keeps its lease, so it still answers
 * the requests that do reach it as well as it can.
 *
 * A node leaves its traffic only to members whose failing storages are a proper subset of its own. Therefore
 * somebody always stays, even if several nodes decide at the same time.
 *
 * A *verdict* is the present result of the probes of one bucket. dependencies_step makes this node's report,
 * calls traffic_decide, and sends the report. others_have has the rule for that decision.
 *
 * A report is JSON: {serves, lost_storage?, failures, probes}. Nodes with nothing to report send none, so
 * these never count towards the majority. */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/dependency.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/blob.h"

enum {
    REPORT_EVERY_MS = 250,
    REPORT_VALID_MS = 3000,
    FIRST_REPORTS_MS = 1000,
    LEASE_GAP_MS = 3000, /* A member without a lease still counts for this long, to bridge elections. */
    OVERLAP_MS = 500,    /* allows for the time that reports and probes spend in the network */
    FAILURES_MAX = 50,
};

/* The time from the first to the last probe of a verdict, by this node's monotonic clock. */
struct period {
    int64_t first_ms, last_ms;
};

/* NULL: there is no recent report from this node. */
static const struct dependency_report *report_of(struct cluster *c, int id)
{
    const struct dependency_report *report = &c->dependencies.own;

    if (id != c->options->id) {
        const struct peer *p = peer_find(c, id);
        if (!p)
            return NULL;
        report = &c->peer_reports[p - c->peers];
    }
    return report->node == id && clock_mono_ms() - report->time_ms < REPORT_VALID_MS ? report : NULL;
}

/* Takes `json`. */
static void report_set(struct dependency_report *report, int node, json_t *json)
{
    json_decref(report->json);
    *report = (struct dependency_report){ .node = node, .json = json, .time_ms = clock_mono_ms() };
}

static json_t *verdicts_of(const struct dependency_report *report)
{
    return json_object_get(report->json, "probes");
}

static bool is_failing(const struct dependency_report *report, const char *storage)
{
    return json_is_true(json_object_get(json_object_get(verdicts_of(report), storage), "failing"));
}

static struct period period_of(const struct dependency_report *report, const char *storage)
{
    const json_t *verdict = json_object_get(verdicts_of(report), storage);

    return (struct period){
        .first_ms = (int64_t)report->time_ms - json_integer_value(json_object_get(verdict, "first_age_ms")),
        .last_ms = (int64_t)report->time_ms - json_integer_value(json_object_get(verdict, "last_age_ms")),
    };
}

/* --- the decision --- */

static bool could_take_over(const struct dependency_report *other, const struct dependency_report *own,
                            const char *storage)
{
    const char *name;
    const json_t *verdict;

    if (!json_is_true(json_object_get(other->json, "serves")) ||
        !json_object_get(verdicts_of(other), storage) || is_failing(other, storage))
        return false;
    json_object_foreach (verdicts_of(other), name, verdict)
        if (is_failing(other, name) && !is_failing(own, name))
            return false;
    return true;
}

/* Nodes notice the beginning and the end of an outage of the bucket itself at different times. So it proves
 * nothing that another node reports no failure: its probes must have worked while ours failed. */
static bool has_proof(const struct dependency_report *other, const struct dependency_report *own,
                      const char *storage)
{
    struct period good = period_of(other, storage), bad = period_of(own, storage);

    return good.last_ms >= bad.first_ms + OVERLAP_MS && bad.last_ms >= good.first_ms + OVERLAP_MS;
}

/* Leaving needs a majority, and a proof from each of its nodes. Staying away needs only one node that serves,
 * so neither a failed probe nor a restart of another node sends clients back to this one. A node that has
 * just started counts as away, so a rollout with a wrong key stops at the first node. */
static bool others_have(struct cluster *c, const char *storage)
{
    const struct dependency_report *own = &c->dependencies.own;
    bool is_away = c->dependencies.access != STORAGE_USABLE;
    unsigned count = 0;

    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        const struct dependency_report *other = peer_is_voter(c, p) && p->up ? report_of(c, p->id) : NULL;
        if (other && could_take_over(other, own, storage))
            count += is_away || has_proof(other, own, storage);
    }
    return is_away ? count > 0 : 2 * count > voters_count(c);
}

static const char *lost_storage_find(struct cluster *c)
{
    const struct dependency_report *own = &c->dependencies.own;
    const char *name;
    const json_t *verdict;

    json_object_foreach (verdicts_of(own), name, verdict)
        if (is_failing(own, name) && others_have(c, name))
            return name;
    return NULL;
}

/* Bad news must be compared with the reports of the others, who may have begun to serve only just now. */
static bool can_decide_first(struct cluster *c)
{
    uint64_t watched_ms = c->dependencies.watched_ms;
    enum blob_verdict verdict = watched_ms ? blob_probe_summary() : BLOB_UNKNOWN;

    return verdict == BLOB_WORKS ||
           (verdict == BLOB_FAILS && clock_mono_ms() - watched_ms >= FIRST_REPORTS_MS);
}

static void traffic_decide(struct cluster *c)
{
    const char *lost = lost_storage_find(c);

    if (lost && c->dependencies.access == STORAGE_UNKNOWN)
        log_warn("cluster", "this node is not ready: it cannot use storage '%s', but other members can",
                 lost);
    if (lost && c->dependencies.access == STORAGE_USABLE)
        log_warn("cluster",
                 "this node has stopped serving traffic: it cannot reach storage '%s', but a majority of the "
                 "members can",
                 lost);
    if (!lost && c->dependencies.access == STORAGE_LOST)
        log_info("cluster", "this node is serving traffic again");
    c->dependencies.access = lost ? STORAGE_LOST : STORAGE_USABLE;
    if (lost)
        json_object_set_new(c->dependencies.own.json, "lost_storage", json_string(lost));
}

bool member_has_lost_storage(struct cluster *c, int id)
{
    const struct dependency_report *report = report_of(c, id);

    return report && json_object_get(report->json, "lost_storage");
}

enum storage_access cluster_storage_access(const struct cluster *c)
{
    return c->alone ? STORAGE_USABLE : c->dependencies.access;
}

void cluster_storages_watched(struct cluster *c)
{
    c->dependencies.watched_ms = clock_mono_ms();
}

/* --- reports --- */

static bool has_content(const struct dependency_report *report)
{
    return json_array_size(json_object_get(report->json, "failures")) ||
           json_object_size(verdicts_of(report));
}

static void report_send(struct cluster *c)
{
    char *text = json_dumps(c->dependencies.own.json, JSON_COMPACT);
    struct buf b;

    if (!text)
        return;
    buf_init(&b, FRAME_BYTES);
    buf_puts(&b, text);
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->id && p->id != c->options->id && node_is_member(c, p->id, NULL))
            peer_send(c, p->id, FRAME_DEPENDENCIES, &b);
    buf_free(&b);
    free(text);
}

void dependencies_step(struct cluster *c)
{
    struct dependencies *d = &c->dependencies;
    uint64_t now_ms = clock_mono_ms();

    if (cluster_current(c))
        d->serves_until_ms = now_ms + LEASE_GAP_MS;
    bool is_first_verdict = d->access == STORAGE_UNKNOWN && can_decide_first(c);
    if (now_ms < d->own.time_ms + REPORT_EVERY_MS && !is_first_verdict)
        return;
    bool had_content = has_content(&d->own);
    bool serves = now_ms < d->serves_until_ms && !c->stopping && !cluster_is_leaving(c);
    report_set(&d->own, c->options->id,
               json_pack("{s:b, s:o, s:o}", "serves", serves, "failures", dependencies_failing(FAILURES_MAX),
                         "probes", blob_probe_verdicts()));
    if (is_first_verdict || d->access != STORAGE_UNKNOWN)
        traffic_decide(c);
    if (had_content || has_content(&d->own))
        report_send(c);
}

bool dependencies_received(struct cluster *c, int from, const void *data, size_t size)
{
    const struct peer *p = peer_find(c, from);

    if (!p)
        return true;
    json_t *json = json_loadb(data, size, 0, NULL);
    report_set(&c->peer_reports[p - c->peers], from, json);
    return json != NULL;
}

void dependencies_describe(struct cluster *c, int id, json_t *member)
{
    const struct dependency_report *report = report_of(c, id);

    if (!report)
        return;
    /* These are copies, because another thread gets the status. */
    const json_t *failures = json_object_get(report->json, "failures");
    if (json_array_size(failures))
        json_object_set_new(member, "failures", json_deep_copy(failures));
    if (member_has_lost_storage(c, id))
        json_object_set_new(member, "lost_storage", json_string(json_get_text(report->json, "lost_storage")));
}

void dependencies_close(struct cluster *c)
{
    json_decref(c->dependencies.own.json);
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        json_decref(c->peer_reports[i].json);
}
