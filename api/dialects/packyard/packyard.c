/* SPDX-License-Identifier: Apache-2.0 */
/* packyard's table, its errors ({"code", "message"}), and forward authentication. */
#include "api/dialects/packyard/packyard.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"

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
    struct why why = { "" };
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

/* A proxy sets the header of its own kind and passes the client's other headers on. This server can't know
 * which proxy asks, so it believes a value only if all of these headers agree. False: they differ. */
static bool forwarded(const struct http_request *req, const char *traefik, const char *nginx,
                      const char **ret)
{
    *ret = NULL;
    for (unsigned i = 0; i < req->header_count; i++) {
        const char *name = req->headers[i].name, *value = req->headers[i].value;
        if (strcmp(name, traefik) != 0 && strcmp(name, nginx) != 0)
            continue;
        if (*ret && strcmp(*ret, value) != 0)
            return false;
        *ret = value;
    }
    return true;
}

/* File servers disagree: nginx ends the path at '#', others take '\\' for '/' or "..;" for "..". */
static bool is_ambiguous(const char *uri, const char *path)
{
    return strchr(uri, '#') || strchr(path, '\\') || strstr(path, "/..;");
}

void packyard_auth(struct http_request *req)
{
    const char *uri, *method = NULL;
    bool agreed = forwarded(req, "x-forwarded-uri", "x-original-uri", &uri) &&
                  forwarded(req, "x-forwarded-method", "x-original-method", &method);
    struct component_path *component = arena_alloc(&req->arena, sizeof *component);
    char *path;
    /* Normalised, because the file server will do that too: "/rpm/core/../minion/" must not count as core. */
    if (!agreed || !uri || path_normalise(&req->arena, uri, strcspn(uri, "?"), &path, NULL) ||
        is_ambiguous(uri, path) ||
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
