/* SPDX-License-Identifier: Apache-2.0 */
/* Makes an exception for each member of a group (exception_targets.h). */
#include "api/policy/exception_targets.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/policy/notation.h"

enum { NAMES_SHOWN = 8 };

/* The steps of a document's plan run without a registry. */
const struct repo *exception_group(struct http_request *req, const char *name)
{
    bool is_from_document = (req->call && req->call->draft) || http_header(req, "pantera-source");

    if (is_from_document || !may_see(principal_of(req), name))
        return NULL;
    const struct repo *repo = registry_repo(worker_of(req)->registry, name);
    return repo && repository_kind(repo) == REPO_GROUP ? repo : NULL;
}

bool exception_needs_cooldown(struct http_request *req, const struct repo *repo, const json_t *args)
{
    return repository_kind(repo) == REPO_PROXY;
}

/* An exception for one of our own packages must not reach its public namesake in a proxy. */
const struct repo **exception_members(struct http_request *req, const struct repo *group, const char *package)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;

    if (!package)
        return registry_members(r, a, group, REPO_GROUP);
    return registry_package_members(r, a, group, package_split(a, group->type, package).name);
}

json_t *exception_targets(struct http_request *req, const char *name, struct exception_scope scope,
                          const json_t *args)
{
    struct arena *a = &req->arena;
    const struct repo *group = exception_group(req, name);
    json_t *targets = json_in(a, json_array()), *members = json_in(a, json_object());
    bool has_closed_member = false;

    if (!group)
        return json_in(a, json_pack("[s]", name));
    if (scope.is_needed(req, group, args))
        json_array_append_new(targets, json_string(name));
    for (const struct repo **member = exception_members(req, group, scope.package); *member; member++) {
        if (!scope.is_needed(req, *member, args))
            continue;
        if (!may_repo(principal_of(req), (*member)->name, REPO_READ)) {
            has_closed_member = true;
            continue;
        }
        json_array_append_new(targets, json_string((*member)->name));
        json_object_set_new(members, (*member)->name, json_null());
    }
    if (has_closed_member && json_array_size(targets) == 0) {
        reply_fail_text(req, ERR_FORBIDDEN,
                        "'%.100s' is a group, so this applies to its members, and requires 'read' on them",
                        name);
        return NULL;
    }
    if (json_object_size(members))
        reply_warn(req, "'%s' is a group, so this applies to its members, for everyone who uses them: %s",
                   name, json_keys_text(a, members, NAMES_SHOWN));
    if (has_closed_member)
        reply_warn(req, "some members of '%s' stay unchanged, because you lack 'read' on them", name);
    return json_array_size(targets) ? targets : json_in(a, json_pack("[s]", name));
}

struct exception_series { /* the request's memory */
    const char *op;
    json_t *args, *targets, *made;
    exception_made_fn *then;
};

static void on_made(struct http_request *req, json_t *result);

static void series_continue(struct http_request *req)
{
    struct exception_series *s = req->context;

    if (json_array_size(s->made) == json_array_size(s->targets)) {
        s->then(req, s->made);
        return;
    }
    json_t *target = json_array_get(s->targets, json_array_size(s->made));
    if (json_is_string(target))
        json_object_set(s->args, "repo", target);
    api_propose(req, s->op, json_deep_copy(s->args), on_made);
}

static void on_made(struct http_request *req, json_t *result)
{
    struct exception_series *s = req->context;

    json_array_append_new(s->made, json_pack("{s:O*, s:O*}", "repo", json_object_get(s->args, "repo"), "id",
                                             json_object_get(result, "id")));
    series_continue(req);
}

void exception_propose(struct http_request *req, const char *op, json_t *args, struct exception_scope scope,
                       exception_made_fn *then)
{
    struct arena *a = &req->arena;
    const char *name = json_string_at(args, "repo");
    struct exception_series s = { .op = op, .args = args, .made = json_in(a, json_array()), .then = then };

    s.targets = name ? exception_targets(req, name, scope, args) : json_in(a, json_pack("[n]"));
    if (!s.targets)
        return;
    req->context = arena_memdup(a, &s, sizeof s);
    series_continue(req);
}
