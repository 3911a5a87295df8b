/* SPDX-License-Identifier: Apache-2.0 */
/* /artifactory/KEY/PATH, where a repository is a tree of files: HTML listings and the deletion of folders.
 * All other requests, and those below api/FORMAT/KEY, are the format's. */
#include <string.h>
#include <time.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/artifactory/artifactory.h"
#include "api/dialects/stand_in/folder.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"

/* --- listings --- */

/* Renovate reads the text after a link, up to two blanks, as a date. */
static void entry_write(struct catalog *c, const struct folder_entry *e)
{
    const char *slash = e->is_folder ? "/" : "";
    time_t seconds = (time_t)(e->modified_ms / 1000);
    struct tm fields;
    char date[32];

    check(gmtime_r(&seconds, &fields) && strftime(date, sizeof date, "%d-%b-%Y %H:%M", &fields));
    (void)buf_printf(&c->answer, "<a href=\"%s%s\">", percent_encode(c->arena, e->name, false), slash);
    xml_puts(&c->answer, e->name);
    (void)buf_printf(&c->answer, "%s</a>  %s  %s\n", slash, date,
                     e->is_folder ? "-" : arena_printf(c->arena, "%lld bytes", (long long)e->size));
}

static void listing_write(struct catalog *c, const struct folder *f)
{
    const char *title = arena_printf(c->arena, "Index of %s/%s", f->repo, f->path);
    struct buf *b = &c->answer;

    (void)buf_puts(b, "<!DOCTYPE html>\n<html><head><title>");
    xml_puts(b, title);
    (void)buf_puts(b, "</title></head><body>\n<h1>");
    xml_puts(b, title);
    (void)buf_printf(b, "</h1>\n<pre>Name  Last modified  Size</pre><hr/>\n<pre>%s",
                     *f->path ? "<a href=\"../\">../</a>\n" : "");
    for (unsigned i = 0; i < f->count; i++)
        entry_write(c, &f->entries[i]);
    (void)buf_puts(b, "</pre>\n</body></html>\n");
}

/* Some indexes have addresses that look like folders. */
static void listing_missing(struct http_request *req, const struct folder *f)
{
    const struct repo *repo = artifacts_part_named(req, f->repo, REPO_READ);

    if (repo)
        layout_serve(req, repo, arena_printf(&req->arena, "%s/", f->path));
}

/* Our own listing has JSON for clients that ask for it. */
static bool wants_listing(const struct http_request *req)
{
    const char *accept = http_header(req, "accept");

    return req->method & (HTTP_M_GET | HTTP_M_HEAD) && !*path_file_name(req->target) &&
           !(accept && strstr(accept, "json"));
}

static const char *without_last_slash(struct arena *a, const char *path)
{
    return text_has_suffix(path, "/") ? text_without_suffix(a, path, "/") : path;
}

static void listing_begin(struct http_request *req, const struct repo *repo, const char *path)
{
    if (artifacts_part_named(req, repo->name, REPO_READ))
        folder_list(req, &(struct folder){ .repo = repo->name,
                                           .path = without_last_slash(&req->arena, path),
                                           .write = listing_write,
                                           .send = catalog_send_html,
                                           .missing = listing_missing });
}

/* --- deleting --- */

/* False: the path is neither a file nor a folder of a hosted repository, so it belongs to the format's
 * protocol. */
static bool stored_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    if (repository_kind(repo) != REPO_LOCAL || !*path || !reach_enter(req, repo, REPO_DELETE))
        return false;
    const char *name = without_last_slash(&req->arena, path);
    bool is_file = layout_has(req, repo, path);
    if (!is_file && !layout_has_folder(req, repo, name))
        return false;
    if (is_file || layout_has_files_in(req, repo, name))
        artifacts_remove(req, repo, name, !is_file, reply_changed);
    else if (reach_admits_deletion(req, repo, name, true, reply_fail))
        api_propose(req, "folder.forget",
                    json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo->id, "path", name), api_done_204);
    return true;
}

void artifactory_serve(struct http_request *req, const struct repo *repo, const char *path)
{
    if (strstr(req->base, "/artifactory/api/")) {
        layout_serve(req, repo, path);
        return;
    }
    req->error_form = artifactory_error;
    if (req->method == HTTP_M_PUT)
        artifactory_deploy(req, repo, path);
    else if (wants_listing(req))
        listing_begin(req, repo, path);
    else if (req->method != HTTP_M_DELETE || !stored_delete(req, repo, path))
        layout_serve(req, repo, path);
}
