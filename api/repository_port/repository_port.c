/* SPDX-License-Identifier: Apache-2.0 */
/* The repository port. Paths that begin with a dot are Pantera's own, such as /.ready. All others
 * name a repository, as /repo/…, /api/repo/… or /api/type/repo/…, each also after a global prefix;
 * the repository's format handles the rest. Components have paths of their own. Credentials are
 * checked before any lookup, so that strangers cannot find out names. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "api/dialects/stand_in/stand_in.h"
#include "api/internal.h"
#include "api/operate/superseded.h"
#include "api/repository_port/explain_question.h"
#include "api/settings.h"
#include "pantera/auth/component.h"
#include "pantera/base/text.h"
#include "pantera/cluster/upgrade_backup.h"
#include "pantera/format.h"
#include "pantera/meta/setting.h"
#include "pantera/registry.h"
#include "pantera/registry/owner.h"
#include "pantera/registry/document.h"

static bool is_prefix(struct http_request *req, const char *segment, size_t length)
{
    const json_t *item, *list = setting_now(worker_of(req)->reader, "prefixes");
    size_t i;
    json_array_foreach ((json_t *)list, i, item)
        if (json_is_string(item) && json_string_length(item) == length &&
            memcmp(json_string_value(item), segment, length) == 0)
            return true;
    return false;
}

/* "a/b/c": returns "a", *ret_rest is "b/c". */
static const char *segment_of(struct http_request *req, const char *path, const char **ret_rest)
{
    size_t n = strcspn(path, "/");
    *ret_rest = path[n] ? path + n + 1 : path + n;
    return arena_strndup(&req->arena, path, n);
}

/* NULL also for a repository on which the caller has no right. So such a repository looks exactly
 * like one that does not exist, also in the way the path is read. */
static const struct repo *repo_seen(struct http_request *req, const struct principal *p, const char *name)
{
    return may_see(p, name) ? registry_repo(worker_of(req)->registry, name) : NULL;
}

static const struct repo *repo_find(struct http_request *req, const struct principal *p, const char *path,
                                    const char **ret_name, const char **ret_path)
{
    const char *rest, *deeper, *first = segment_of(req, path, &rest);
    if (strcmp(first, "api") == 0 && *rest) {
        first = segment_of(req, rest, &rest);
        /* `first` is a type's name only if a repository follows; otherwise it is the repository's
         * name. */
        if (format_by_alias(first) && *rest) {
            const char *second = segment_of(req, rest, &deeper);
            const struct repo *repo = repo_seen(req, p, second);
            if (repo) {
                *ret_name = second;
                *ret_path = deeper;
                return repo;
            }
        }
    }
    *ret_name = first;
    *ret_path = rest;
    return repo_seen(req, p, first);
}

/* A prefix may be spelled like a format's root. It then leads only to the repositories of other formats, or
 * to the root itself. */
static bool prefix_yields(struct http_request *req, const char *path, size_t length)
{
    const struct format *owner = format_by_root(path, length);
    const char *rest;

    if (!owner)
        return false;
    const char *name = segment_of(req, path + length + (path[length] == '/'), &rest);
    const struct repo *repo = req->principal ? repo_seen(req, req->principal, name) : NULL;
    if (repo)
        return strcmp(repo->format, owner->name) == 0;
    return strcmp(name, "api") != 0 && strcmp(name, owner->root) != 0;
}

/* Some formats own a first path segment, such as "/v2". Returns the format that owns the path's
 * first segment after any global prefix, or NULL. *ret_base: "/v2" with the prefix; *ret_rest: the
 * rest of the path. */
static const struct format *root_of(struct http_request *req, const char *path, const char **ret_base,
                                    const char **ret_rest)
{
    size_t skip = *path == '/', first = strcspn(path + skip, "/"), n;
    if (is_prefix(req, path + skip, first) && !prefix_yields(req, path + skip, first))
        skip += first + (path[skip + first] == '/');
    n = strcspn(path + skip, "/");
    const struct format *f = n ? format_by_root(path + skip, n) : NULL;
    if (f) {
        *ret_base = arena_strndup(&req->arena, path, skip + n);
        *ret_rest = path + skip + n + (path[skip + n] == '/');
    }
    return f;
}

/* Errors before a repository is found. Its format's form would tell strangers that it exists. */
void api_repository_error(struct http_request *req, struct reply_error *e)
{
    const char *base, *rest;
    const struct format *format = root_of(req, req->target, &base, &rest);
    (format ? format->error : reply_error_text)(req, e);
}

const char *without_global_prefix(struct http_request *req, const char *whole)
{
    size_t first = strcspn(whole, "/");
    if (is_prefix(req, whole, first))
        whole += whole[first] ? first + 1 : first;
    return whole;
}

