/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/file/file.c: generic files: PUT, GET, HEAD, DELETE of a path, signed URLs, and folder
 * listings.
 * The client chooses the path; it has no meaning for the server. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stage.h"
#include "pantera/reply.h"
#include "pantera/reply/warnings.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/listing.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"
#include "src/formats/file/site.h"
#include "src/formats/file/webdav.h"

enum { SIGNED_URL_SECONDS = 86400 };

static void on_put(struct http_request *req, enum err e, const struct why *why,
                   const struct registry_put_result *result)
{
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    http_set_header(req, "ETag", result->etag);
    reply_text(req, 201, "");
}

static void file_put(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *type = http_header(req, "content-type");
    size_t n = strlen(path);

    if (n == 0 || path[n - 1] == '/') {
        reply_fail_text(req, ERR_BAD_REQUEST, "a file path cannot be empty or end in '/'");
        return;
    }
    /* RFC 9110 §14.4: without this check, a part would replace the whole file. */
    if (http_header(req, "content-range")) {
        reply_fail_text(req, ERR_BAD_REQUEST, "invalid Content-Range header");
        return;
    }
    /* curl --data-binary sends this type for every file. */
    if (type && strcmp(type, "application/x-www-form-urlencoded") == 0)
        type = NULL;
    registry_put(req, repo, path, type, DIGEST_SHA256 | DIGEST_SHA1 | DIGEST_MD5, on_put);
}

/* Answers with a signed URL, which lets somebody without an account download or upload this file. */
static void file_sign(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *method = query_get(&req->arena, req->query, "signed-url"), *end;
    const char *seconds = query_get(&req->arena, req->query, "seconds");
    bool put = method && strcmp(method, "PUT") == 0;
    long lifetime = seconds ? strtol(seconds, (char **)&end, 10) : 3600;
    struct why why;
    enum err e;

    if (!put && (!method || strcmp(method, "GET") != 0)) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "POST is only for creating signed URLs; add ?signed-url=GET or ?signed-url=PUT");
    } else if (lifetime < 1 || lifetime > SIGNED_URL_SECONDS || (seconds && *end)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'seconds' must be a number from 1 to %d", SIGNED_URL_SECONDS);
    } else if (put && (e = format_permit(req, repo, REPO_WRITE, &why))) {
        reply_fail(req, e, &why);
    } else if (reach_admits(req, path, NULL, reply_fail)) {
        const char *url =
            registry_signed_url(req, repo, put ? HTTP_M_PUT : HTTP_M_GET | HTTP_M_HEAD, path, lifetime);
        http_set_header(req, "Cache-Control", "no-store");
        url = arena_printf(&req->arena, "%s\n", url);
        http_reply(req, 200, "text/plain; charset=utf-8", url, strlen(url));
    }
}

/* Serves the index.html of a folder, if the repository does that. Programs that ask for JSON, and requests
 * for a page of the listing, still get the listing. False: nothing was sent. */
static bool index_served(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct registry_as page = { .content_type = "text/html; charset=utf-8" };
    const char *accept = http_header(req, "accept"), *index;
    bool has_slash = req->target[strlen(req->target) - 1] == '/';
    struct registry_stat stat;

    if (!repo->settings->index_html || (accept && strstr(accept, "application/json")) ||
        query_get(&req->arena, req->query, "limit"))
        return false;
    index = arena_printf(&req->arena, "%s%sindex.html", path, has_slash || !*path ? "" : "/");
    if (!reach_has(req->reach, index, NULL) ||
        registry_stat(worker_of(req)->registry, &req->arena, repo, index, &stat))
        return false;
    http_set_header(req, "Vary", "Accept");
    if (has_slash)
        return registry_get_as(req, repo, index, &page, reply_fail);
    http_redirect_to_folder(req); /* Relative links in the page need the slash. */
    return true;
}

/* Answers the requests with which build tools check that a server is a cache. A stored file comes first, but
 * could be evicted. False: nothing was sent. */
