/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's periodic work for hosting. Each deployment or project gets a flow of its own, so a failure of
 * one does not stop the others. */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/meta/repositories/storage_claim.h"

/* The flows of one run. */
struct round {
    struct periodic_run *run;
    unsigned running;
    enum err err; /* the first failure */
    struct why why;
};

/* The round counts as running until the caller has called round_leave. */
static struct round *round_begin(struct periodic_run *run)
{
    struct round *round = arena_alloc(&run->arena, sizeof *round);

    *round = (struct round){ .run = run, .running = 1 };
    return round;
}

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

/* A rehearsal of a restore can have production's settings, first with an empty registry and then as a copy. A
 * project can also have left the configuration. */
static bool project_is_ours(struct flow *f)
{
    struct meta_reader *r = f->worker->reader;
    struct repository_row row;

    return f->namespace && !flow_is_stopped(f) && !cluster_may_be_copy(r) &&
           repository_get(r, &f->scratch, f->project, &row) == OK;
}

/* --- deployments --- */

static void active_list(struct flow *f)
{
    flow_reply(f, 200,
               json_incref(objects_list(f, CONFIG_MAPS, f->config->build_namespace, LABEL_ACTIVE "=true")));
}

/* A service's deployments run one after the other: the one that has begun, or else the oldest. */
static json_t *next_of_each_service(struct flow *f, const json_t *active)
{
    json_t *next = flow_json(f, json_object()), *deployment;
    size_t i;

    json_array_foreach (active, i, deployment) {
        const json_t *record = record_of(f, deployment);
        const char *service = text_at(record, "service_id");

        if (!json_object_get(next, service) || !status_is(record, "Pending"))
            json_object_set(next, service, deployment);
    }
    return next;
}

static void deployment_step(struct flow *f)
{
    subject_read(f, SUBJECT_DEPLOYMENT, text_at(record_of(f, f->input), "id"));
    if (project_is_ours(f))
        deployment_advance(f);
}

static void on_active_listed(struct flow *listing)
{
    struct round *round = listing->arg;
    json_t *next = next_of_each_service(listing, periodic_may_work(round->run) ? listing->reply : NULL);
    json_t *deployment;
    const char *service;

    json_object_foreach (next, service, deployment) {
        struct flow *f = round_flow(round);
        f->input = json_in(&f->arena, json_incref(deployment));
        flow_run(f, deployment_step, on_flow_end);
    }
    on_flow_end(listing);
}

void deployments_advance(struct periodic_run *run)
{
    struct round *round = round_begin(run);

    if (run->worker->config->hosting.project_count)
        flow_run(round_flow(round), active_list, on_active_listed);
    round_leave(round);
}

/* --- pull secrets --- */

static void pull_secret_step(struct flow *f)
{
    if (project_is_ours(f))
        pull_secret_apply(f);
}

void pull_secrets_renew(struct periodic_run *run)
{
    const struct config_hosting *config = &run->worker->config->hosting;
    struct round *round = round_begin(run);

    for (unsigned i = 0; i < config->project_count; i++) {
        struct flow *f = round_flow(round);
        subject_read(f, SUBJECT_PROJECT, config->projects[i].name);
        flow_run(f, pull_secret_step, on_flow_end);
    }
    round_leave(round);
}
