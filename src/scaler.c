/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the cluster's members equal to the pods of its StatefulSet. Every node repeats a round: it asks
 * Kubernetes for the number of pods, and compares that with the members. The leader then makes
 * one change. Kubernetes ends surplus pods at once, so nodes delay their stop until those members are removed
 * (docs/adr/0029-members-follow-the-statefulset.md).
 *
 *     round_begin -> on_answered -> cluster.status -> on_status -> change_begin -> on_changed
 *
 * A member is *surplus* if its id is above the number of pods, and *missing* if a pod has no member. A
 * surplus leader first hands the leadership to a *successor*. */
#include "src/scaler.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/kubernetes.h"

enum {
    MAX_NODES = 5, /* the chart's certificate names no more */
    ROUND_MS = 2000,
    REQUEST_MS = 3000,
    WARN_EVERY_MS = 60000,
    MANUAL_CHANGE_MS = 120000, /* `pantera cluster resize` may be this far ahead of the StatefulSet */
    STOP_DELAY_MS = 40000,     /* four removals take five seconds each */
    LEASE_GAP_MS = 5000,       /* a node without a lease for longer is removed, or has no majority */
};

struct scaler {
    struct loop *loop;
    struct cluster *cluster;
    const struct config *config;
    struct kube_api kubernetes;
    uv_timer_t timer;
    int replicas;              /* Kubernetes' last answer; 0 changes no member */
    uint64_t patient_until_ms; /* members that differ before this time are an operator's change */
    uint64_t current_ms;       /* when this node last had a lease */
    uint64_t warn_at_ms, stop_by_ms;
    void (*on_stopped)(void *arg); /* NULL until scaler_stop */
    void *arg;

    /* the present round */
    struct arena arena;
    struct kube_request request;
    struct proposal proposal;
    bool is_answered;
};

/* How the members differ from the pods: one id of each kind, or 0. */
struct difference {
    int surplus, missing;
    int successor; /* stays, and can lead */
};

static void round_begin(uv_timer_t *timer);

static void warn_rarely(struct scaler *s, const char *subject, const char *reason)
{
    if (clock_mono_ms() < s->warn_at_ms)
        return;
    s->warn_at_ms = clock_mono_ms() + WARN_EVERY_MS;
    log_warn("scaler", "cannot adjust the cluster membership to the number of pods: %s: %s", subject, reason);
}

static void propose(struct scaler *s, const char *op, json_t *args, void (*on_done)(struct proposal *))
{
    s->proposal = (struct proposal){ .op = op, .args = args, .home = s->loop, .on_done = on_done };
    cluster_propose(s->cluster, &s->proposal);
}

/* --- the members --- */

static const char *pod_address(struct scaler *s, int id)
{
    const char *pattern = s->config->scale_peer, *mark = strstr(pattern, "{id}");
    return arena_printf(&s->arena, "%.*s%d%s", (int)(mark - pattern), pattern, id, mark + strlen("{id}"));
}

static struct difference difference_find(struct scaler *s, const json_t *members)
{
    struct difference found = { 0 };
    bool is_member[MAX_NODES + 1] = { false };
    const json_t *member;
    size_t i;

    if (s->replicas == 0)
        return found;
    json_array_foreach (members, i, member) {
        int id = (int)json_integer_value(json_object_get(member, "id"));
        bool is_reachable = json_is_true(json_object_get(member, "reachable"));
        bool is_pod = strcmp(json_get_text(member, "address"), pod_address(s, id)) == 0;
        if (id <= s->replicas) {
            is_member[id] = true;
            if (is_reachable && strcmp(json_get_text(member, "role"), "voter") == 0)
                found.successor = id;
        } else if (is_pod && (!found.surplus || !is_reachable)) {
            found.surplus = id; /* unreachable members go first, while the others can outvote them */
        }
    }
    for (int id = s->replicas; id >= 1; id--)
        if (!is_member[id])
            found.missing = id;
    return found;
}

static void on_changed(struct proposal *p)
{
    struct scaler *s = container_of(p, struct scaler, proposal);

    json_decref(p->result);
    if (p->err)
        log_info("scaler", "%s will be retried: %s", p->op, why_text(&p->why, p->err));
    uv_timer_start(&s->timer, round_begin, p->err ? ROUND_MS : 0, 0);
}

