/* SPDX-License-Identifier: Apache-2.0 */
/* Serves a download site through a proxy or a group. Unlike a store of files, such a site also gives meaning
 * to queries ("?platform=darwin") and to folders, whose pages version managers read. */
#include "src/formats/file/site.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/query_path.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/registry/document.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/verdict.h"
#include "pantera/reply.h"
#include "pantera/worker.h"
#include "src/formats/common/listing.h"

/* The package of a generic file is its folder: a group does not ask upstream about a folder that a hosted
 * member has. */
static const char *package_of(struct arena *a, const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? arena_strndup(a, path, (size_t)(slash - path)) : path;
}

static bool urls_reach_upstream(struct http_request *req, const struct repo *repo, const char *package)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo **proxy = registry_members(r, &req->arena, repo, REPO_PROXY);

    while (*proxy &&
           !(registry_forwards_urls(*proxy) && registry_asks_upstream(r, &req->arena, *proxy, package, NULL)))
        proxy++;
    return *proxy && registry_asks_upstream(r, &req->arena, repo, package, NULL);
}

/* A hosted member can have the file although upstream is asked about its folder, by allow_upstream. */
static bool is_hosted(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry *r = worker_of(req)->registry;
    struct registry_stat stat;

    for (const struct repo **hosted = registry_members(r, &req->arena, repo, REPO_LOCAL); *hosted; hosted++)
        if (registry_stat(r, &req->arena, *hosted, path, &stat) == OK)
            return true;
    return false;
}

/* The path as the client has escaped it. NULL: a dialect has changed the path. */
static const char *spelling_of(struct http_request *req, const char *path)
{
    size_t skipped = req->base ? strlen(req->base) + 1 : 0, length = strlen(req->target);

    if (skipped == 0 || skipped > length)
        return NULL;
    const char *spelled = req->target + skipped;
    char *decoded = arena_alloc(&req->arena, length + 1);
    bool is_path = percent_decode(spelled, length - skipped, decoded, &length) && length == strlen(path) &&
                   memcmp(decoded, path, length) == 0;
    return is_path ? spelled : NULL;
}

/* Some servers compare the path before they decode it, so it keeps the client's spelling. But '+' and ';' are
 * always escaped: S3 reads the first as a space, and Tomcat ignores what follows the second, so they would
 * fetch another file than the one that blocks and the cache know. */
static const char *url_of(struct http_request *req, const char *path, const char *query)
{
    struct arena *a = &req->arena;
    const char *spelled = spelling_of(req, path);
    struct strbuf url = strbuf_in(a);

    for (const char *at = spelled ? spelled : percent_encode(a, path, true); *at; at++) {
        if (isalnum((unsigned char)*at) || strchr("-._~!$&'()*,=:@/%", *at))
            strbuf_add(&url, at, 1);
        else
            strbuf_printf(&url, "%%%02X", (unsigned char)*at);
    }
    strbuf_printf(&url, "%s%s", *query ? "?" : "", query);
    return url.text;
}

/* A browser's preference for web pages is not passed on. Many sites follow it without saying so in Vary, and
 * builds would then get that page from the cache. */
static const char *accept_of(const struct http_request *req)
{
    enum { ACCEPT_BYTES_MAX = 1024 };
    const char *accept = http_header(req, "accept");
    size_t length = accept ? strlen(accept) : 0;

    if (length == 0 || length > ACCEPT_BYTES_MAX || !utf8_valid(accept, length) ||
        strncasecmp(accept, "text/html", strlen("text/html")) == 0)
        return "*/*";
    return accept;
}

/* Programs that page through the listing or ask for JSON expect ours. So does the root of a group, where
 * upstream's page would hide the hosted files. Other queries, such as "?mode=json", are for upstream. */
static bool wants_own_listing(struct http_request *req, const struct repo *repo, const char *folder)
{
    const char *accept = http_header(req, "accept");

    return req->reach || (accept && strstr(accept, "application/json") && !*req->query) ||
           query_get(&req->arena, req->query, "limit") || query_get(&req->arena, req->query, "after") ||
           (!*folder && repository_kind(repo) == REPO_GROUP);
}

/* Many servers ignore a trailing slash, so "tool/" could fetch the blocked file "tool". */
static bool is_blocked_file(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { LONG_AGO_MS = 1 }; /* so that only a block can refuse it */
    struct registry *r = worker_of(req)->registry;
    struct cooldown_verdict verdict = { .allowed = true };
    const struct repo **proxy = registry_members(r, &req->arena, repo, REPO_PROXY);

    for (; *proxy && verdict.allowed; proxy++)
        cooldown_decide(r, &req->arena, *proxy, path, "", LONG_AGO_MS, &verdict);
    return !verdict.allowed;
}

struct folder_request {
    struct repo_ref repo;
    const char *folder;
};

/* Many sites and buckets have no listings. Then the client sees what is cached. */
static void listing_failed(struct http_request *req, enum err e, const struct why *why)
{
    const struct folder_request *asked = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &asked->repo);

    if (repo && (e == ERR_NOT_FOUND || e == ERR_UPSTREAM_REFUSED))
        format_folder_get(req, repo, asked->folder);
    else
        reply_fail(req, e, why);
}

static void folder_get(struct http_request *req, const struct repo *repo, const char *folder)
{
    struct arena *a = &req->arena;
    const struct folder_request asked = { repo_ref_of(repo), folder };
    const char *package = package_of(a, folder), *query = req->query;

    if (wants_own_listing(req, repo, folder) || !urls_reach_upstream(req, repo, package) ||
        is_blocked_file(req, repo, package)) {
        format_folder_get(req, repo, folder);
        return;
    }
    /* No query begins with '#', so this is not the path of a real index.html. */
    const char *page = arena_printf(a, "%sindex.html", folder), *key = arena_printf(a, "#%s", query);
    const struct file_want want = { .path = file_path_with_query(a, page, key),
                                    .url_path = url_of(req, folder, query),
                                    .accept = accept_of(req),
                                    .is_passed_on = true,
                                    .package = *package ? package : NULL,
                                    .hidden = true,
                                    .change = FILE_EXPIRES };
    req->context = arena_memdup(a, &asked, sizeof asked);
    http_set_header(req, "Vary", "Accept");
    registry_file(req, repo, &want, listing_failed);
}

/* The console links to the path of a cached response. Upstream must never be asked for that path, because its
 * answer would be stored as the response to somebody's query. */
static void cached_response_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct why why;
    enum err e = registry_edition_allowed(worker_of(req)->registry, repo, path, &why);

    if (e != OK && !req->reach) /* Other callers must not learn whether the path exists. */
        reply_fail(req, e, &why);
    else if (e != OK || repository_kind(repo) != REPO_PROXY || !registry_get(req, repo, path, reply_fail))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

void site_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *query = req->query;
    struct file_want want = { .path = path,
                              .digest_kinds = DIGEST_SHA256 | DIGEST_SHA1 | DIGEST_MD5,
                              .package = package_of(a, path),
                              .in_folder = true,
                              .accept = accept_of(req),
                              .is_passed_on = true,
                              .change = FILE_MAY_CHANGE };

    if (!*path_file_name(path)) {
        folder_get(req, repo, path);
        return;
    }
    if (file_path_without_query(a, path) != path) {
        cached_response_get(req, repo, path);
        return;
    }
    if (*query && urls_reach_upstream(req, repo, want.package) && !is_hosted(req, repo, path))
        want.path = file_path_with_query(a, path, query);
    else
        query = "";
    want.url_path = url_of(req, path, query);
    registry_file(req, repo, &want, reply_fail);
}
