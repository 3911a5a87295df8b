/* SPDX-License-Identifier: Apache-2.0 */
/* Roles. Names like "default/<provider>" have their own rows in routes.def, because they contain a
 * slash. */
#include <stdlib.h>
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "pantera/auth/access.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/role.h"

static json_t *permissions_of(const struct role *role)
{
    json_t *permissions = json_loads(role->permissions, 0, NULL);
    return permissions ? permissions : json_object();
}

void roles_list(struct http_request *req)
{
    struct page page;
    struct role *roles;
    unsigned count;
    int64_t total;
    api_page(req, 20, &page);
    struct role_query query = {
        .q = page.q,
        .by_enabled = page.sort && strcmp(page.sort, "enabled") == 0,
        .descending = page.descending,
        .offset = page.page * page.size,
        .limit = page.size,
    };
    role_list(worker_of(req)->reader, &req->arena, &query, &roles, &count, &total);
    json_t *items = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, json_pack("{s:s, s:o, s:b}", "name", roles[i].name, "permissions",
                                               permissions_of(&roles[i]), "enabled", roles[i].enabled));
    reply_json(req, 200, api_page_json(&page, items, total));
}

void roles_get(struct http_request *req)
{
    struct role role;
    struct why why = { "" };
    enum err e = role_get(worker_of(req)->reader, &req->arena, config_object_name(req), &role, &why);
    if (e)
        reply_refuse(req, e, &why);
    else
        reply_json(req, 200,
                   json_pack("{s:o, s:b}", "permissions", permissions_of(&role), "enabled", role.enabled));
}

static void put_done(struct http_request *req, json_t *result)
{
    reply_done(req, 201, NULL);
}

/* The permissions as text in the arena, for grants_cover. */
static const char *text_of(struct http_request *req, const json_t *json)
{
    char *dumped = json_dumps(json, JSON_COMPACT);
    check(dumped != NULL);
    const char *text = arena_strdup(&req->arena, dumped);
    free(dumped);
    return text;
}

/* *ret gets the body's `enabled` if it changes the role. A request that cannot enable it still saves it. */
static enum err enabled_read(struct http_request *req, const char *name, json_t **ret, struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    json_t *enabled = json_object_get(req->call->body, "enabled");
    bool is_allowed = may(req->principal, PERM_ROLE_ENABLE);
    struct role old;
    if (role_get(r, &req->arena, name, &old, NULL) != OK)
        old.enabled = strcmp(name, ROLE_ANONYMOUS) != 0;
    if (old.enabled && json_is_false(enabled)) {
        *ret = enabled;
        return is_allowed ? OK : refusal(req->principal, PERM_ROLE_ENABLE, why);
    }
    if (!old.enabled && json_is_true(enabled) && is_allowed)
        *ret = enabled;
    else if (!old.enabled && !json_is_false(enabled))
        reply_warn(req, "the role '%s' is disabled and grants no permissions until you enable it", name);
    return OK;
}

void roles_put(struct http_request *req)
{
    const char *name = config_object_name(req);
    struct why why = { "" };
    struct role old;
    json_t *permissions = NULL, *enabled = NULL;
    enum err e = name_valid(req->params[0]) ? role_permissions_parse(req->call->body, &permissions, &why)
                                            : fail(&why, ERR_BAD_REQUEST, "invalid role name");
    if (!e && strcmp(name, ROLE_ANONYMOUS) == 0)
        e = grants_check_reading(text_of(req, permissions), &why);
    if (!e)
        e = grants_cover(req->principal, text_of(req, permissions), &why);
    /* The caller may not change a role that grants more than the caller has, not even to reduce it. */
    if (!e && role_get(worker_of(req)->reader, &req->arena, name, &old, NULL) == OK)
        e = role_grants_covered(worker_of(req)->reader, &req->arena, req->principal, &old, &why);
    if (!e)
        e = enabled_read(req, name, &enabled, &why);
    if (e) {
        json_decref(permissions);
        reply_refuse(req, e, &why);
        return;
    }
    advise_role(req, permissions);
    api_propose(req, "role.put",
                json_pack("{s:s, s:o, s:O*, s:b, s:b}", "name", name, "permissions", permissions, "enabled",
                          enabled, "create", may(req->principal, PERM_ROLE_CREATE), "update",
                          may(req->principal, PERM_ROLE_UPDATE)),
                put_done);
}

/* To enable, disable or delete a role, the caller needs all permissions that it grants. False: some
 * are missing, and the 403 response has been sent. */
static bool power_over(struct http_request *req, const char *name)
{
    struct role role;
    struct why why = { "" };
    if (role_get(worker_of(req)->reader, &req->arena, name, &role, NULL) ||
        !role_grants_covered(worker_of(req)->reader, &req->arena, req->principal, &role, &why))
        return true;
    reply_refuse(req, ERR_FORBIDDEN, &why);
    return false;
}

void roles_delete(struct http_request *req)
{
    if (!power_over(req, config_object_name(req)))
        return;
    api_propose(req, "role.delete", json_pack("{s:s}", "name", config_object_name(req)), api_done_200);
}

static void enable(struct http_request *req, bool enabled)
{
    const char *name = config_object_name(req);
    if (!power_over(req, name))
        return;
    api_propose(req, "role.enable", json_pack("{s:s, s:b}", "name", name, "enabled", enabled), api_done_200);
}

void roles_enable(struct http_request *req)
{
    enable(req, true);
}

void roles_disable(struct http_request *req)
{
    enable(req, false);
}