/* Removes the global prefix, and what a dialect puts before a repository's name. */
static const char *unprefixed(struct http_request *req, const char *whole)
{
    const char *rest = stand_in_address(req, whole);
    return rest ? rest : without_global_prefix(req, whole);
}

/* The part of the request target before `path`. `path` may have been decoded, so this counts
 * slashes from the end instead of bytes. */
static const char *base_of(struct http_request *req, const char *path)
{
    const char *end = req->target + strlen(req->target);
    unsigned slashes = *path || end[-1] == '/';
    for (const char *c = path; *c; c++)
        slashes += *c == '/';
    while (end > req->target && slashes) {
        end--;
        slashes -= *end == '/' || strncasecmp(end, "%2f", 3) == 0;
    }
    return arena_strndup(&req->arena, req->target, (size_t)(end - req->target));
}

/* Handles the sign-in request of a format, such as `npm login`, which has no credentials yet. So
 * the response must not depend on which repositories exist: this only looks at the form of the
 * path, "repository/ROUTE", "api/repository/ROUTE" or "api/type/repository/ROUTE". Routes at the root begin
 * with a sign, as in "/-/", so requests for packages do not pay for them. */
static bool signs_in(struct http_request *req, const char *whole)
{
    if (!isalnum((unsigned char)*whole) && format_public_route(req, "", whole - 1))
        return true;
    if (!(req->method & (HTTP_M_PUT | HTTP_M_POST)))
        return false;
    const char *path = unprefixed(req, whole);
    for (unsigned segments = strncmp(path, "api/", 4) == 0 ? 3 : 1; segments; segments--) {
        if (!(path = strchr(path, '/')))
            return false;
        path++;
        if (format_public_route(req, base_of(req, path), path))
            return true;
    }
    return false;
}

/* Refuses encoded slashes in the first `length` bytes of the request's path. */
static bool slash_refused(struct http_request *req, size_t length)
{
    if (!path_has_encoded_slash(req->target, strnlen(req->target, length)))
        return false;
    struct why why = { PATH_ENCODED_SLASH };
    (strncmp(req->target, "/.import/", 9) == 0 ? import_refuse : reply_fail)(req, ERR_BAD_REQUEST, &why);
    return true;
}

/* See auth_takes_cb. `arg`: the path without its leading slash. */
static bool takes_key(struct http_request *req, const struct principal *p, enum key_form form, void *arg)
{
    const char *name, *path, *base, *whole = arg;
    const struct repo *repo = NULL;
    const struct format *format = root_of(req, whole - 1, &base, &path);
    if (!format) {
        repo = repo_find(req, p, unprefixed(req, whole), &name, &path);
        format = repo ? format_find(repo->format) : NULL;
    }
    if (form == KEY_SIGNED)
        return repo && repo->id == p->only->repo_id && (p->only->methods & req->method) &&
               strcmp(path, p->only->path) == 0;
    return format && (format->keys & form);
}

/* Answers 404 instead of 401 for format.absent_path, whatever the repository is. False: nothing was sent. */
static bool absent_answered(struct http_request *req, enum err e)
{
    if (e != ERR_UNAUTHORIZED || http_header(req, "authorization") || !format_path_is_absent(req->target))
        return false;
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", req->target);
    return true;
}

/* `whole`: the path without its leading slash and the common prefix. */
static void to_repository(struct http_request *req, const char *whole)
{
    const char *name, *path;
    const struct repo *repo = repo_find(req, req->principal, whole, &name, &path);
    if (!repo) {
        struct why why;
        enum err e = refusal_repo(req->principal, name, false, REPO_READ, &why);
        if (absent_answered(req, e))
            return;
        format_refused(req, e);
        reply_refuse(req, e, &why);
        return;
    }
    const struct format *format = format_find(repo->format);
    req->base = base_of(req, path);
    if (!format) {
        reply_fail_text(req, ERR_NOT_IMPLEMENTED, "the format '%.60s' is not supported by this node",
                        repo->format);
        return;
    }
    req->error_form = format->error;
    registry_count(req, repo);
    req->dates_can_go_back = repository_kind(repo) != REPO_LOCAL;
    /* Never up to the slash behind the repository's name: a proxy in front of this server must see the
     * same repository. */
    if (!slash_refused(req, format->encoded_slashes ? strlen(req->base) + strlen("%2F") : PTRDIFF_MAX))
        stand_in_serve(req, repo, path);
}

/* Predicts whether the caller's permissions suffice, without doing the work of the request. In doubt, as with
 * permissions for only some names, they do not. */
