/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a project's images as the inventory of the agent "hosting:PROJECT" (pantera/meta/fleet/agent.h). So
 * retention, `affected` and the events treat them like any other image in use.
 *
 * inventory_report is a flow (flow.h), which runs again from the top after each response. Its steps:
 *
 *   1. Read the stored inventory, and register the agent if it is new.
 *   2. List the project's deployments, cron jobs and pods, and compare them with it (changes_find).
 *   3. Store the changes. Without any, or after an error of Kubernetes, send only a heartbeat.
 *   4. Let each cron job follow the blocks of its image. */
#include <string.h>

#include "api/fleet/fleet.h"
#include "api/hosting/hosting.h"
#include "pantera/base/ids.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/repositories/storage_claim.h"

enum { CHANGES_AT_ONCE = 500, REFRESH_ATTEMPTS = 3 };
enum { RUNNING_COLUMN = 5 }; /* of a change for agent.inventory */

static const char *agent_name(struct flow *f)
{
    return flow_printf(f, HOSTING_AGENT "%s", f->project);
}

static bool agent_find(struct flow *f, struct agent *ret)
{
    return agent_get(f->worker->reader, &f->scratch, agent_name(f), ret, NULL) == OK;
}

bool inventory_exists(struct meta_reader *r, struct arena *a, const char *project)
{
    return agent_get(r, a, arena_printf(a, HOSTING_AGENT "%s", project), &(struct agent){ 0 }, NULL) == OK;
}

/* --- entries, as {key: the change that stores the entry} --- */

struct entries {
    struct flow *flow;
    json_t *by_key;
};

static void entry_add(const struct inventory_entry *e, void *arg)
{
    const struct entries *entries = arg;
    const char *key = flow_printf(entries->flow, "%s %s %s %s", e->namespace, e->kind, e->name, e->image);

    if (e->is_running || !json_object_get(entries->by_key, key))
        json_object_set_new(entries->by_key, key,
                            json_pack("[s, s, s, s, s, b]", e->namespace, e->kind, e->name, e->image,
                                      e->digest, e->is_running));
}

/* Gives {entries, uuid?, revision?, hash?}. It is a call, so that later runs of the flow see the same. */
static void stored_read(struct flow_result *result, const void *unused)
{
    struct flow *f = result->flow;
    struct entries entries = { f, json_object() };
    struct agent agent = { 0 };

    if (agent_find(f, &agent))
        inventory_each(f->worker->reader, agent.id, entry_add, &entries);
    result->value = json_pack("{s:o, s:s*, s:I, s:s*}", "entries", entries.by_key, "uuid", agent.uuid,
                              "revision", (json_int_t)agent.revision, "hash", agent.hash);
    flow_resume(result);
}

static json_t *project_objects(struct flow *f, enum object_kind kind)
{
    return objects_list(f, kind, f->namespace, flow_printf(f, LABEL_PROJECT "=%s", f->project));
}

static void objects_add(struct entries *entries, enum object_kind kind, const char *containers_path)
{
    const json_t *objects = project_objects(entries->flow, kind), *object;
    size_t i;

    json_array_foreach (objects, i, object) {
        const json_t *containers = value_at(object, containers_path);
        for (size_t n = 0; n < json_array_size(containers); n++) {
            const char *image = text_at(json_array_get(containers, n), "image"), *at = strchr(image, '@');
            const struct inventory_entry entry = {
                .namespace = entries->flow->namespace,
                .kind = strcmp(object_label(object, LABEL_KIND), "job") == 0 ? "CronJob" : "Deployment",
                .name = object_label(object, LABEL_NAME),
                .image = kind == CRON_JOBS && n == 0 ? job_tagged_image(entries->flow, object) : image,
                .digest = at ? at + 1 : "",
                .is_running = strcmp(text_at(object, "status.phase"), "Running") == 0,
            };
            entry_add(&entry, entries);
        }
    }
}

/* Additions come first, as agent.inventory asks. */
static json_t *changes_find(struct flow *f, json_t *stored)
{
    struct entries live = { f, flow_json(f, json_object()) };
    json_t *changes = flow_json(f, json_array()), *change;
    const char *key;

    objects_add(&live, DEPLOYMENTS, "spec.template.spec.containers");
    objects_add(&live, CRON_JOBS, "spec.jobTemplate.spec.template.spec.containers");
    objects_add(&live, PODS, "spec.containers");
    json_object_foreach (live.by_key, key, change)
        if (!json_equal(change, json_object_get(stored, key)))
            json_array_append(changes, change);
    json_object_foreach (stored, key, change)
        if (!json_object_get(live.by_key, key)) {
            json_t *removal = json_copy(change);
            json_array_set_new(removal, RUNNING_COLUMN, json_null());
            json_array_append_new(changes, removal);
        }
    return changes;
}

/* --- the agent's operations --- */

struct proposing {
    struct proposal proposal;
    struct flow_result *result;
};

static void on_proposed(struct proposal *p)
{
    struct flow_result *result = container_of(p, struct proposing, proposal)->result;

    result->err = p->err;
    result->why = p->why;
    result->value = p->result;
    flow_resume(result);
}

static void proposal_start(struct flow_result *result, const void *arg)
{
    const struct proposal *order = arg;
    struct worker *w = result->flow->worker;
    struct proposing *p = arena_alloc(&result->flow->arena, sizeof *p);

    p->result = result;
    p->proposal = (struct proposal){
        .op = order->op, .args = json_deep_copy(order->args), .home = &w->loop, .on_done = on_proposed
    };
    cluster_propose(w->cluster, &p->proposal);
}

