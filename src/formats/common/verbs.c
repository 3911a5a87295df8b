/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the handler, and knows which methods proxies and groups support. */
#include "src/formats/common/verbs.h"

#include <string.h>

#include "pantera/auth.h"
#include "pantera/base/strbuf.h"
#include "pantera/packages/package.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/reply.h"
#include "pantera/worker.h"

const struct repo *format_target(struct http_request *req, const struct repo *repo, enum repo_action action)
{
    return action == REPO_READ ? repo : registry_upload_target(worker_of(req)->registry, repo);
}

enum err format_permit(struct http_request *req, const struct repo *repo, enum repo_action action,
                       struct why *why)
{
    const struct principal *caller = req->principal;
    const struct repo *target = format_target(req, repo, action);

    if (reach_enter(req, target, action))
        return target == repo ? OK : registry_group_writable(worker_of(req)->registry, repo, why);
    if (target == repo || caller->anonymous || may_see(caller, target->name))
        return refusal_repo(caller, target->name, true, action, why);
    /* refusal_repo would name the hidden member and call it missing. */
    if (caller->scope && (action & REPO_WRITE))
        return fail(
            why, ERR_FORBIDDEN,
            "this token does not allow 'write' in the group. To publish, run `pantera setup %s %.100s "
            "--publish`",
            repo->format, repo->name);
    return fail(why, ERR_FORBIDDEN,
                "no permission to change the group '%.100s': %s '%s' on the member repository that receives "
                "its uploads",
                repo->name, caller->scope ? "this token does not allow" : "your roles don't grant",
                action & REPO_WRITE ? "write" : "delete");
}

const char *format_upload_advice(const struct repo *repo)
{
    return repository_kind(repo) == REPO_GROUP ? ", or set the group's 'upload_to' key to one" : "";
}

/* Cached files of a proxy can be deleted, but nothing can be uploaded to a proxy. */
static bool offered(struct http_request *req, const struct repo *repo, enum repo_action action,
                    unsigned method)
{
    enum repo_kind kind = repository_kind(format_target(req, repo, action));

    return kind == REPO_LOCAL || action == REPO_READ ||
           (kind == REPO_PROXY && method == HTTP_M_DELETE && action == REPO_DELETE);
}

static const char *allowed(struct http_request *req, const struct repo *repo, const struct format_verb *verbs)
{
    static const unsigned methods[] = { HTTP_M_GET,  HTTP_M_HEAD,  HTTP_M_PUT,
                                        HTTP_M_POST, HTTP_M_PATCH, HTTP_M_DELETE };
    struct strbuf list = strbuf_in(&req->arena);

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        for (const struct format_verb *v = verbs; v->methods; v++)
            if (v->methods & methods[i] && offered(req, repo, v->action, methods[i]))
                strbuf_printf(&list, "%s, ", http_method_name(methods[i]));
    strbuf_puts(&list, "OPTIONS");
    return list.text;
}

static void refuse(struct http_request *req, const struct repo *repo, const struct format_verb *verbs,
                   bool known, registry_fail_cb *failed)
{
    const char *kind = repository_kind(repo) == REPO_PROXY ? "proxy" : "group";
    struct why why = { "" };

    http_set_header(req, "Allow", allowed(req, repo, verbs));
    if (known)
        fail(&why, ERR_METHOD, "'%.100s' is a %s; upload to a hosted repository%s", repo->name, kind,
             format_upload_advice(repo));
    failed(req, ERR_METHOD, &why);
}

void format_dispatch(struct http_request *req, const struct repo *repo, const char *path,
                     const struct format_verb *verbs, registry_fail_cb *failed)
{
    const struct format_verb *v = verbs;
    struct why why;
    enum err e;

    while (v->methods && !(v->methods & req->method))
        v++;
    if (!v->methods || !offered(req, repo, v->action, req->method)) {
        refuse(req, repo, verbs, v->methods != 0, failed);
    } else if ((e = format_permit(req, repo, v->action, &why))) {
        failed(req, e, &why);
    } else {
        v->handle(req, format_target(req, repo, v->action), path);
    }
}

/* --- routes --- */

bool format_path_fits(struct arena *a, const char *form, const char *path,
                      const char *values[FORMAT_PATH_VALUES])
{
    for (unsigned n = 0;;) {
        size_t segment = strcspn(path, "/"), length = strcspn(form, "/");
        if (strcmp(form, "...") == 0) {
            values[n] = path;
            return true;
        }
        const char *colon = memrchr(form, ':', length);
        size_t fixed = colon ? (size_t)(colon - form) : length;
        if (strncmp(form, path, fixed) != 0 || (colon ? segment == fixed : segment != fixed))
            return false;
        if (colon) {
            check(n + 1 < FORMAT_PATH_VALUES);
            values[n++] = arena_strndup(a, path + fixed, segment - fixed);
        }
        form += length;
        path += segment;
        if (*form != *path || !*form)
            return *form == *path;
        form++;
        path++;
    }
}

/* No route has the path, or only for other methods. A route that takes every path for uploads or deletions
 * says nothing about whether a file exists, so a download gets 404 there. */
static void refuse_route(struct http_request *req, const struct repo *repo, const char *path,
                         const struct format_route *routes)
{
    struct format_verb verbs[32];
    const char *values[FORMAT_PATH_VALUES];
    unsigned n = 0;
    bool known = false, download = req->method & (HTTP_M_GET | HTTP_M_HEAD);

    for (; routes->methods; routes++)
        if (n + 1 < sizeof verbs / sizeof *verbs && !(download && strcmp(routes->path, "...") == 0) &&
            format_path_fits(&req->arena, routes->path, path, values)) {
            verbs[n++] = (struct format_verb){ routes->methods, routes->action, NULL };
            known = known || routes->methods & req->method;
        }
    verbs[n] = (struct format_verb){ 0 };
    if (n)
        refuse(req, repo, verbs, known, reply_fail);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

void format_route(struct http_request *req, const struct repo *repo, const char *path,
                  const struct format_route *routes)
{
    const char **values = arena_alloc(&req->arena, FORMAT_PATH_VALUES * sizeof *values);
    const struct format_route *r = routes;
    struct why why;
    enum err e;

    while (r->methods && !(r->methods & req->method && offered(req, repo, r->action, req->method) &&
                           format_path_fits(&req->arena, r->path, path, values)))
        r++;
    if (!r->methods)
        refuse_route(req, repo, path, routes);
    else if ((e = format_permit(req, repo, r->action, &why)))
        reply_fail(req, e, &why);
    else
        r->handle(req, format_target(req, repo, r->action), values);
}

void format_delete_file(struct http_request *req, const struct repo *repo, const char *const *params)
{
    package_remove(req, repo, *params, false, reply_changed);
}
