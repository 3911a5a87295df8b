/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/npm.c: checks permissions and calls the file of this folder that handles a path.
 * The paths are those of npm's public registry API and a few more that its clients use. */
#include "src/formats/common/clients.h"
#include "pantera/registry/reach.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/semver.h"
#include "src/formats/npm/compose.h"
#include "src/formats/npm/npm.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/format.h"
#include "pantera/registry/document.h"
#include "pantera/reply.h"
#include "src/formats/common/verbs.h"

void npm_missing(struct http_request *req, enum err e, const struct why *why)
{
    const struct npm_path *path = req->context;

    /* An error with a cause is precise. Others name only the document's path, so name the package instead. */
    if (e == ERR_NOT_FOUND && !why_cause(why) && (path->what == NPM_PACKAGE || path->what == NPM_MANIFEST))
        reply_fail_text(req, e, "package '%.200s' not found", path->package);
    else
        reply_fail(req, e, why);
}

void npm_ok(struct http_request *req, int status, const char *package)
{
    const struct npm_path *path = req->context;

    reply_done(req, status, json_pack("{s:b, s:s}", "ok", 1, "id", package ? package : path->package));
}

static bool forbidden(struct http_request *req, const struct repo *repo, enum repo_action action)
{
    struct why why;
    enum err e = format_permit(req, repo, action, &why);

    if (e)
        reply_fail(req, e, &why);
    return e != OK;
}

bool npm_may(struct http_request *req, const struct repo *repo, enum repo_action action)
{
    const struct npm_path *path = req->context;

    return reach_has(reach_of(&req->arena, req->principal, repo->name, repo->type, action), NULL,
                     path->package);
}

static void not_allowed(struct http_request *req, const char *allow)
{
    http_set_header(req, "Allow", allow);
    reply_fail(req, ERR_METHOD, NULL);
}

/* Refuses changes of proxies, and of groups without a member for uploads. */
static bool refused(struct http_request *req, const struct repo *repo)
{
    enum repo_kind kind = repository_kind(format_target(req, repo, REPO_WRITE));

    if (kind == REPO_LOCAL || (req->method & (HTTP_M_GET | HTTP_M_HEAD)))
        return false;
    http_set_header(req, "Allow", "GET, HEAD");
    reply_fail_text(req, ERR_METHOD, "'%.100s' is a %s; publish to a hosted repository%s", repo->name,
                    kind == REPO_PROXY ? "proxy" : "group", format_upload_advice(repo));
    return true;
}

/* `npm deprecate` and `npm unpublish` read with ?write=true and send the edited document back. They need the
 * document of the member that they will change, with its revision, and not the merged one. */
static bool reads_to_edit(struct http_request *req, const struct repo *target)
{
    return query_get(&req->arena, req->query, "write") &&
           (npm_may(req, target, REPO_WRITE) || npm_may(req, target, REPO_DELETE));
}

static void handle_package(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    const struct repo *target = format_target(req, repo, REPO_WRITE);

    if (refused(req, repo))
        return;
    switch (req->method) {
    case HTTP_M_GET:
    case HTTP_M_HEAD:
        if (!forbidden(req, repo, REPO_READ))
            npm_read(req, reads_to_edit(req, target) ? target : repo, path);
        return;
    case HTTP_M_PUT:
    case HTTP_M_POST:
        if (path->what == NPM_TAGS && !forbidden(req, repo, REPO_WRITE))
            npm_tags(req, target, path);
        else if (path->what != NPM_TAGS && (path->what == NPM_MANIFEST || req->method == HTTP_M_POST))
            not_allowed(req, "GET, HEAD, PUT, DELETE");
        else if (path->what != NPM_TAGS && !forbidden(req, repo, REPO_WRITE))
            npm_publish(req, target, path);
        return;
    case HTTP_M_DELETE:
        if (path->what == NPM_TAGS && path->word && !forbidden(req, repo, REPO_WRITE))
            npm_tags(req, target, path);
        else if (path->what == NPM_MANIFEST || (path->what == NPM_TAGS && !path->word))
            not_allowed(req, "GET, HEAD, PUT");
        else if (path->what != NPM_TAGS && !forbidden(req, repo, REPO_DELETE))
            npm_unpublish(req, target, path);
        return;
    default: not_allowed(req, "GET, HEAD, PUT, DELETE");
    }
}

/* npm ignores the body of a 401. Any path can be the name of a package, so the target does not matter. */
static void npm_refused(struct http_request *req, enum err e)
{
    if (e == ERR_UNAUTHORIZED && req->record.token_problem)
        http_set_header(req, "npm-notice", req->record.token_problem);
}

static void npm_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *notice = suspension_notice(req);
    struct npm_path *p = arena_alloc(&req->arena, sizeof *p);

    if (notice)
        http_set_header(req, "npm-notice", notice);
    req->context = p;
    npm_path_read(&req->arena, path, p);
    p->whole = path;
    if (p->what == NPM_UPLOAD && req->method != HTTP_M_PUT)
        p->what = NPM_NOTHING;
    switch (p->what) {
    case NPM_PACKAGE:
    case NPM_MANIFEST:
    case NPM_REVISION:
    case NPM_TARBALL:
    case NPM_UPLOAD:
    case NPM_TAGS: handle_package(req, repo, p); return;
    case NPM_NOTHING:
        if (!forbidden(req, repo, REPO_READ))
            reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
        return;
    case NPM_STAGE:
        if (!forbidden(req, repo, REPO_READ))
            reply_fail_text(req, ERR_NOT_FOUND,
                            "staged publishing is not supported; publish to a staging repository, and then "
                            "run 'pantera package promote'");
        return;
    case NPM_ATTESTATIONS:
        if (req->method & ~(HTTP_M_GET | HTTP_M_HEAD))
            not_allowed(req, "GET, HEAD");
        else if (!forbidden(req, repo, REPO_READ))
            npm_read(req, repo, p);
        return;
    default: npm_service(req, repo, p);
    }
}

static const char *const npm_aliases[] = { "npm", NULL };

static const struct account_route account_routes[] = {
#include "src/formats/npm/routes.def"
    { 0 },
};

static const struct package_label labels[] = {
    { "*.tgz", "*/package.json", label_from_json, "name", "version" },
    { 0 },
};

const struct format npm_format = {
    .name = "npm",
    .clients = &npm_clients,
    .rules.identify = identify_npm,
    .rules.variant = variant_single,
    .rules.model = &npm_model,
    .rules.validate = npm_validate,
    .rules.labels = labels,
    .rules.tail_merge = npm_tail_merge,
    .rules.has_scopes = true,
    .rules.shares_readme = true,
    .rules.notation = &npm_notation,
    .rules.version_valid = semver_valid,
    .rules.version_key = semver_without_v,
    .rules.version_compare = semver_compare,
    .aliases = npm_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .error = reply_error_json,
    .encoded_slashes = true,
    .handle = npm_handle,
    .account_routes = account_routes,
    .pins_find = npm_pins_find,
    .importable = npm_importable,
    .import = npm_import,
    .import_digests = DIGEST_SHA1 | DIGEST_SHA512,
    .import_places = true,
    .hide_secrets = npm_hide_token,
    .refused = npm_refused,
};
