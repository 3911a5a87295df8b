/* SPDX-License-Identifier: Apache-2.0 */
/* Makes one list from all of the caller's projects. gathering_start runs a flow (flow.h) for each project,
 * on_project_end keeps its reply, and the last gathering_leave joins the replies and resumes the parent
 * flow. */
#include "api/hosting/hosting.h"

struct gathering {
    struct flow_result *result;
    json_t *lists;               /* {project: its array}, in the order of the configuration */
    unsigned running, succeeded; /* flows; gathering_start counts as running until it has started them all */
};

static void gathering_leave(struct gathering *g)
{
    const char *project;
    json_t *list;

    if (--g->running)
        return;
    g->result->value = json_array();
    json_object_foreach (g->lists, project, list)
        json_array_extend(g->result->value, list);
    if (g->succeeded)
        g->result->err = OK;
    flow_resume(g->result);
}

static void on_project_end(struct flow *f)
{
    struct gathering *g = f->arg;
    struct http_request *req = g->result->flow->req;

    if (f->err == OK) {
        json_object_set(g->lists, f->project, f->reply);
        g->succeeded++;
    } else {
        g->result->err = f->err;
        g->result->why = f->why;
        if (req)
            reply_warn(req, "the project '%s' is missing: %s", f->project, why_text(&f->why, f->err));
    }
    gathering_leave(g);
}

static void gathering_start(struct flow_result *result, const void *arg)
{
    flow_fn *const *function = (flow_fn *const *)arg;
    struct flow *parent = result->flow;
    struct gathering *g = arena_alloc(&parent->arena, sizeof *g);

    *g = (struct gathering){ result, json_in(&parent->arena, json_object()), .running = 1 };
    for (unsigned i = 0; parent->req && i < parent->config->project_count; i++) {
        const char *project = parent->config->projects[i].name;
        enum project_level level = level_in(parent->req, project);
        if (level == PROJECT_NOBODY)
            continue;
        struct flow *f = flow_create(parent->worker, NULL);
        subject_read(f, SUBJECT_PROJECT, project);
        f->level = level;
        f->arg = g;
        json_object_set_new(g->lists, project, json_array());
        g->running++;
        flow_run(f, *function, on_project_end);
    }
    gathering_leave(g);
}

json_t *projects_gather(struct flow *f, flow_fn *function)
{
    return flow_await(f, "all projects", gathering_start, (const void *)&function);
}
