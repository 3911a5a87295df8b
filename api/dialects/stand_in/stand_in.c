/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the dialect that owns a path of the repository port. */
#include "api/dialects/stand_in/stand_in.h"

#include <stdatomic.h>
#include <string.h>

#include "api/config/addresses.h"
#include "api/internal.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"

static const struct stand_in *const stand_ins[] = { &stand_in_nexus, &stand_in_artifactory };
enum { STAND_INS = sizeof stand_ins / sizeof *stand_ins };

static struct http_router *routers[STAND_INS];

static unsigned index_of(const struct stand_in *s)
{
    unsigned i = 0;

    while (i + 1 < STAND_INS && stand_ins[i] != s)
        i++;
    check(stand_ins[i] == s);
    return i;
}

void stand_ins_init(void)
{
    for (unsigned i = 0; i < STAND_INS; i++) {
        const struct api_route *routes = stand_ins[i]->routes;
        routers[i] = http_router_new();
        for (unsigned r = 0; r < stand_ins[i]->route_count; r++)
            http_router_add(routers[i], routes[r].method, routes[r].pattern, &routes[r]);
    }
}

const char *after_start(const char *text, const char *start)
{
    size_t length = strlen(start);

    return strncmp(text, start, length) == 0 ? text + length : NULL;
}

static bool owns(const struct stand_in *s, const char *path)
{
    for (const char *const *root = s->roots; *root; root++)
        if (after_start(path, *root))
            return true;
    return false;
}

/* *ret_own: the part of `whole` that the dialect owns. A dialect comes before a global prefix of the same
 * name, because it answers the same addresses and more. */
static const struct stand_in *owner_of(struct http_request *req, const char *whole, const char **ret_own)
{
    const char *config = (const char *)worker_of(req)->config;

    for (unsigned i = 0; i < STAND_INS; i++) {
        const struct stand_in *s = stand_ins[i];
        if (!*(const bool *)(config + s->enabled))
            continue;
        *ret_own = owns(s, whole) ? whole : without_global_prefix(req, whole);
        if (owns(s, *ret_own))
            return s;
    }
    return NULL;
}

static const struct stand_in *owner_of_target(struct http_request *req, const char **ret_own)
{
    return owner_of(req, req->target + (*req->target == '/'), ret_own);
}

/* Repositories can get their names at any time and on any node, so the first request tells the operator. */
static void warn_if_hidden(struct http_request *req, const struct stand_in *s, const char *own)
{
    static atomic_bool warned[STAND_INS];
    atomic_bool *once = &warned[index_of(s)];
    const char *name = arena_strndup(&req->arena, own, strcspn(own, "/"));

    if (!*once && registry_repo(worker_of(req)->registry, name) && !atomic_exchange(once, true))
        log_warn("dialects",
                 "meta.dialects.%s.enabled reserves the paths under /%s/, which hides the repository '%s'; "
                 "access the repository through /api/%s/, or rename the repository",
                 s->name, name, name, name);
}

/* These APIs take neither the keys of package clients nor the cookie of the console. */
static bool takes_no_key(struct http_request *req, const struct principal *p, enum key_form form, void *arg)
{
    return false;
}

/* The same steps as on the management port: route, guard, body limit, handler. */
static void api_enter(struct http_request *req, const struct stand_in *s, const char *own)
{
    const char *target = req->target, *allow = NULL;
    struct why why = { "" };

    req->error_form = s->error;
    req->target = arena_printf(&req->arena, "/%s", own);
    enum err e = http_route(routers[index_of(s)], req, &allow, &why);
    req->target = target;
    if (e == ERR_METHOD)
        http_set_header(req, "Allow", allow);
    if (e || (e = query_check(&req->arena, req->query, &why)))
        reply_fail(req, e, &why);
    else
        auth_guard(worker_of(req)->auth, req, ((const struct api_route *)req->route)->permission,
                   takes_no_key, api_guarded, NULL);
}

bool stand_in_enter(struct http_request *req)
{
    const char *own;
    const struct stand_in *s = owner_of_target(req, &own);

    if (!s)
        return false;
    const char *address = s->address(own);
    warn_if_hidden(req, s, own);
    if (s->prepare)
        s->prepare(req, address);
    if (!address)
        api_enter(req, s, own);
    return !address;
}

const char *stand_in_address(struct http_request *req, const char *whole)
{
    const char *own;
    const struct stand_in *s = owner_of(req, whole, &own);

    return s ? s->address(own) : NULL;
}

void stand_in_serve(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *own;
    const struct stand_in *s = owner_of_target(req, &own);

    if (s)
        s->serve(req, repo, path);
    else
        format_serve(req, format_find(repo->format), repo, path);
}

/* --- what the handlers of both dialects need --- */

const char *stand_in_url(struct http_request *req)
{
    const char *own, *base = req->base;

    check(owner_of_target(req, &own));
    req->base =
        arena_strndup(&req->arena, req->target, own > req->target ? (size_t)(own - req->target) - 1 : 0);
    const char *url = registry_base(req, NULL);
    req->base = base;
    return url;
}

struct names {
    struct arena *arena;
    const char **list;
    unsigned count;
};

static void name_add(const char *name, const char *type, void *arg)
{
    struct names *n = arg;

    n->list = arena_grow(n->arena, n->list, n->count, sizeof *n->list);
    n->list[n->count++] = arena_strdup(n->arena, name);
}

json_t *stand_in_repositories(struct http_request *req,
                              json_t *(*describe)(struct http_request *req, const struct repo *repo))
{
    struct registry *registry = worker_of(req)->registry;
    struct names names = { .arena = &req->arena };
    json_t *all = json_array();

    registry_each(registry, name_add, &names);
    for (unsigned i = 0; i < names.count; i++) {
        const struct repo *repo = registry_repo(registry, names.list[i]);
        json_t *one = repo && may_part(req->principal, repo->name, REPO_READ) ? describe(req, repo) : NULL;
        if (one)
            json_array_append_new(all, one);
    }
    return all;
}

const char *stand_in_remote(struct http_request *req, const struct repo *repo)
{
    const char *url = json_string_at(json_array_get(repo->settings->remotes, 0), "url");

    if (!url || !may(req->principal, PERM_REPO_GET))
        return NULL;
    return may_see_remote_addresses(req, repo->name) ? url : url_mask(&req->arena, url);
}
