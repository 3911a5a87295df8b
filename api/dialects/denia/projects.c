/* SPDX-License-Identifier: Apache-2.0 */
/* Projects and their members. A project is a hosted repository for images: `docker push
 * HOST/PROJECT/IMAGE`. */
#include <string.h>

#include "api/dialects/denia/denia.h"
#include "api/repositories/grants.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"

/* --- shared --- */

const char *denia_type(struct http_request *req, bool proxy)
{
    return arena_printf(&req->arena, "%s%s", format_by_root("v2", 2)->name, proxy ? "-proxy" : "");
}

static enum project_level level_of(struct http_request *req, const char *project)
{
    struct project_member *in;
    unsigned count;
    if (may_everything(req->principal))
        return PROJECT_ADMIN;
    project_list_of_user(worker_of(req)->reader, &req->arena, principal_of(req)->name, &in, &count);
    for (unsigned i = 0; i < count; i++)
        if (strcmp(in[i].project, project) == 0)
            return in[i].level;
    return PROJECT_NOBODY; /* even if another role lets the caller pull its images */
}

bool denia_project(struct http_request *req, enum project_level need, struct repository_row *ret)
{
    const char *name = req->params[0];
    struct why why;
    enum project_level level = level_of(req, name);
    if (level == PROJECT_NOBODY || repository_get(worker_of(req)->reader, &req->arena, name, ret) ||
        strcmp(ret->type, denia_type(req, false)) != 0 || !may_repo(req->principal, name, REPO_READ))
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "project '%.100s' not found", name), &why);
    else if (level < need)
        reply_refuse(req,
                     fail(&why, ERR_FORBIDDEN, "this action requires the role '%s' in the project",
                          project_levels[need]),
                     &why);
    else
        return true;
    return false;
}

void denia_repo_put(struct http_request *req, const char *name, json_t *repo, const char *expect,
                    const char *project, void (*then)(struct http_request *req, json_t *result))
{
    json_t *type = json_incref(json_object_get(repo, "type"));
    json_t *storage = json_incref(json_object_get(repo, "storage"));
    advise_earlier_grants(req, name);
    api_propose(req, "repo.put",
                json_pack("{s:s, s:o, s:o?, s:{s:o}, s:s, s:s, s:s*}", "name", name, "type", type, "storage",
                          storage, "config", "repo", repo, "by", principal_of(req)->name, "expect", expect,
                          "project", project),
                then);
}

/* --- projects --- */

static json_t *described(const struct repository_row *row)
{
    json_t *config = json_loads(row->config, 0, NULL), *repo = json_object_get(config, "repo");
    char created[32];
    json_t *project =
        json_pack("{s:s, s:s, s:O?, s:[], s:n, s:{s:O?}, s:s}", "id", row->name, "name", row->name,
                  "description", json_object_get(repo, "description"), "shared_env",
                  "default_resource_limits", "limits", "storage_bytes", json_object_get(repo, "quota"),
                  "created_at", clock_rfc3339(row->created_ms, created));
    json_decref(config);
    return project;
}

struct listing {
    struct http_request *req;
    const char *type, **names;
    int64_t first, size, total;
    unsigned count;
};

static void list_add(const char *name, const char *type, void *arg)
{
    struct listing *l = arg;
    if (strcmp(type, l->type) != 0 || !may_repo(l->req->principal, name, REPO_READ) ||
        level_of(l->req, name) == PROJECT_NOBODY)
        return;
    if (l->total >= l->first && l->count < l->size)
        l->names[l->count++] = arena_strdup(&l->req->arena, name);
    l->total++;
}

void denia_projects_list(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct page page;
    struct repository_row row;
    json_t *all = json_array();
    api_page(req, LIST_MOST, &page);
    struct listing l = { .req = req,
                         .type = denia_type(req, false),
                         .names = arena_alloc(&req->arena, (size_t)page.size * sizeof *l.names),
                         .first = page.page * page.size,
                         .size = page.size };
    repository_each(r, l.type, NULL, list_add, &l);
    for (unsigned i = 0; i < l.count; i++)
        if (!repository_get(r, &req->arena, l.names[i], &row))
            json_array_append_new(all, described(&row));
    dialect_reply_list(req, &page, all, l.total);
}

void denia_projects_get(struct http_request *req)
{
    struct repository_row row;
    if (denia_project(req, PROJECT_VIEWER, &row))
        reply_json(req, 200, described(&row));
}

/* Copies what the client sent into the repository's configuration. */
static enum err project_read(const json_t *body, json_t *repo, struct why *why)
{
    json_t *description = json_object_get(body, "description"), *limits = json_object_get(body, "limits");
    json_t *quota = json_object_get(limits, "storage_bytes");
    const json_t *env = json_object_get(body, "shared_env");
    const json_t *resources = json_object_get(body, "default_resource_limits");
    if (env && !json_is_null(env) && (!json_is_array(env) || json_array_size(env)))
        return fail(why, ERR_BAD_REQUEST, "'shared_env' must be empty; set 'env' on each service or job");
    if (resources && !json_is_null(resources))
        return fail(why, ERR_BAD_REQUEST,
                    "'default_resource_limits' is not supported; set 'resource_limits' on each service. A "
                    "project only accepts {\"limits\": {\"storage_bytes\": number}}");
    if ((description && !json_is_string(description) && !json_is_null(description)) ||
        (quota && !json_is_null(quota) && json_integer_value(quota) < 1))
        return fail(why, ERR_BAD_REQUEST,
                    "expected {\"description\"?: text, \"limits\"?: {\"storage_bytes\": number}}");
    if (json_is_string(description))
        json_object_set(repo, "description", description);
    else if (description)
        json_object_del(repo, "description");
    if (json_is_integer(quota))
        json_object_set(repo, "quota", quota);
    else if (quota)
        json_object_del(repo, "quota");
    return OK;
}