static bool is_surely_allowed(struct http_request *req, const char *whole)
{
    const char *base, *path;
    const struct format *format = root_of(req, whole - 1, &base, &path);
    bool reads = req->method & (HTTP_M_GET | HTTP_M_HEAD), is_allowed;
    struct request_place place;

    if (format &&
        format_route_check(req, format, arena_printf(&req->arena, "/%s/%s", format->root, path), &is_allowed))
        return is_allowed;
    if (api_repository_locate(req, &place, NULL) != OK)
        return false;
    format = format_find(place.repo->format);
    if (format && format_route_check(req, format, place.path, &is_allowed))
        return is_allowed;
    if (place.image && reads)
        return may_image(req->principal, place.repo->name, place.image, IMAGE_PULL);
    /* A POST can be a query, such as an audit. Of the clients that upload with it, only those for images wait
     * for a challenge. */
    reads |= req->method == HTTP_M_POST && !place.image;
    enum repo_action change = req->method == HTTP_M_DELETE ? REPO_DELETE : REPO_WRITE;
    return may_repo(req->principal, place.repo->name, reads ? REPO_READ : change);
}

/* Many clients send their credentials only after a challenge. They must still get it when anonymous clients
 * at the same address have used up the limit. */
static enum err rate_limit_check(struct http_request *req, const char *whole, struct why *why)
{
    enum err e = rate_limit_charge(req, why);
    bool may_sign_in = e != OK && principal_of(req)->anonymous && !http_header(req, "authorization");

    return may_sign_in && !is_surely_allowed(req, whole) ? ERR_UNAUTHORIZED : e;
}

/* Some package clients show this header to their users. */
static void suspension_announce(struct http_request *req)
{
    const char *notice = suspension_notice(req);

    if (notice)
        http_set_header(req, "Warning", arena_printf(&req->arena, "299 - \"%s\"", notice));
}

/* See auth_guard_cb. `arg`: the path without its leading slash. */
static void guarded(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const char *path, *base, *whole = arg;
    struct why limited;
    if (e == OK) {
        e = rate_limit_check(req, whole, &limited);
        why = &limited;
    }
    if (absent_answered(req, e))
        return;
    if (e) {
        format_refused(req, e);
        reply_fail(req, e, why);
        return;
    }
    if (must_change_first(req)) {
        reply_fail_text(req, ERR_FORBIDDEN, "you must change your password first");
        return;
    }
    req->is_public = principal_of(req)->anonymous;
    suspension_announce(req);
    const struct format *format = root_of(req, whole - 1, &base, &path);
    if (format) {
        req->error_form = format->error;
        if (!slash_refused(req, PTRDIFF_MAX))
            format_serve_root(req, format, base, path);
    } else if (principal_of(req)->scope && !scope_names_repositories(principal_of(req))) {
        reply_fail_text(req, ERR_UNAUTHORIZED, "this token is only valid for images");
    } else if (strncmp(whole, ".import/", 8) == 0) {
        if (!slash_refused(req, PTRDIFF_MAX))
            import_handle(req, whole + 8);
    } else if (*(whole = unprefixed(req, whole))) {
        to_repository(req, whole);
    } else {
        http_reply(req, 204, NULL, "", 0);
    }
}

/* --- paths of components (pantera/auth/component.h) --- */

/* Without a body, because the clients of subscribers do not show one. */
static void component_error(struct http_request *req, struct reply_error *e)
{
    e->challenged = e->status == 401;
    if (e->challenged)
        http_set_header(req, "WWW-Authenticate", "Basic realm=\"pantera\"");
}

static void component_guarded(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const struct component_path *path = arg;
    if (!e && !path->path)
        e = ERR_NOT_FOUND; /* others serve its files */
    if (!e)
        req->error_form = NULL;
    guarded(req, e, why, e ? NULL : (void *)(uintptr_t)(path->path + 1));
}

static void to_component(struct http_request *req, const struct component_path *path)
{
    if (strncmp(req->target, "/v2/", 4) != 0) /* docker's errors stay as they are */
        req->error_form = component_error;
    if (req->method & (HTTP_M_GET | HTTP_M_HEAD)) {
        component_guard(worker_of(req)->auth, req, path, component_guarded);
    } else {
        http_set_header(req, "Allow", "GET, HEAD");
        reply_fail(req, ERR_METHOD, NULL);
    }
}

static void reply_text(struct http_request *req, int status, const char *text)
{
    http_reply(req, status, "application/json", text, strlen(text));
}

/* False until the first administrator exists, because until then even correct credentials are refused. */
static bool founded(struct worker *w)
{
    static _Atomic bool known;
    if (!known)
        known = auth_bootstrapped(w->reader);
    return known;
}

