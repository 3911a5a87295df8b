/* SPDX-License-Identifier: Apache-2.0 */
/* The management API, our own and the dialects of other systems (dialects/): CORS → route (404, 405) →
 * guard (401, 403, 429, 503) → body limit (413) → input (400) → handler. The route's row in routes.def
 * configures every step before the handler. */
#include <string.h>

#include "api/config/plan.h"
#include "api/dialects/dialect.h"
#include "api/dialects/stand_in/stand_in.h"
#include "api/input/input.h"
#include "api/openapi.h"
#include "api/operate/superseded.h"
#include "api/settings.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"

static struct http_router *router;

void api_init(void)
{
    check(!router);
    router = http_router_new();
    for (unsigned i = 0; i < api_routes_count; i++)
        http_router_add(router, api_routes[i].method, api_routes[i].pattern, &api_routes[i]);
    openapi_inputs_init();
    dialects_init();
    stand_ins_init();
}

enum err api_route_find(struct http_request *req, struct why *why)
{
    const char *allow;

    return http_route(router, req, &allow, why);
}

/* A user who must change the password may only do that and read /auth/me. The server enforces this,
 * because the console is only one of many clients. */
bool must_change_first(const struct http_request *req)
{
    const struct principal *p = req->principal;
    const struct api_route *route = req->route;
    if (!p || !p->must_change_password)
        return false;
    if (!route)
        return true;
    if (route->handler == auth_me_get)
        return false;
    return route->handler != users_password || strcmp(req->params[0], p->name) != 0;
}

void api_guarded(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const struct api_route *route = req->route;
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    if (must_change_first(req)) {
        reply_fail_text(req, ERR_FORBIDDEN,
                        "you must change your password first: run `pantera user passwd`, or POST "
                        "/api/v1/users/%.100s/password",
                        principal_of(req)->name);
        return;
    }
    if (route->body_limit && req->content_length > (int64_t)route->body_limit) {
        reply_fail_text(req, ERR_TOO_BIG, "the request body exceeds the limit of %zu bytes",
                        route->body_limit);
        return;
    }
    const char *notice = suspension_notice(req);
    if (notice)
        http_set_header(req, "Pantera-Warning", percent_encode(&req->arena, notice, true));
    const json_t *description = openapi_input(route->name);
    if (description)
        input_dispatch(req, description);
    else /* a dialect */
        route->handler(req);
}

static void cors_preflight(struct http_request *req)
{
    http_set_header(req, "Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE, HEAD, OPTIONS");
    http_set_header(req, "Access-Control-Allow-Headers",
                    "Authorization, Content-Type, Accept, If-Match, If-None-Match, Prefer, Pantera-Assume, "
                    "Pantera-Source, X-Request-Id, traceparent, b3");
    http_set_header(req, "Access-Control-Max-Age", "3600");
    http_reply(req, 204, NULL, "", 0);
}

/* Without its empty name, DELETE /repositories//artifacts would be the route that deletes a repository.
 * "/api/v1//users" only comes from joining a base URL and a path, and reading does no harm. */
static bool lacks_name(const struct http_request *req)
{
    bool only_reads = req->method == HTTP_M_GET || req->method == HTTP_M_HEAD;
    const char *version = strstr(req->untidy_target, "v1/");
    const char *path = version ? version + strlen("v1/") : req->untidy_target;
    path += strspn(path, "/");
    return !only_reads && (strstr(path, "//") || strstr(path, "/./"));
}

static void entered(struct http_request *req)
{
    enum permission need = ((const struct api_route *)req->route)->permission;
    const char *user = need == PERM_PUBLIC ? NULL : dialect_user(req);
    if (need == PERM_RESCUE && !auth_bootstrapped(worker_of(req)->reader)) {
        reply_fail_text(
            req, ERR_NOT_CURRENT,
            "this node has no usable data, so it cannot check credentials. Send the request to another node. "
            "This node's log explains the problem and lists the nodes that have data");
        return;
    }
    settings_apply(worker_of(req));
    if (!route_serves_superseded(req->route) && superseded_reject(req))
        return;
    if (user)
        auth_as(worker_of(req)->auth, req, user, need, api_guarded, NULL);
    else if (request_reads_configuration(req))
        configuration_guard(req);
    else
        auth_guard(worker_of(req)->auth, req, need, NULL, api_guarded, NULL);
}

void api_on_request(struct http_request *req)
{
    struct why why = { "" };
    const char *allow = NULL;
    const struct http_router *other;
    metrics_began(req);
    auth_hide_keys(req);
    enum err e = dialect_enter(req, &other, &why);
    if (!other && console_serve(req))
        return;
    if (!other)
        http_set_header(req, "Access-Control-Allow-Origin", "*");
    if (!other && http_header(req, "origin"))
        http_set_header(req, "Access-Control-Expose-Headers",
                        "ETag, Pantera-Incomplete, Pantera-Source, Pantera-Warning");
    if (!other && req->method == HTTP_M_OPTIONS) {
        cors_preflight(req);
        return;
    }
    if (!e)
        e = http_route(other ? other : router, req, &allow, &why);
    if (other) /* for the access log: packyard's paths contain keys */
        req->target = e ? "/" : ((const struct api_route *)req->route)->pattern;
    if (e == ERR_METHOD)
        http_set_header(req, "Allow", allow);
    if (e == ERR_METHOD && req->method == HTTP_M_OPTIONS) { /* of a dialect, whose pages need no other site */
        http_reply(req, 204, NULL, "", 0);
        return;
    }
    if (e == ERR_NOT_FOUND && !*why.text)
        fail(&why, e, "no such endpoint");
    if (!e && !other && lacks_name(req))
        e = fail(&why, ERR_BAD_REQUEST, "the path contains an empty segment; a name is probably missing");
    if (!e)
        e = query_check(&req->arena, req->query, &why);
    if (!e)
        e = session_cookies_check(req, &why);
    if (e) {
        req->route = NULL;
        reply_fail(req, e, &why);
        return;
    }
    const struct api_route *route = req->route;
    if (route->handler == health_get || route->handler == cluster_view_get)
        entered(req);
    else
        gate_enter(req, true, entered);
}

void api_on_refused(struct http_request *req, enum err e, const char *text)
{
    struct why why = { "" };
    const struct http_router *other;
    shared_port_divert(req);
    metrics_began(req);
    auth_hide_keys(req);
    enum err limited = dialect_enter(req, &other, &why);
    if (!other)
        http_set_header(req, "Access-Control-Allow-Origin", "*");
    if (limited)
        e = limited;
    else if (text)
        fail(&why, e, "%s", text);
    reply_fail(req, e, &why);
}

void api_on_finished(struct http_request *req)
{
    metrics_finished(req);
    caller_count(req);
    if (settings_access_log())
        access_log_write(req);
}
