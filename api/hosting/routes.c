/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that all hosting routes share. This is the only place that turns a caller's input into a project
 * and a namespace, so it is what keeps projects apart. */
#include <string.h>

#include "api/hosting/hosting.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/storage_claim.h"

enum { NAME_BYTES_MAX = 40, KEY_DIGITS = 16 };

bool hosting_is_on(struct http_request *req)
{
    struct worker *w = worker_of(req);

    if (!w->config->hosting.project_count)
        reply_fail_text(
            req, ERR_NOT_IMPLEMENTED,
            "services, deployments and jobs need a Kubernetes cluster, and none is configured; to "
            "enable them, set meta.hosting.projects (see docs/guide/hosting.md)");
    else if (cluster_may_be_copy(w->reader))
        reply_fail_text(req, ERR_CONFLICT,
                        "this cluster may be a copy of the one that runs the services; if it replaces that "
                        "one, run `pantera backup take-over`");
    else
        return true;
    return false;
}

/* --- ids --- */

/* It becomes the name of a Service, and a part of other names. */
bool name_is_valid(const char *name)
{
    size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

    return length && !name[length] && length <= NAME_BYTES_MAX && *name >= 'a' && name[length - 1] != '-';
}

const char *id_of(struct flow *f)
{
    return flow_printf(f, "%s.%s", f->project, f->name);
}

/* Cuts off the last part of an id. A project's name can contain dots, so ids are read from their end. */
static const char *last_part(char *id)
{
    char *dot = strrchr(id, '.');

    if (!dot)
        return "";
    *dot = '\0';
    return dot + 1;
}

static bool key_is_valid(const char *key)
{
    return strlen(key) == KEY_DIGITS && strspn(key, "0123456789abcdef") == KEY_DIGITS;
}

const char *namespace_of(const struct config_hosting *config, const char *project)
{
    for (unsigned i = 0; i < config->project_count; i++)
        if (strcmp(config->projects[i].name, project) == 0)
            return config->projects[i].namespace;
    return NULL;
}

void subject_read(struct flow *f, enum subject subject, const char *id)
{
    char *project = arena_strdup(&f->arena, id);

    if (subject == SUBJECT_DEPLOYMENT && !key_is_valid(f->item = last_part(project)))
        flow_error(f, ERR_NOT_FOUND, "deployment '%.100s' not found", id);
    if (subject != SUBJECT_PROJECT && !name_is_valid(f->name = last_part(project)))
        flow_error(f, ERR_NOT_FOUND, "'%.100s' was not found; an id has the form PROJECT.NAME", id);
    f->project = project;
    f->namespace = namespace_of(f->config, project);
}

/* --- roles --- */

/* Permission to read the project's repository is not enough: only members see what the project runs. */
enum project_level level_in(struct http_request *req, const char *project)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct project_member *memberships;
    struct repository_row row;
    unsigned count;

    if (!name_valid(project) || repository_get(r, &req->arena, project, &row) != OK ||
        strcmp(row.type, denia_type(req, false)) != 0)
        return PROJECT_NOBODY;
    if (may_everything(req->principal))
        return PROJECT_ADMIN;
    project_list_of_user(r, &req->arena, principal_of(req)->name, &memberships, &count);
    for (unsigned i = 0; i < count; i++)
        if (strcmp(memberships[i].project, project) == 0)
            return memberships[i].level;
    return PROJECT_NOBODY;
}

void subject_authorize(struct flow *f, enum project_level need)
{
    if (flow_is_stopped(f))
        return;
    f->level = level_in(f->req, f->project);
    if (!request_current(f->req))
        flow_error(f, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT));
    else if (f->level == PROJECT_NOBODY)
        flow_error(f, ERR_NOT_FOUND, "project '%.100s' not found", f->project);
    else if (f->level < need)
        flow_error(f, ERR_FORBIDDEN, "this action requires the role '%s' in the project",
                   project_levels[need]);
    else if (!f->namespace)
        flow_error(f, ERR_CONFLICT,
                   "the project '%.64s' has no Kubernetes namespace; ask an administrator to add it to "
                   "meta.hosting.projects",
                   f->project);
}

/* --- the flow of a route --- */

void hosting_respond(struct flow *f)
{
    if (f->req && f->err != OK)
        reply_fail(f->req, f->err, &f->why);
    else if (f->req)
        reply_done(f->req, f->status, json_incref(f->reply));
}

/* Changes in Kubernetes are no operations of our cluster, so nothing else would record them. */
static void change_audit(struct flow *f, const char *action)
{
    const char *type = arena_strndup(&f->scratch, action, strcspn(action, "."));
    json_t *note =
        json_pack("{s:s, s:s, s:s, s:{s:O*, s:s*, s:O*, s:O*}}", "action", action, "type", type, "resource",
                  f->name ? id_of(f) : f->project, "detail", "id", value_at(f->reply, "id"), "item", f->item,
                  "hostname", value_at(f->reply, "hostname"), "request", value_at(f->reply, "request"));

    json_object_update(note, f->audit);
    audit_note(f->worker->cluster, &f->worker->loop, note);
}

static void route_end(struct flow *f)
{
    const struct hosting_route *route = f->arg;

    if (f->err == OK && route->action)
        change_audit(f, route->action);
    (route->on_end ? route->on_end : hosting_respond)(f);
}

/* Runs once: the caller may be gone when the function runs again. */
static void route_admit(struct flow *f)
{
    const struct hosting_route *route = f->arg;

    if (route->subject != SUBJECT_NONE) {
        const char *id = route->field ? input_text(f, f->input, route->field, NULL) : f->req->params[0];
        subject_read(f, route->subject, id);
        subject_authorize(f, route->need);
    }
    flow_continue_with(f, route->function);
}

static void route_begin(struct http_request *req, json_t *input)
{
    struct flow *f = flow_create(worker_of(req), req);

    f->arg = req->context;
    f->input = json_in(&f->arena, json_incref(input));
    f->audit = json_in(&f->arena, audit_envelope(req));
    f->item = arena_strdup_or_null(&f->arena, req->params[1]);
    flow_run(f, route_admit, route_end);
}

void hosting_serve(struct http_request *req, const struct hosting_route *route)
{
    const struct api_route *row = req->route;

    if (!hosting_is_on(req))
        return;
    req->context = (void *)route;
    if (row->body_limit)
        api_body(req, route_begin);
    else
        route_begin(req, api_parameters(&req->arena, req->query));
}