/* Returns the body of the response if this node is not ready, or NULL. */
static const char *unready_status(struct worker *w)
{
    if (cluster_is_leaving(w->cluster))
        return "{\"status\":\"leaving\"}";
    enum storage_access access = cluster_storage_access(w->cluster);
    if (access == STORAGE_LOST)
        return "{\"status\":\"storage lost\"}";
    if (!cluster_current(w->cluster))
        return "{\"status\":\"not current\"}";
    if (!founded(w))
        return "{\"status\":\"first start\"}";
    enum standing standing = owner_standing(w);
    if (standing == STANDING_SUPERSEDED)
        return "{\"status\":\"superseded\"}";
    if (standing == STANDING_UNKNOWN || access != STORAGE_USABLE)
        return "{\"status\":\"checking storage\"}";
    if (upgrade_delays_readiness(w->cluster))
        return "{\"status\":\"upgrading\"}";
    return NULL;
}

static void get_ready(struct http_request *req)
{
    const char *status = unready_status(worker_of(req));
    if (!status) {
        reply_text(req, 200, "{\"status\":\"ready\"}");
        return;
    }
    http_set_header(req, "Retry-After", "1");
    reply_text(req, 503, status);
}

/* A client would take any success for that of its upload. */
static void root_reply(struct http_request *req)
{
    if (req->method & (HTTP_M_PUT | HTTP_M_POST | HTTP_M_PATCH | HTTP_M_DELETE)) {
        http_set_header(req, "Allow", "GET, HEAD, OPTIONS");
        reply_fail_text(req, ERR_METHOD,
                        "this is the server's root; add the name of a repository to the URL");
    } else if (!console_redirect(req)) {
        http_reply(req, 204, NULL, "", 0);
    }
}

/* Handles the public paths. They do no I/O, except for /.ready during the first start. */
static bool special(struct http_request *req)
{
    const char *t = req->target;
    bool get = req->method & (HTTP_M_GET | HTTP_M_HEAD);
    if (strcmp(t, "/.health") == 0) {
        reply_text(req, 200, "{\"status\":\"ok\"}");
    } else if (strcmp(t, "/") == 0 || strcmp(t, "*") == 0 || !*t) {
        root_reply(req);
    } else if (strcmp(t, "/.ready") != 0 && strcmp(t, "/.version") != 0) {
        return false;
    } else if (!get) {
        http_set_header(req, "Allow", "GET, HEAD");
        reply_fail(req, ERR_METHOD, NULL);
    } else if (t[1 + 1] == 'r') {
        get_ready(req);
    } else {
        reply_text(req, 200, "[{\"version\":\"" PANTERA_VERSION "\"}]");
    }
    return true;
}

static void entered(struct http_request *req)
{
    struct why why = { "" };
    struct component_path *component = arena_alloc(&req->arena, sizeof *component);
    char *path;
    settings_apply(worker_of(req));
    if (shared_port_serve_console(req) || superseded_reject(req) || stand_in_enter(req))
        return;
    /* Which repositories accept encoded slashes is only looked up after signing in. */
    enum err e = path_decode(&req->arena, req->target, strlen(req->target), &path, &why);
    if (e)
        (strncmp(req->target, "/.import/", 9) == 0 ? import_refuse : reply_fail)(req, e, &why);
    else if (component_path_parse(worker_of(req)->reader, &req->arena, path, component))
        to_component(req, component);
    else if (!signs_in(req, path + 1))
        auth_guard(worker_of(req)->auth, req, PERM_SCOPED, takes_key, guarded, path + 1);
}

void api_repository_rehearse(struct http_request *req)
{
    struct why why = { "" };
    char *path;
    enum err e = path_decode(&req->arena, req->target, strlen(req->target), &path, &why);
    if (!e && path[1] == '.')
        e = fail(&why, ERR_NOT_FOUND, "'%.200s' is not a repository path", path);
    if (e)
        reply_fail(req, e, &why);
    else
        guarded(req, OK, NULL, path + 1);
}

enum err api_repository_locate(struct http_request *req, struct request_place *ret, struct why *why)
{
    const char *base, *rest, *name;
    char *path;
    enum err e = path_decode(&req->arena, req->target, strlen(req->target), &path, why);

    if (e != OK)
        return e;
    bool has_root = root_of(req, path, &base, &rest) != NULL;
    ret->repo = repo_find(req, req->principal, has_root ? rest : unprefixed(req, path + 1), &name, &rest);
    const char *end = strstr(rest, "/manifests/");
    if (!end)
        end = strstr(rest, "/blobs/");
    ret->path = rest;
    ret->image = has_root && end ? arena_strndup(&req->arena, rest, (size_t)(end - rest)) : NULL;
    return ret->repo ? OK : refusal_repo(req->principal, name, false, REPO_READ, why);
}

void api_on_repository_request(struct http_request *req)
{
    metrics_began(req);
    auth_hide_keys(req);
    format_hide_secrets(req);
    if (!special(req))
        gate_enter(req, req->method == HTTP_M_DELETE, entered);
}
