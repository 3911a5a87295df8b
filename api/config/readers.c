/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the permission to read the whole configuration, which checks of pull requests need. On a fixed
 * list of read-only routes, such a caller gets wider rights until the request ends. */
#include <string.h>

#include "api/config/plan.h"
#include "pantera/auth/configuration.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/exception.h"

/* No handler here changes anything, or shows packages or stored secrets. */
static void (*const reading_handlers[])(struct http_request *req) = {
    admin_auth_settings_get,
    blocks_get,
    blocks_get_one,
    config_objects_list,
    config_plan_post,
    cooldown_config_get,
    presets_get,
    presets_list,
    providers_get,
    providers_list,
    repo_storages_get,
    repo_storages_list,
    repositories_get,
    repositories_list,
    repository_types_get,
    repository_types_list,
    roles_get,
    roles_list,
    service_accounts_get,
    service_accounts_list,
    settings_section_get,
    storages_get,
    storages_list,
    trust_rules_get,
    trust_rules_list,
    users_get,
    users_list,
    webhooks_get,
    webhooks_list,
};

bool request_reads_configuration(struct http_request *req)
{
    const struct api_route *route = req->route;

    if (route->handler == exceptions_get) { /* Documents have only one kind of exception. */
        const char *kind = query_get(&req->arena, req->query, "kind");
        return kind && strcmp(kind, EXCEPTION_PACKAGE) == 0;
    }
    for (size_t i = 0; i < sizeof reading_handlers / sizeof *reading_handlers; i++)
        if (reading_handlers[i] == route->handler)
            return true;
    return false;
}

struct widening {
    struct http_request *req;
    struct principal *original;
};

/* The guard's hooks run after this one, and expect the principal that the guard has set. */
static void principal_restore(void *arg)
{
    struct widening *widening = arg;

    widening->req->principal = widening->original;
}

void principal_widen(struct http_request *req)
{
    struct widening widening = { req, req->principal };

    http_on_end(req, principal_restore, arena_memdup(&req->arena, &widening, sizeof widening));
    req->principal = principal_for_preview(&req->arena, req->principal);
}

static void on_identified(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const struct api_route *route = req->route;
    struct why denied = { "" };

    if (e == OK && may_read_configuration(req->principal)) {
        /* These handlers mask addresses, unless the caller has another right to see them. */
        bool needs_real_caller = route->handler == webhooks_get || route->handler == webhooks_list ||
                                 route->handler == repositories_get || route->handler == presets_get ||
                                 route->handler == presets_list || route->handler == settings_get ||
                                 route->handler == settings_section_get;
        if (route->method == HTTP_M_GET && !needs_real_caller)
            principal_widen(req);
    } else if (e == OK && !may(req->principal, route->permission)) {
        e = refusal(req->principal, route->permission, &denied);
        why = &denied;
    }
    api_guarded(req, e, why, arg);
}

void configuration_guard(struct http_request *req)
{
    auth_guard(worker_of(req)->auth, req, PERM_SCOPED, NULL, on_identified, NULL);
}

bool may_change_objects(const struct principal *p)
{
    static const enum permission changes[] = {
        PERM_REPO_CREATE,  PERM_REPO_UPDATE,    PERM_REPO_REMOVE, PERM_USER_CREATE, PERM_USER_UPDATE,
        PERM_USER_DELETE,  PERM_ROLE_CREATE,    PERM_ROLE_UPDATE, PERM_ROLE_DELETE, PERM_ALIAS_CREATE,
        PERM_ALIAS_DELETE, PERM_COOLDOWN_WRITE, PERM_ADMIN,
    };

    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
        if (may(p, changes[i]))
            return true;
    return false;
}

/* A caller who can apply something keeps the own rights, so that the plan foresees a refusal. The refusals
 * of a preview can name any repository, storage, role or user, so the caller must see all of them. */
bool caller_gets_preview(const struct principal *p)
{
    if (may_change_objects(p))
        return false;
    if (may_read_configuration(p))
        return true;
    return may_repo_any(p, REPO_READ) && may(p, PERM_REPO_GET) && may(p, PERM_ALIAS_READ) &&
           may(p, PERM_ROLE_READ) && may(p, PERM_USER_READ);
}