/* Takes `args`. */
static const json_t *agent_propose(struct flow *f, const char *op, const char *uuid, json_t *args)
{
    const struct config *config = f->worker->config;
    const struct proposal order = { .op = op, .args = flow_json(f, args) };

    json_object_update_new(args, json_pack("{s:s, s:s+, s:I, s:I}", "uuid", uuid, "account", PROJECT_OWNER,
                                           f->project, "stale_after_ms", (json_int_t)config->agent_stale_ms,
                                           "offline_after_ms", (json_int_t)config->agent_offline_ms));
    return flow_await(f, flow_printf(f, "%s %lld", op, (long long)number_at(args, "revision")),
                      proposal_start, &order);
}

static const char *agent_register(struct flow *f)
{
    json_t *args = json_pack("{s:s, s:s, s:s, s:[]}", "hostname", agent_name(f), "os", "kubernetes",
                             "version", PANTERA_VERSION, "tags");
    char uuid[37];

    random_uuid(uuid); /* Only the first run sends it. */
    return text_at(agent_propose(f, "agent.register", uuid, args), "uuid");
}

/* `field` is "hash" or "error". */
static void heartbeat_send(struct flow *f, const char *uuid, const char *field, const char *text)
{
    agent_propose(f, "agent.heartbeat", uuid,
                  json_pack("{s:{}, s:s, s:o}", "load", "version", PANTERA_VERSION, field,
                            json_text_foreign(text, strlen(text))));
}

static void changes_store(struct flow *f, const char *uuid, json_int_t revision, const json_t *changes)
{
    size_t done = 0, count = json_array_size(changes);

    do {
        json_t *batch = json_array();
        for (size_t i = done; i < count && i < done + CHANGES_AT_ONCE; i++)
            json_array_append(batch, json_array_get(changes, i));
        json_t *args =
            json_pack("{s:o, s:I, s:I, s:s*}", "changes", batch, "revision", revision++, "rollback_window_ms",
                      (json_int_t)f->worker->config->agent_rollback_window_ms, "hash",
                      done + CHANGES_AT_ONCE >= count ? f->random : NULL);
        done += (size_t)number_at(agent_propose(f, "agent.inventory", uuid, args), "done");
    } while (done < count && !flow_is_stopped(f));
}

/* --- a report --- */

/* The revision is read before Kubernetes, so an older report cannot replace a newer one. An agent that has
 * only reported errors pauses image retention. */
void inventory_report(struct flow *f)
{
    const json_t *stored = flow_await(f, "stored inventory", stored_read, NULL);
    const char *uuid = value_at(stored, "uuid") ? text_at(stored, "uuid") : agent_register(f);
    const char *hash = json_string_at(stored, "hash");

    if (flow_is_stopped(f))
        return;
    if (cluster_may_be_copy(f->worker->reader)) {
        heartbeat_send(f, uuid, "error", "this cluster may be a copy, so it does not contact Kubernetes");
        return;
    }
    const json_t *changes = changes_find(f, value_at(stored, "entries"));
    if (flow_has_outage(f) || f->err == ERR_FORBIDDEN) {
        const char *problem = flow_catch(f, f->err);
        heartbeat_send(f, uuid, "error", problem);
        flow_error(f, ERR_UPSTREAM, "%s", problem);
    } else if (hash && json_array_size(changes) == 0) {
        heartbeat_send(f, uuid, "hash", hash);
    } else {
        changes_store(f, uuid, number_at(stored, "revision"), changes);
    }
    const json_t *cron_jobs = project_objects(f, CRON_JOBS);
    for (size_t i = 0; i < json_array_size(cron_jobs) && !flow_is_stopped(f); i++)
        schedule_follow_blocks(f, json_array_get(cron_jobs, i));
}

static void on_refreshed(struct flow *report)
{
    struct flow_result *result = report->arg;

    result->value = json_boolean(report->err == ERR_CONFLICT);
    flow_resume(result);
}

/* Gives true if another report has come in between. */
static void refresh_start(struct flow_result *result, const void *unused)
{
    struct flow *report = flow_create(result->flow->worker, NULL);

    subject_read(report, SUBJECT_PROJECT, result->flow->project);
    report->arg = result;
    flow_run(report, inventory_report, on_refreshed);
}

void inventory_refresh(struct flow *f)
{
    for (int attempt = 0; attempt < REFRESH_ATTEMPTS; attempt++)
        if (!json_is_true(flow_await(f, flow_printf(f, "refresh %d", attempt), refresh_start, NULL)))
            return;
}

/* --- blocks --- */

struct block_lookup {
    struct arena *arena;
    const char *image, *reason;
};

static void on_threat(const struct workload_threat *threat, void *arg)
{
    struct block_lookup *lookup = arg;

    if (strcmp(threat->type, THREAT_BLOCKED_NAME) == 0 && strcmp(threat->reference, lookup->image) == 0)
        lookup->reason = arena_strdup(lookup->arena, threat->reason);
}

const char *inventory_block(struct flow *f, const char *pinned)
{
    struct block_lookup lookup = { &f->scratch, pinned, NULL };
    struct agent agent;

    if (agent_find(f, &agent))
        workload_threats_each(f->worker->reader, agent.id, on_threat, &lookup);
    return lookup.reason;
}
