/* SPDX-License-Identifier: Apache-2.0 */
/* A project can be deleted only when it runs nothing. Otherwise its pods would lose their images, and a later
 * project of the same name would inherit its secrets. */
#include <string.h>

#include "api/hosting/hosting.h"

static void emptiness_check(struct flow *f)
{
    if (json_array_size(objects_list(f, SERVICES, f->namespace, selector_of(f, "service"))) ||
        json_array_size(objects_list(f, CRON_JOBS, f->namespace, selector_of(f, "job"))))
        flow_error(f, ERR_CONFLICT, "the project still has services or jobs; delete them first");
    if (json_array_size(objects_list(f, SECRETS, f->config->build_namespace, selector_of(f, "deploy-key"))))
        flow_error(f, ERR_CONFLICT, "the project still has deploy keys; delete them first");
}

static void on_checked(struct flow *f)
{
    if (f->req && f->err == OK)
        denia_projects_delete(f->req);
    else
        hosting_respond(f);
}

void hosting_projects_delete(struct http_request *req)
{
    static const struct hosting_route route = { emptiness_check, PROJECT_ADMIN, SUBJECT_PROJECT,
                                                .on_end = on_checked };

    if (namespace_of(&worker_of(req)->config->hosting, req->params[0]))
        hosting_serve(req, &route);
    else
        denia_projects_delete(req);
}

enum err hosting_check_name_release(struct http_request *req, const char *repository, struct why *why)
{
    struct worker *w = worker_of(req);
    struct repository_row row;

    if (!namespace_of(&w->config->hosting, repository) ||
        repository_get(w->reader, &req->arena, repository, &row) != OK ||
        strcmp(row.type, denia_type(req, false)) != 0)
        return OK;
    return fail(
        why, ERR_CONFLICT,
        "'%.64s' is a project with a Kubernetes namespace, and its services belong to that name. Delete it "
        "with DELETE /denia/v1/projects/NAME, or first remove it from meta.hosting.projects",
        repository);
}
