/* SPDX-License-Identifier: Apache-2.0 */
/* The entry point of the Artifactory-compatible API: its path prefixes, its route table and its form of
 * errors. Also answers the routes for status and repositories. */
#include "api/dialects/artifactory/artifactory.h"

#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "api/artifacts/artifacts.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/registry/document.h"

/* --- status and repositories --- */

void artifactory_ping(struct http_request *req)
{
    if (request_current(req))
        http_reply(req, 200, "text/plain", "OK", strlen("OK"));
    else
        reply_fail(req, ERR_NOT_CURRENT, NULL);
}

/* From 7.82.2 on, jf would upload large files in parts, which is an API that we do not have. */
void artifactory_version(struct http_request *req)
{
    reply_done(req, 200, json_pack("{s:s, s:s, s:[]}", "version", "7.77.0", "revision", "pantera", "addons"));
}

static const char *package_type(const struct repo *repo)
{
    const char *name = format_clients(repo->format)->artifactory;

    return name ? name : "Generic";
}

static const char *const classes[] = {
    [REPO_LOCAL] = "LOCAL", [REPO_PROXY] = "REMOTE", [REPO_GROUP] = "VIRTUAL"
};

/* NULL: the request's ?type= or ?packageType= leaves the repository out. */
static json_t *repository_json(struct http_request *req, const struct repo *repo)
{
    struct arena *a = &req->arena;
    const char *class = classes[repository_kind(repo)], *remote = stand_in_remote(req, repo);
    const char *only_class = query_get(a, req->query, "type"),
               *only_type = query_get(a, req->query, "packageType");

    if ((only_class && strcasecmp(only_class, class) != 0) ||
        (only_type && strcasecmp(only_type, package_type(repo)) != 0))
        return NULL;
    return json_pack("{s:s, s:s, s:s, s:s}", "key", repo->name, "type", class, "packageType",
                     package_type(repo), "url",
                     remote ? remote
                            : arena_printf(a, "%s/artifactory/%s", stand_in_url(req),
                                           percent_encode(a, repo->name, false)));
}

void artifactory_repositories_list(struct http_request *req)
{
    reply_json(req, 200, stand_in_repositories(req, repository_json));
}

void artifactory_repositories_get(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);

    if (repo)
        reply_json(req, 200,
                   json_pack("{s:s, s:s, s:s, s:s*}", "key", repo->name, "rclass",
                             text_lower(&req->arena, classes[repository_kind(repo)]), "packageType",
                             text_lower(&req->arena, package_type(repo)), "url", stand_in_remote(req, repo)));
}

/* --- the dialect --- */

static const struct api_route routes[] = {
#define ROUTE(method, pattern, permission, handler, limit, summary)                                          \
    { HTTP_M_##method, pattern, PERM_##permission, handler, limit, summary, #handler },
#include "api/dialects/artifactory/routes.def"
#undef ROUTE
};

void artifactory_error(struct http_request *req, struct reply_error *e)
{
    if (e->err == ERR_DIGEST_MISMATCH)
        e->status = 409;
    reply_error_body(
        req, e,
        json_pack("{s:[{s:i, s:o}]}", "errors", "status", e->status, "message", reply_error_message(e)));
}

static const char *const roots[] = { "artifactory/", NULL };

/* "artifactory/KEY/..." or "artifactory/api/FORMAT/KEY/...". */
static const char *artifactory_address(const char *path)
{
    const char *own = after_start(path, roots[0]), *api = after_start(own, "api/"), *rest = NULL;

    if (!api)
        return own;
    for (size_t i = 0; format_at(i); i++)
        for (size_t n = 0; n < 2 && !rest && format_at(i)->clients->apis[n]; n++)
            rest = after_start(api, format_at(i)->clients->apis[n]);
    if (rest && (strcmp(rest + strcspn(rest, "/"), "/v2/promote") == 0 || strcmp(rest, "auth") == 0))
        return NULL;
    return rest;
}

const char *artifactory_matrix(const struct http_request *req)
{
    return req->params[0];
}

/* The end of the target from a semicolon on, with the double slashes that an address in a value has. */
static const char *as_sent(const struct http_request *req, const char *end)
{
    if (req->method != HTTP_M_PUT) /* only uploads read the values */
        return end;
    const char *sent = req->untidy_target + strlen(req->untidy_target);

    for (; (end = strchr(end, ';')); end++)
        sent = memrchr(req->untidy_target, ';', (size_t)(sent - req->untidy_target));
    return sent;
}

/* Matrix parameters follow the repository's name, the whole path, or both. They are cut off before the path
 * is decoded, so "%3B" stays a part of a name. `address` is the end of req->target. */
static void matrix_cut(struct http_request *req, const char *address)
{
    const char *first = address + strcspn(address, ";/"), *path = address + strcspn(address, "/");
    const char *last = path + strcspn(path, ";");

    if (first == path && !*last)
        return;
    req->params[0] = arena_printf(&req->arena, "%.*s%s", (int)(path - first), first, as_sent(req, last));
    req->target = arena_printf(&req->arena, "%.*s%.*s", (int)(first - req->target), req->target,
                               (int)(last - path), path);
}

/* Older scripts send their key in a header of Artifactory's own. */
static void key_translate(struct http_request *req)
{
    const char *key = http_header(req, "x-jfrog-art-api");

    if (!key || http_header(req, "authorization"))
        return;
    struct http_header *headers = arena_alloc(&req->arena, (req->header_count + 1) * sizeof *headers);
    memcpy(headers, req->headers, req->header_count * sizeof *headers);
    headers[req->header_count++] =
        (struct http_header){ "authorization", arena_printf(&req->arena, "Bearer %s", key) };
    req->headers = headers;
}

static void artifactory_prepare(struct http_request *req, const char *address)
{
    key_translate(req);
    if (address)
        matrix_cut(req, address);
}

const struct stand_in stand_in_artifactory = {
    .name = "artifactory",
    .enabled = offsetof(struct config, artifactory),
    .roots = roots,
    .address = artifactory_address,
    .prepare = artifactory_prepare,
    .serve = artifactory_serve,
    .routes = routes,
    .route_count = sizeof routes / sizeof *routes,
    .error = artifactory_error,
};
