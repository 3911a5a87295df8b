/* SPDX-License-Identifier: Apache-2.0 */
/* packyard's table, its errors ({"code", "message"}), and forward authentication. */
#include "api/dialects/packyard/packyard.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "pantera/limits.h"
#include "pantera/text.h"

static const struct api_route routes[] = {
#define ROUTE(method, pattern, permission, handler, limit, summary)                                          \
    { HTTP_M_##method, pattern, PERM_##permission, handler, limit, summary, #handler },
#include "api/dialects/packyard/routes.def"
#undef ROUTE
};

static void packyard_error(struct http_request *req, struct reply_error *e)
{
    const struct api_route *route = req->route;
    if (e->status == 401) {
        e->challenged = true;
        http_set_header(req, "WWW-Authenticate", "Basic realm=\"pantera\"");
    }
    if (!route || route->handler != packyard_auth) /* proxies pass its answers on to dnf, apt and docker */
        reply_error_body(req, e,
                         json_pack("{s:s, s:o}", "code",
                                   e->err == ERR_BAD_REQUEST ? "INVALID_REQUEST" : err_code(e->err),
                                   "message", reply_error_message(e)));
}

void packyard_refuse(struct http_request *req, int status, const char *code, json_t *more, const char *fmt,
                     ...)
{
    struct why why;
    va_list args;
    va_start(args, fmt);
    vsnprintf(why.text, sizeof why.text, fmt, args);
    va_end(args);
    json_t *message = json_string(why.text);
    json_t *body = json_pack("{s:s, s:o}", "code", code, "message", message ? message : json_string(code));
    if (more)
        json_object_update(body, more);
    json_decref(more);
    reply_json(req, status, body);
}

void packyard_health(struct http_request *req)
{
    reply_done(req, 200, NULL);
}

/* --- forward authentication: Traefik's ForwardAuth and nginx' auth_request ask here about each request to
 *     files that they serve themselves. Any 2xx means yes --- */

static void decided(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_empty(req, 200);
}

static const char *forwarded(const struct http_request *req, const char *traefik, const char *nginx)
{
    const char *value = http_header(req, traefik);
    return value ? value : http_header(req, nginx);
}

void packyard_auth(struct http_request *req)
{
    const char *uri = forwarded(req, "x-forwarded-uri", "x-original-uri");
    const char *method = forwarded(req, "x-forwarded-method", "x-original-method");
    struct component_path *component = arena_alloc(&req->arena, sizeof *component);
    char *path;
    /* Normalised, because the file server will do that too: "/rpm/core/../minion/" must not count as core. */
    if (!uri || path_normalise(&req->arena, uri, strcspn(uri, "?"), &path, NULL) ||
        !component_path_parse(worker_of(req)->reader, &req->arena, path, component)) {
        reply_fail(req, ERR_UNAUTHORIZED, NULL);
    } else if (method && strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
        http_set_header(req, "Allow", "GET, HEAD");
        reply_fail(req, ERR_METHOD, NULL);
    } else {
        component_guard(worker_of(req)->auth, req, component, decided);
    }
}

const struct dialect dialect_packyard = {
    .name = "packyard",
    .routes = routes,
    .count = sizeof routes / sizeof *routes,
    .error = packyard_error,
    .rate = { "packyard", 100000, 60, RATE_STANDARD }, /* reverse proxies ask /auth for all subscribers */
    .place = offsetof(struct config, packyard),
};