static bool cache_probe_answered(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct {
        const char *path, *type, *body;
    } probes[] = {
        { "nix-cache-info", "text/x-nix-cache-info", "WantMassQuery: 1\n" },
        { "v8/artifacts/status", "application/json", "{\"status\":\"enabled\"}" }, /* Turborepo */
    };

    for (size_t i = 0; repo->settings->build_cache && i < sizeof probes / sizeof *probes; i++)
        if (strcmp(path, probes[i].path) == 0) {
            http_reply(req, 200, probes[i].type, probes[i].body, strlen(probes[i].body));
            return true;
        }
    return false;
}

static void file_get(struct http_request *req, const struct repo *repo, const char *path)
{
    if (repository_kind(repo) != REPO_LOCAL)
        site_get(req, repo, path);
    else if (!registry_get(req, repo, path, reply_fail) && !index_served(req, repo, path) &&
             !cache_probe_answered(req, repo, path) && !format_listing(req, repo, path))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

static void file_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    registry_delete(req, repo, path, reply_changed);
}

static void file_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, file_get },
        { HTTP_M_PUT, REPO_WRITE, file_put },
        { HTTP_M_POST, REPO_READ, file_sign },
        { HTTP_M_DELETE, REPO_DELETE, file_delete },
        { 0 },
    };

    if (!webdav_handle(req, repo, path))
        format_dispatch(req, repo, path, verbs, reply_fail);
}

static const char *const file_aliases[] = { "storage", NULL };

/* A file that changes becomes a page only if it was one, and a missing file only if its name allows that. */
static bool may_be_web_page(const struct response *r)
{
    const char *ending = strrchr(path_file_name(r->path), '.');

    if (r->copy_type)
        return strstr(r->copy_type, "html") != NULL;
    return !r->was_absent || !ending || isdigit((unsigned char)ending[1]) || text_has_suffix(ending, "html");
}

static enum err file_validate(const struct response *r, struct why *why)
{
    bool is_pom = text_has_suffix(r->path, ".pom"); /* in front of Ivy and sbt repositories */

    if (!is_pom && !is_archive_name(r->path)) {
        if (may_be_web_page(r))
            return OK;
        return r->copy_type ? validate_replacement(r, why) : validate_file(r, why);
    }
    enum err e = is_pom ? validate_xml(r, "project", why) : validate_file(r, why);
    if (e != ERR_UPSTREAM || r->copy_type || (response_has_markup(r) && !(is_pom && r->text_size == 0)))
        return e;
    if (response_is_text(r) && (r->was_absent || r->has_next_remote))
        return e;
    return ERR_UNAVAILABLE; /* A plain file can have any content, such as one part of a split archive. */
}

static const struct upstream_preset presets[] = {
    { "nodejs", "https://nodejs.org/dist", "Node.js downloads", .test_path = "index.json",
      .test_mark = "\"version\"" },
    { "gradle-distributions", "https://services.gradle.org/distributions", "Gradle downloads" },
    { "rustup", "https://static.rust-lang.org", "Rust toolchains",
      .test_path = "dist/channel-rust-stable.toml.sha256", .test_mark = "channel-rust-stable" },
    { 0 },
};

/* The response to a query is stored under a hash of the query. */
static const char *download_path(struct arena *a, const char *stored)
{
    return file_path_without_query(a, stored) == stored ? stored : NULL;
}

const struct format_clients file_clients = {
    .presets = presets,
    .purl = "generic",
    .purl_separator = "/",
    .pull = "curl --netrc-optional -fOL {file_url}\nwget {file_url}",
    .upstream = { .indexes = { { "", { "" } } }, .may_lack_indexes = true },
    .nexus = "raw",
    .artifactory = "Generic",
    .migrates_from = "raw generic ivy sbt",
    .generated = ".jfrog/*",
    .download_path = download_path,
};

const struct format file_format = {
    .name = "file",
    .clients = &file_clients,
    .rules.identify = identify_file,
    .rules.model = &file_model,
    .rules.validate = file_validate,
    .rules.is_its_files = true,
    .rules.cooldown_is_opt_in = true,
    .rules.pattern_subject = PATTERNS_NAME_PATHS,
    .aliases = file_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    /* A folder of files can be the static registry of any package client, so it takes tokens as they
     * all send them. */
    .keys = KEY_ALONE | KEY_TOKEN | KEY_IN_HEADER | KEY_IN_PATH,
    .error = reply_error_text,
    .handle = file_handle,
};
