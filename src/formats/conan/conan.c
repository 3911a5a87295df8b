/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/conan.c: C and C++ packages for Conan 2. There is no written protocol: the client's
 * source (conan/internal/rest) defines it. A client uploads the files of a revision one by one,
 * conanmanifest.txt last, so a revision exists when that file is there.
 * Not here: proxies, groups, cooldown. src/packages does them for every format. */
#include "src/formats/conan/conan.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

static void missing(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- signing in: Basic credentials become a token, which the client sends from then on --- */

static void on_issued(struct http_request *req, enum err e, const struct why *why, struct token_order *orders,
                      void *arg)
{
    (void)arg;
    if (e)
        reply_fail(req, e, why);
    else
        http_reply(req, 200, "text/plain", orders->token, strlen(orders->token));
}

static void authenticate(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct token_order order = { .type = TOKEN_ACCESS, .lifetime_ms = 24 * 3600 * 1000LL };

    (void)repo, (void)values;
    auth_issue(worker_of(req)->auth, req, req->principal, &order, 1, on_issued, NULL);
}

static void credentials_check(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_reply(req, 200, "text/plain", req->user, strlen(req->user));
}

/* --- reading --- */

static void file_get(struct http_request *req, const struct repo *repo, const struct conan_path *p,
                     const char *path)
{
    struct arena *a = &req->arena;
    struct conan_path recipe = { .package = p->recipe, .recipe = p->recipe };
    struct document index = conan_revisions_document(a, &recipe, false);
    struct file_want want = { .path = arena_printf(a, "%s/%s", conan_folder(a, p), p->file),
                              .package = p->recipe,
                              .version = p->package_id ? p->recipe_revision : p->revision,
                              .url_path = percent_encode(a, path, true),
                              .digest_kinds = DIGEST_SHA1,
                              .index = &index,
                              .index_optional = true,
                              .locate = conan_date_locate };

    registry_file(req, repo, &want, reply_fail);
}

static void conans_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    struct conan_path p;
    struct document d;

    if (!conan_path_parse(a, path + strlen(CONANS), &p) || p.what == CONAN_REVISION) {
        missing(req, path);
        return;
    }
    switch (p.what) {
    case CONAN_FILE: file_get(req, repo, &p, path); return;
    case CONAN_FILES: d = conan_files_document(a, &p, path); break;
    case CONAN_PACKAGES: d = conan_packages_document(a, &p, path); break;
    default: d = conan_revisions_document(a, &p, p.what == CONAN_LATEST);
    }
    registry_document(req, repo, &d, reply_fail);
}

/* --- uploads --- */

static void conan_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct conan_path p;

    if (strncmp(path, CONANS, strlen(CONANS)) != 0 ||
        !conan_path_parse(&req->arena, path + strlen(CONANS), &p) || p.what != CONAN_FILE)
        missing(req, path);
    else
        conan_upload(req, repo, path, &p);
}

/* --- deletions --- */

static void on_deleted(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        http_reply(req, 200, NULL, NULL, 0);
}

static void conan_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    struct conan_path p;

    if (strncmp(path, CONANS, strlen(CONANS)) != 0)
        package_remove(req, repo, path, false, on_deleted);
    else if (!conan_path_parse(&req->arena, path + strlen(CONANS), &p) || p.what != CONAN_REVISION)
        missing(req, path);
    else
        package_remove(req, repo,
                       p.revision ? arena_printf(&req->arena, "%s/%s", p.package, p.revision) : p.package,
                       true, on_deleted);
}

/* --- the format --- */

static void conan_get(struct http_request *req, const struct repo *repo, const char *path)
{
    if (strcmp(path, "v1/ping") == 0 || strcmp(path, "v2/ping") == 0) {
        http_set_header(req, "X-Conan-Server-Capabilities", "revisions,complex_search");
        http_reply(req, 200, NULL, NULL, 0);
    } else if (strcmp(path, CONANS "search") == 0) {
        conan_search(req, repo);
    } else if (strncmp(path, CONANS, strlen(CONANS)) == 0) {
        conans_get(req, repo, path);
    } else {
        missing(req, path);
    }
}

static void conan_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, conan_get },
        { HTTP_M_PUT, REPO_WRITE, conan_put },
        { HTTP_M_DELETE, REPO_DELETE, conan_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static const struct account_route account_routes[] = {
#include "src/formats/conan/routes.def"
    { 0 },
};

/* Binaries and files are below their recipe, NAME/VERSION/USER/CHANNEL. */
static const char *recipe_of(struct arena *a, const char *path)
{
    size_t length = strcspn(path, "/");

    for (unsigned segments = 1; segments < 4 && path[length]; segments++)
        length += 1 + strcspn(path + length + 1, "/");
    return arena_strndup(a, path, length);
}

/* A pattern can have the client's "@", and can end early: "zlib" is every recipe of that name. */
static const char *recipe_pattern(struct arena *a, const char *pattern)
{
    pattern = text_replace(a, pattern, "@", "/");
    return slashes(pattern) < 3 && !text_has_suffix(pattern, "**") ? arena_printf(a, "%s/**", pattern)
                                                                   : pattern;
}

const struct format conan_format = {
    .name = "conan",
    .clients = &conan_clients,
    .rules.identify = identify_conan,
    .rules.variant = variant_conan,
    .rules.model = &conan_model,
    .rules.validate = validate_json_format,
    .rules.notation = &conan_notation,
    .rules.pattern_subject = PATTERNS_NAME_FOLDERS,
    .rules.pattern_key = recipe_pattern,
    .rules.pattern_name = recipe_of,
    .error = reply_error_text,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = conan_handle,
    .account_routes = account_routes,
    .copy = conan_copy,
};
