/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's periodic work for hosting. Each deployment or project gets a flow (flow.h) of its own, so a
 * failure of one does not stop the others. A *round* counts these flows, and the last one ends the run.
 *
 * hosted_images_report and pull_secrets_renew run one flow for each project. deployments_advance takes
 * these steps, and repeats them every second until no step is under way:
 *
 *     listing_begin -> active_list -> on_active_listed -> deployment_step for each one -> on_step_end */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/clock.h"
#include "pantera/meta/fleet/agent.h"
#include "pantera/meta/fleet/threat.h"
#include "pantera/meta/repositories/storage_claim.h"

enum { STEP_MS = 1000, REPORT_MS = 30000 };

/* The flows of one run. */
struct round {
    struct periodic_run *run;
    unsigned running; /* its creator counts as one, until that calls round_leave */
    enum err err;     /* the first failure */
    struct why why;
};

static void round_leave(struct round *round)
{
    if (--round->running)
        return;
    struct why why = round->why; /* The end of the run frees the round. */
    if (round->err != OK)
        periodic_fail(round->run, round->err, &why);
    else
        periodic_done(round->run);
}

static struct flow *round_flow(struct round *round)
{
    struct flow *f = flow_create(round->run->worker, NULL);

    f->arg = round;
    round->running++;
    return f;
}

/* A conflict means that somebody else has changed the object, which the next run will see. */
static void on_flow_end(struct flow *f)
{
    struct round *round = f->arg;

    if (f->err != OK && f->err != ERR_CONFLICT && round->err == OK) {
        round->err = f->err;
        round->why = f->why;
    }
    round_leave(round);
}

static bool project_exists(const struct worker *w, const char *project)
{
    return registry_repo(w->registry, project) != NULL;
}

/* A rehearsal of a restore can have production's settings, first with an empty registry and then as a copy. A
 * project can also have left the configuration. */
static bool project_is_ours(struct flow *f)
{
    return f->namespace && !flow_is_stopped(f) && !cluster_may_be_copy(f->worker->reader) &&
           project_exists(f->worker, f->project);
}

/* --- deployments --- */

static void active_list(struct flow *f)
{
    flow_reply(f, 200,
               json_incref(objects_list(f, CONFIG_MAPS, f->config->build_namespace, LABEL_ACTIVE "=true")));
}

/* A run lasts until its slowest step has ended. Meanwhile, a timer keeps the other deployments going. */
struct advancing {
    struct round round;
    uv_timer_t timer;
    unsigned steps; /* that are under way */
    bool is_listing;
    json_t *skipped; /* {ConfigMap: its step is still under way}; these get no new step yet */
};

static void on_timer_closed(uv_handle_t *timer)
{
    round_leave(&container_of(timer, struct advancing, timer)->round);
}

static void advancing_flow_end(struct advancing *a, struct flow *f)
{
    if (!a->steps && !a->is_listing)
        uv_close((uv_handle_t *)&a->timer, on_timer_closed);
    on_flow_end(f);
}

static void deployment_step(struct flow *f)
{
    subject_read(f, SUBJECT_DEPLOYMENT, text_at(record_of(f, value_at(f->input, "deployment")), "id"));
    if (project_is_ours(f))
        deployment_advance(f);
}

static void on_step_end(struct flow *f)
{
    struct advancing *a = container_of(f->arg, struct advancing, round);

    json_object_set_new(a->skipped, text_at(f->input, "deployment.metadata.name"), json_false());
    a->steps--;
    advancing_flow_end(a, f);
}

static void steps_begin(struct advancing *a, json_t *of_service)
{
    json_t *deployment;
    size_t i;

    json_array_foreach (of_service, i, deployment) {
        const char *name = text_at(deployment, "metadata.name");
        if (json_object_get(a->skipped, name))
            continue;
        struct flow *f = round_flow(&a->round);
        json_object_set_new(a->skipped, name, json_true());
        a->steps++;
        f->input =
            json_in(&f->arena, json_pack("{s:O, s:O}", "deployment", deployment, "active", of_service));
        flow_run(f, deployment_step, on_step_end);
    }
}

