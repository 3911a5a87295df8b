/* SPDX-License-Identifier: Apache-2.0 */
/* The entry point of the Nexus-compatible API: its path prefixes, its route table and its form of errors.
 * Also answers the routes for status, repositories and HTML listings. */
#include "api/dialects/nexus/nexus.h"

#include <stddef.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/stand_in/folder.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/parse/xml.h"
#include "pantera/registry/document.h"

/* --- status and repositories --- */

void nexus_status(struct http_request *req)
{
    reply_empty(req, 200);
}

void nexus_writable(struct http_request *req)
{
    struct read_only_row *rows;
    unsigned count;

    read_only_list(worker_of(req)->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        if (!rows[i].repo) {
            reply_done(req, 503, NULL);
            return;
        }
    reply_empty(req, 200);
}

const char *nexus_format(const char *format)
{
    return format_clients(format)->nexus ? format_clients(format)->nexus : format;
}

const char *nexus_repository_name(struct http_request *req)
{
    const char *name = query_get(&req->arena, req->query, "repository");

    if (name && *name)
        return name;
    reply_done(req, 422, json_pack("[{s:s, s:s}]", "id", "*", "message", "'repository' is required"));
    return NULL;
}

static json_t *repository_json(struct http_request *req, const struct repo *repo)
{
    static const char *const types[] = {
        [REPO_LOCAL] = "hosted", [REPO_PROXY] = "proxy", [REPO_GROUP] = "group"
    };
    const char *url = arena_printf(&req->arena, "%s/repository/%s", stand_in_url(req),
                                   percent_encode(&req->arena, repo->name, false));
    json_t *attributes = json_object();

    if (repository_kind(repo) == REPO_PROXY)
        json_object_set_new(attributes, "proxy",
                            json_pack("{s:s?}", "remoteUrl", stand_in_remote(req, repo)));
    return json_pack("{s:s, s:s, s:s, s:s, s:o}", "name", repo->name, "format", nexus_format(repo->format),
                     "type", types[repository_kind(repo)], "url", url, "attributes", attributes);
}

void nexus_repositories_list(struct http_request *req)
{
    reply_json(req, 200, stand_in_repositories(req, repository_json));
}

void nexus_repositories_get(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);

    if (repo)
        reply_json(req, 200, repository_json(req, repo));
}

/* --- the listing: folders are relative links, and files absolute ones --- */

static void row_write(struct catalog *c, const char *folder_url, const struct folder_entry *e)
{
    struct buf *b = &c->answer;
    char time[32];

    (void)buf_puts(b, "<tr><td><a href=\"");
    xml_puts(b, e->is_folder ? "" : folder_url);
    (void)buf_printf(b, "%s%s\">", percent_encode(c->arena, e->name, false), e->is_folder ? "/" : "");
    xml_puts(b, e->name);
    if (e->is_folder)
        (void)buf_puts(b, "</a></td><td></td><td></td></tr>\n");
    else
        (void)buf_printf(b, "</a></td><td>%s</td><td align=\"right\">%lld</td></tr>\n",
                         clock_http_date(e->modified_ms, time), (long long)e->size);
}

static void listing_write(struct catalog *c, const struct folder *f)
{
    struct buf *b = &c->answer;
    const char *url =
        arena_printf(c->arena, "%s/repository/%s/%s%s", c->url, percent_encode(c->arena, f->repo, false),
                     percent_encode(c->arena, f->path, true), *f->path ? "/" : "");

    (void)buf_puts(b, "<!DOCTYPE html>\n<html lang=\"en\"><head><title>Index of /");
    xml_puts(b, f->path);
    (void)buf_puts(b, "</title></head><body>\n<h1>Index of /");
    xml_puts(b, f->path);
    (void)buf_puts(b, "</h1>\n<table>\n<tr><th>Name</th><th>Last Modified</th><th>Size</th></tr>\n");
    if (*f->path)
        (void)buf_puts(b, "<tr><td><a href=\"../\">Parent Directory</a></td></tr>\n");
    for (unsigned i = 0; i < f->count; i++)
        row_write(c, url, &f->entries[i]);
    (void)buf_puts(b, "</table>\n</body></html>\n");
}

static void listing_missing(struct http_request *req, const struct folder *f)
{
    artifacts_missing(req, f->path);
}

void nexus_browse(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_path(req, req->rest ? req->rest : "", PATH_ROOT_TOO) : NULL;

    if (!path)
        return;
    if (*path_file_name(req->target)) { /* relative links need the slash */
        http_set_header(req, "Location", arena_printf(&req->arena, "./%s/", path_file_name(req->target)));
        reply_empty(req, 303);
        return;
    }
    folder_list(req, &(struct folder){ .repo = repo->name,
                                       .path = path,
                                       .write = listing_write,
                                       .send = catalog_send_html,
                                       .missing = listing_missing });
}

/* --- the dialect --- */

static const struct api_route routes[] = {
#define ROUTE(method, pattern, permission, handler, limit, summary)                                          \
    { HTTP_M_##method, pattern, PERM_##permission, handler, limit, summary, #handler },
#include "api/dialects/nexus/routes.def"
#undef ROUTE
};

/* Nexus has this form for invalid input, and no fixed one for other errors. */
static void nexus_error(struct http_request *req, struct reply_error *e)
{
    reply_error_body(req, e, json_pack("[{s:s, s:o}]", "id", "*", "message", reply_error_message(e)));
}

/* "content/" has the addresses of Nexus 2, which later versions still answer. */
static const char *const roots[] = { "repository/",
                                     "content/repositories/",
                                     "content/groups/",
                                     "content/sites/",
                                     "service/rest/",
                                     "service/local/",
                                     NULL };

static const char *nexus_address(const char *path)
{
    const char *rest = NULL;

    for (const char *const *root = roots; *root && !rest; root++)
        rest = after_start(path, *root);
    return after_start(path, "service/") ? NULL : rest;
}

const struct stand_in stand_in_nexus = {
    .name = "nexus",
    .enabled = offsetof(struct config, nexus),
    .roots = roots,
    .address = nexus_address,
    .serve = layout_serve,
    .routes = routes,
    .route_count = sizeof routes / sizeof *routes,
    .error = nexus_error,
};