/* False: no change is possible now. */
static bool change_begin(struct scaler *s, struct difference d)
{
    if (d.missing) {
        json_t *member = json_pack("{s:i, s:s}", "id", d.missing, "address", pod_address(s, d.missing));
        propose(s, "cluster.add", member, on_changed);
    } else if (cluster_node_id(s->cluster) <= s->replicas) {
        propose(s, "cluster.remove", json_pack("{s:i}", "id", d.surplus), on_changed);
    } else if (d.successor) {
        propose(s, "cluster.transfer", json_pack("{s:i}", "id", d.successor), on_changed);
    } else {
        return false;
    }
    return true;
}

static void on_closed(uv_handle_t *timer)
{
    struct scaler *s = container_of(timer, struct scaler, timer);

    client_free(s->kubernetes.client);
    arena_release(&s->arena);
    s->on_stopped(s->arg);
    free(s);
}

static void on_status(struct proposal *p)
{
    struct scaler *s = container_of(p, struct scaler, proposal);
    const json_t *status = json_in(&s->arena, p->result);
    struct difference d = difference_find(s, json_object_get(status, "members"));
    uint64_t now = clock_mono_ms();

    if (cluster_current(s->cluster))
        s->current_ms = now;
    if (!d.surplus && !d.missing)
        s->patient_until_ms = now + MANUAL_CHANGE_MS;
    bool is_due = status && now >= s->patient_until_ms;
    bool takes_part = now < s->current_ms + LEASE_GAP_MS;
    bool is_needed = is_due && d.surplus && takes_part;
    if (s->on_stopped && (!is_needed || now >= s->stop_by_ms)) {
        uv_close((uv_handle_t *)&s->timer, on_closed);
        return;
    }
    if (d.surplus && !takes_part && cluster_node_id(s->cluster) <= s->replicas)
        warn_rarely(s, "no majority", "scale the StatefulSet back to its previous number of pods");
    if (is_due && s->is_answered && cluster_is_leader(s->cluster) && change_begin(s, d))
        return;
    uv_timer_start(&s->timer, round_begin, ROUND_MS, 0);
}

/* --- the number of pods --- */

static enum err replicas_read(struct scaler *s, const json_t *scale, struct why *why)
{
    const json_t *spec = json_object_get(scale, "spec");
    json_int_t replicas = json_integer_value(json_object_get(spec, "replicas")); /* 0 is left out */
    if (!spec || replicas < 0 || replicas > MAX_NODES)
        return fail(why, ERR_UPSTREAM, "expected 0 to %d replicas", MAX_NODES);
    if (replicas != s->replicas) {
        log_info("scaler", "the StatefulSet has %d replicas", (int)replicas);
        s->replicas = (int)replicas;
        s->patient_until_ms = 0;
    }
    return OK;
}

static void on_answered(struct kube_request *r)
{
    struct scaler *s = container_of(r, struct scaler, request);
    enum err e = r->err;

    if (e == OK)
        e = replicas_read(s, json_in(&s->arena, r->result), &r->why);
    if (e != OK)
        warn_rarely(s, s->kubernetes.url, why_text(&r->why, e));
    s->is_answered = e == OK;
    propose(s, "cluster.status", json_object(), on_status);
}

static void round_begin(uv_timer_t *timer)
{
    struct scaler *s = container_of(timer, struct scaler, timer);

    arena_release(&s->arena);
    arena_init(&s->arena);
    s->request = (struct kube_request){ .path = "", .timeout_ms = REQUEST_MS, .on_done = on_answered };
    kube_submit(&s->kubernetes, &s->request);
}

struct scaler *scaler_start(struct loop *loop, struct cluster *cluster, const struct config *config)
{
    if (!config->scale_url)
        return NULL;
    struct scaler *s = calloc(1, sizeof *s);
    check(s != NULL);
    s->loop = loop;
    s->cluster = cluster;
    s->config = config;
    s->kubernetes = (struct kube_api){ loop, client_new(loop), config->scale_url, config->scale_account };
    s->current_ms = clock_mono_ms();
    arena_init(&s->arena);
    uv_timer_init(&loop->uv, &s->timer);
    uv_timer_start(&s->timer, round_begin, 0, 0);
    return s;
}

void scaler_stop(struct scaler *s, void (*on_stopped)(void *arg), void *arg)
{
    s->on_stopped = on_stopped;
    s->arg = arg;
    s->stop_by_ms = clock_mono_ms() + STOP_DELAY_MS;
    if (uv_is_active((uv_handle_t *)&s->timer))
        uv_timer_start(&s->timer, round_begin, 0, 0);
}