static void project_saved(struct http_request *req, json_t *result)
{
    struct repository_row row;
    struct why why;
    if (repository_get(worker_of(req)->reader, &req->arena, req->context, &row))
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "the project was deleted"), &why);
    else
        reply_done(req, 200, described(&row));
}

/* Only its members can see a project. Administrators count as members of all projects. */
static void project_created(struct http_request *req, json_t *result)
{
    if (may_everything(req->principal))
        project_saved(req, result);
    else
        api_propose(req, "project.member",
                    json_pack("{s:s, s:s, s:s}", "project", (const char *)req->context, "user",
                              principal_of(req)->name, "role", project_levels[PROJECT_ADMIN]),
                    project_saved);
}

static void create(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *name = api_string(body, "name", &bad);
    json_t *repo = json_pack("{s:s, s:s}", "type", denia_type(req, false), "storage", "default");
    struct why why;
    enum err e = bad || !name ? fail(&why, ERR_BAD_REQUEST, "expected {\"name\": text}")
                              : project_read(body, repo, &why);
    req->context = (void *)(uintptr_t)name;
    if (!e) {
        denia_repo_put(req, name, repo, "create", NULL, project_created);
        return;
    }
    json_decref(repo);
    reply_fail(req, e, &why);
}

void denia_projects_post(struct http_request *req)
{
    api_body(req, create);
}

static void update(struct http_request *req, json_t *body)
{
    struct repository_row row;
    struct why why;
    if (!denia_project(req, PROJECT_ADMIN, &row))
        return;
    json_t *config = json_loads(row.config, 0, NULL), *repo = json_incref(json_object_get(config, "repo"));
    const char *name = json_string_value(json_object_get(body, "name"));
    enum err e = name && strcmp(name, row.name) != 0
                     ? fail(&why, ERR_BAD_REQUEST,
                            "this endpoint cannot rename a project; use POST /api/v1/repositories/NAME/move")
                     : project_read(body, repo, &why);
    json_decref(config);
    req->context = (void *)(uintptr_t)row.name;
    if (!e) {
        denia_repo_put(req, row.name, repo, "update", NULL, project_saved);
        return;
    }
    json_decref(repo);
    reply_fail(req, e, &why);
}

void denia_projects_put(struct http_request *req)
{
    api_body(req, update);
}

void denia_projects_delete(struct http_request *req)
{
    struct repository_row row;
    struct why why;
    unsigned registries;
    if (!denia_project(req, PROJECT_ADMIN, &row))
        return;
    project_repositories(worker_of(req)->reader, &req->arena, row.name, &registries);
    if (registries)
        reply_refuse(req, fail(&why, ERR_CONFLICT, "the project still has registries; delete them first"),
                     &why);
    else
        api_propose(
            req, "repo.delete",
            json_pack("{s:s, s:s, s:b}", "name", row.name, "by", principal_of(req)->name, "if_empty", 1),
            denia_deleted);
}

/* --- members --- */

void denia_members_list(struct http_request *req)
{
    struct repository_row row;
    struct project_member *members;
    unsigned count;
    json_t *all = json_array();
    if (!denia_project(req, PROJECT_VIEWER, &row)) {
        json_decref(all);
        return;
    }
    project_members(worker_of(req)->reader, &req->arena, row.name, &members, &count);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(all, json_pack("{s:s, s:s, s:s}", "user_id", members[i].user, "project_id",
                                             row.name, "role", project_levels[members[i].level]));
    reply_json(req, 200, all);
}

static void member_added(struct http_request *req, json_t *result)
{
    const json_t *body = req->context;
    reply_done(req, 201,
               json_pack("{s:O, s:s, s:O}", "user_id", json_object_get(body, "user_id"), "project_id",
                         req->params[0], "role", json_object_get(body, "role")));
}

static void member_add(struct http_request *req, json_t *body)
{
    bool bad = false, known = false;
    const char *user = api_string(body, "user_id", &bad), *role = api_string(body, "role", &bad);
    struct repository_row row;
    for (unsigned i = PROJECT_VIEWER; role && i < PROJECT_LEVELS; i++)
        known = known || strcmp(role, project_levels[i]) == 0;
    if (!denia_project(req, PROJECT_ADMIN, &row))
        return;
    req->context = body;
    if (bad || !user || !known)
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "expected {\"user_id\": text, \"role\": \"viewer\", \"operator\" or \"admin\"}");
    else
        api_propose(req, "project.member",
                    json_pack("{s:s, s:s, s:s}", "project", row.name, "user", user, "role", role),
                    member_added);
}

void denia_members_post(struct http_request *req)
{
    api_body(req, member_add);
}

static void member_removed(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_pack("{s:b}", "removed", 1));
}

void denia_members_delete(struct http_request *req)
{
    struct repository_row row;
    if (denia_project(req, PROJECT_ADMIN, &row))
        api_propose(req, "project.member",
                    json_pack("{s:s, s:s}", "project", row.name, "user", req->params[1]), member_removed);
}