static void on_active_listed(struct flow *f)
{
    struct advancing *a = container_of(f->arg, struct advancing, round);
    const json_t *active = periodic_may_work(a->round.run) ? f->reply : NULL;
    json_t *by_service = flow_json(f, json_object()), *deployment, *of_service;
    const char *service;
    size_t i;

    json_array_foreach (active, i, deployment) {
        service = text_at(record_of(f, deployment), "service_id");
        if (!json_object_get(by_service, service))
            json_object_set_new(by_service, service, json_array());
        json_array_append(json_object_get(by_service, service), deployment);
    }
    json_object_foreach (by_service, service, of_service)
        steps_begin(a, of_service);
    a->is_listing = false;
    advancing_flow_end(a, f);
}

/* The list shows the result of each step that has ended by now, so those deployments can go on. */
static void listing_begin(uv_timer_t *timer)
{
    struct advancing *a = container_of(timer, struct advancing, timer);
    const json_t *is_under_way;
    const char *name;
    void *next;

    if (a->is_listing)
        return;
    json_object_foreach_safe (a->skipped, next, name, is_under_way)
        if (json_is_false(is_under_way))
            json_object_del(a->skipped, name);
    a->is_listing = true;
    flow_run(round_flow(&a->round), active_list, on_active_listed);
}

void deployments_advance(struct periodic_run *run)
{
    if (!run->worker->config->hosting.project_count) {
        periodic_done(run);
        return;
    }
    struct advancing *a = arena_alloc(&run->arena, sizeof *a);

    a->round = (struct round){ .run = run, .running = 1 };
    a->skipped = json_in(&run->arena, json_object());
    uv_timer_init(&run->worker->loop.uv, &a->timer);
    uv_timer_start(&a->timer, listing_begin, 0, STEP_MS);
}

/* --- projects --- */

static void projects_visit(struct periodic_run *run, flow_fn *function)
{
    const struct config_hosting *config = &run->worker->config->hosting;
    struct round *round = arena_alloc(&run->arena, sizeof *round);

    *round = (struct round){ .run = run, .running = 1 };
    for (unsigned i = 0; i < config->project_count; i++) {
        struct flow *f = round_flow(round);
        subject_read(f, SUBJECT_PROJECT, config->projects[i].name);
        flow_run(f, function, on_flow_end);
    }
    round_leave(round);
}

/* A deleted project is still reported, or its inventory would become outdated. */
static void inventory_step(struct flow *f)
{
    if (project_exists(f->worker, f->project) || inventory_exists(f->worker->reader, &f->scratch, f->project))
        flow_continue_with(f, inventory_report);
}

static bool inventory_is_missing(struct periodic_run *run)
{
    const struct config_hosting *config = &run->worker->config->hosting;

    for (unsigned i = 0; i < config->project_count; i++)
        if (project_exists(run->worker, config->projects[i].name) &&
            !inventory_exists(run->worker->reader, &run->arena, config->projects[i].name))
            return true;
    return false;
}

/* A new threat may be a block, which must stop scheduled jobs soon. */
void hosted_images_report(struct periodic_run *run)
{
    static uint64_t due_ms;
    static int64_t known_threats;
    const struct worker *w = run->worker;

    if (!w->config->hosting.project_count) {
        periodic_done(run);
        return;
    }
    int64_t threats = workload_threats_count(w->reader, 0);
    if (run->elapsed_ms && !run->failures && threats == known_threats && clock_mono_ms() < due_ms &&
        !inventory_is_missing(run)) {
        periodic_done(run);
        return;
    }
    uint64_t half_stale_ms = w->config->agent_stale_ms / 2;
    due_ms = clock_mono_ms() + (half_stale_ms < REPORT_MS ? half_stale_ms : REPORT_MS);
    known_threats = threats;
    projects_visit(run, inventory_step);
}

static void pull_secret_step(struct flow *f)
{
    if (project_is_ours(f))
        pull_secret_apply(f);
}

void pull_secrets_renew(struct periodic_run *run)
{
    projects_visit(run, pull_secret_step);
}
