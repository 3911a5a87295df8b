/* SPDX-License-Identifier: Apache-2.0 */
/* PROPFIND, MKCOL, COPY, MOVE and the DELETE of an empty folder (webdav.h).
 *
 * PROPFIND always returns the same properties, whichever ones its body requests. WebDAV has no pagination, so
 * the response is streamed, and each page of a folder is read when the previous one has been sent. */
#include "src/formats/file/webdav.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/format/copy.h"
#include "pantera/registry/document.h"
#include "pantera/registry/folders.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"
#include "pantera/worker.h"
#include "src/formats/common/verbs.h"

enum { PAGE_ENTRIES = 500 };
#define XML_TYPE "application/xml; charset=utf-8"
#define XML_BEGIN "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<D:multistatus xmlns:D=\"DAV:\">\n"
#define XML_END "</D:multistatus>\n"

static const char *without_slash(struct http_request *req, const char *path)
{
    return text_has_suffix(path, "/") ? arena_strndup(&req->arena, path, strlen(path) - 1) : path;
}

/* --- PROPFIND --- */

struct propfind { /* the request's memory */
    struct repo_ref repo;
    const char *path, *href; /* without a slash at the end */
    json_t *made;            /* keys: the subfolders from MKCOL that have not been listed yet */
    struct arena page;
    char after[LIMIT_PATH + 2]; /* the last name of the previous page; "" at first */
    bool is_last_page;
};

/* Names appear only percent-encoded, so XML cannot take them for markup. */
static void response_add(struct strbuf *xml, const char *href, const struct registry_entry *entry)
{
    char date[32];

    strbuf_printf(xml, "<D:response><D:href>%s%s</D:href><D:propstat><D:prop>", href,
                  entry->directory ? "/" : "");
    if (entry->directory)
        strbuf_puts(xml, "<D:resourcetype><D:collection/></D:resourcetype>");
    else
        strbuf_printf(xml, "<D:resourcetype/><D:getcontentlength>%lld</D:getcontentlength>",
                      (long long)entry->size);
    /* Folders have no date, but sccache requires one. */
    strbuf_printf(xml,
                  "<D:getlastmodified>%s</D:getlastmodified></D:prop>"
                  "<D:status>HTTP/1.1 200 OK</D:status></D:propstat></D:response>\n",
                  clock_http_date(entry->directory ? clock_wall_ms() : entry->modified_ms, date));
}

static void child_add(struct propfind *p, struct strbuf *xml, const struct registry_entry *entry)
{
    const char *name = percent_encode(&p->page, entry->name, false);

    response_add(xml, arena_printf(&p->page, "%s/%s", p->href, name), entry);
}

static enum err page_add(struct http_request *req, struct propfind *p, struct strbuf *xml)
{
    struct worker *w = worker_of(req);
    const struct repo *repo = repo_ref_get(w->registry, &p->repo);
    struct registry_entry *entries = NULL;
    unsigned count = 0;
    bool has_more = false;

    if (!repo)
        return ERR_NOT_FOUND;
    enum err e = reach_list(req->reach, w, &p->page, repo, p->path, *p->after ? p->after : NULL, PAGE_ENTRIES,
                            &entries, &count, &has_more);
    if (e != OK && e != ERR_NOT_FOUND) /* an empty folder is not found */
        return e;
    for (unsigned i = 0; i < count; i++) {
        child_add(p, xml, &entries[i]);
        json_object_del(p->made, entries[i].name);
    }
    p->is_last_page = !has_more || count == 0;
    if (!p->is_last_page) {
        const struct registry_entry *last = &entries[count - 1];
        (void)snprintf(p->after, sizeof p->after, "%s%s", last->name, last->directory ? "/" : "");
    }
    return cluster_current(w->cluster) ? OK : ERR_NOT_CURRENT;
}

static void ending_add(struct propfind *p, struct strbuf *xml)
{
    const char *name;
    json_t *value;

    json_object_foreach (p->made, name, value)
        child_add(p, xml, &(struct registry_entry){ .name = name, .directory = true });
    strbuf_puts(xml, XML_END);
}

static void listing_fail(struct http_request *req, enum err e)
{
    if (http_reply_started(req))
        http_reply_abort(req);
    else if (e == ERR_TOO_BIG)
        reply_fail_text(req, ERR_BAD_REQUEST, REACH_LIST_TOO_BIG);
    else
        reply_fail(req, e, NULL);
}

static void listing_continue(struct http_request *req, void *arg)
{
    struct propfind *p = arg;

    if (p->is_last_page) {
        http_reply_end(req);
        return;
    }
    arena_reset(&p->page);
    struct strbuf xml = strbuf_in(&p->page);
    if (!http_reply_started(req)) {
        strbuf_puts(&xml, XML_BEGIN);
        response_add(&xml, p->href, &(struct registry_entry){ .directory = true });
    }
    enum err e = page_add(req, p, &xml);
    if (e != OK) {
        listing_fail(req, e);
        return;
    }
    if (p->is_last_page)
        ending_add(p, &xml);
    if (!http_reply_started(req))
        http_reply_begin(req, 207, XML_TYPE, -1);
    http_reply_write(req, xml.text, xml.length, listing_continue, p);
}

static void page_release(void *arg)
{
    arena_release(&((struct propfind *)arg)->page);
}

static void listing_begin(struct http_request *req, const struct repo *repo, const char *folder,
                          const char *href)
{
    struct propfind *p = arena_alloc(&req->arena, sizeof *p);

    *p = (struct propfind){ .repo = repo_ref_of(repo),
                            .path = folder,
                            .href = href,
                            .made = folder_made_children(req, repo, folder) };
    arena_init(&p->page);
    arena_on_release(&req->arena, page_release, p);
    listing_continue(req, p);
}

/* The path of the request as the client sees it, without a slash at the end. */
static const char *href_of(struct http_request *req, const char *path)
{
    struct arena *a = &req->arena;
    const char *base = arena_printf(a, "%s%s", req->prefix ? req->prefix : "", without_slash(req, req->base));

    base = text_replace(a, percent_encode(a, base, true), "%25", "%"); /* It is already partly encoded. */
    return *path ? arena_printf(a, "%s/%s", base, percent_encode(a, path, true)) : base;
}

/* False: there is nothing at this path that the caller can see. */
static bool entry_find(struct http_request *req, const struct repo *repo, const char *path, bool has_slash,
                       struct registry_entry *ret)
{
    struct worker *w = worker_of(req);
    struct registry_stat stat;

    if (*path && !has_slash && reach_has(req->reach, path, NULL) &&
        registry_stat(w->registry, &req->arena, repo, path, &stat) == OK) {
        *ret = (struct registry_entry){ .size = stat.size, .modified_ms = stat.modified_ms };
        return true;
    }
    *ret = (struct registry_entry){ .directory = true };
    return reach_shows_folder(req->reach, w, repo, path) && folder_exists(req, repo, path);
}

static void propfind(struct http_request *req, const struct repo *repo, const char *target)
{
    const char *path = without_slash(req, target), *depth = http_header(req, "depth");
    struct registry_entry entry;
    bool found = entry_find(req, repo, path, path != target, &entry);

    if (!cluster_current(worker_of(req)->cluster)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
    } else if (!found) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", target);
    } else if (!entry.directory || (depth && strcmp(depth, "0") == 0)) {
        struct strbuf xml = strbuf_in(&req->arena);
        strbuf_puts(&xml, XML_BEGIN);
        response_add(&xml, href_of(req, path), &entry);
        strbuf_puts(&xml, XML_END);
        http_reply(req, 207, XML_TYPE, xml.text, xml.length);
    } else if (depth && strcmp(depth, "1") == 0) {
        listing_begin(req, repo, path, href_of(req, path));
    } else {
        reply_fail_text(req, ERR_FORBIDDEN, "folders are listed one level at a time; send 'Depth: 1'");
    }
}

/* --- MKCOL and DELETE --- */

static void on_made(struct http_request *req, enum err e, const struct why *why)
{
    if (e != OK)
        reply_fail(req, e, why);
    else
        http_reply(req, 201, NULL, NULL, 0);
}

/* Unlike RFC 4918 §9.3.1, the parent need not exist, just as for an upload. */
static void mkcol(struct http_request *req, const struct repo *repo, const char *target)
{
    const char *folder = without_slash(req, target);
    struct why why;

    if (!reach_shows_folder(req->reach, worker_of(req), repo, folder)) {
        reply_fail(req, reach_refusal(req->reach, req, folder, &why), &why);
    } else if (folder_exists(req, repo, folder)) {
        http_set_header(req, "Allow", "GET, HEAD, PROPFIND, OPTIONS");
        reply_fail_text(req, ERR_METHOD, "the folder '%.200s' already exists", folder);
    } else {
        folder_make(req, repo, folder, on_made);
    }
}

/* It never deletes files, because a script with an empty variable sends this request too. */
static void folder_delete(struct http_request *req, const struct repo *repo, const char *target)
{
    const char *folder = without_slash(req, target);
    struct why why;

    if (!reach_has(req->reach, target, NULL))
        reply_fail(req, reach_refusal(req->reach, req, target, &why), &why);
    else if (folder_has_files(req, repo, folder))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' is a folder with files; delete them first", folder);
    else if (!folder_exists(req, repo, folder))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", target);
    else
        folder_forget(req, repo, folder, reply_changed);
}

/* --- COPY and MOVE --- */

struct transfer { /* the request's memory */
    struct repo_ref repo;
    const char *moved_folder; /* or NULL */
    bool replaces;
};

/* Returns the path that the Destination header names within this repository, or NULL. Its host is ignored,
 * because a reverse proxy changes ours. */
static const char *destination_of(struct http_request *req)
{
    const char *url = http_header(req, "destination");
    struct url_parts parts = url_parts(&req->arena, url);
    const char *given = parts.is_valid ? parts.rest : url;
    const char *base = arena_printf(&req->arena, "%s/", href_of(req, ""));
    char *path, *root;
    struct why why;

    if (!given || *given != '/' ||
        path_normalise(&req->arena, given, strcspn(given, "?#"), &path, &why) != OK ||
        path_normalise(&req->arena, base, strlen(base), &root, &why) != OK)
        return NULL;
    if (strncmp(path, root, strlen(root)) != 0 || !path[strlen(root)])
        return NULL;
    return without_slash(req, path + strlen(root));
}

static void on_transferred(struct http_request *req, enum err e, const struct why *why,
                           const struct copy_result *result)
{
    const struct transfer *t = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &t->repo);

    if (e != OK)
        reply_fail(req, e, why);
    else if (repo && t->moved_folder) /* Otherwise it would still be listed, if MKCOL has made it. */
        folder_forget(req, repo, t->moved_folder, on_made);
    else
        http_reply(req, t->replaces ? 204 : 201, NULL, NULL, 0);
}

/* Unlike RFC 4918 §9.8.4, this never deletes a folder at the destination. */
static void transfer(struct http_request *req, const struct repo *repo, const char *target)
{
    const char *name = arena_strdup(&req->arena, repo->name), *overwrite = http_header(req, "overwrite");
    const struct copy_order order = { .from = name,
                                      .to = name,
                                      .path = without_slash(req, target),
                                      .to_path = destination_of(req),
                                      .move = strcmp(req->method_text, "MOVE") == 0,
                                      .if_absent = overwrite && strcmp(overwrite, "F") == 0 };
    struct transfer *t = req->context = arena_alloc(&req->arena, sizeof *t);
    struct registry_entry existing;

    if (!order.to_path) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'Destination' must be a path in the same repository");
        return;
    }
    bool exists = entry_find(req, repo, order.to_path, false, &existing);
    bool is_folder = folder_has_files(req, repo, order.path);
    *t = (struct transfer){ .repo = repo_ref_of(repo),
                            .moved_folder = order.move && is_folder ? order.path : NULL,
                            .replaces = exists };
    if (exists && order.if_absent)
        reply_fail_text(req, ERR_PRECONDITION, "'%.200s' already exists", order.to_path);
    else if (exists && folder_has_files(req, repo, order.to_path))
        reply_fail_text(req, ERR_CONFLICT, "'%.200s' is a folder with files; delete them first",
                        order.to_path);
    else
        format_copy(req, &order, on_transferred);
}

static bool has_method(const struct http_request *req, const char *name)
{
    return req->method == HTTP_M_OTHER && strcmp(req->method_text, name) == 0;
}

bool webdav_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    struct format_verb verbs[2] = { 0 };

    if (repository_kind(repo) != REPO_LOCAL)
        return false;
    if (req->method == HTTP_M_DELETE && text_has_suffix(path, "/"))
        verbs[0] = (struct format_verb){ HTTP_M_DELETE, REPO_DELETE, folder_delete };
    else if (has_method(req, "PROPFIND"))
        verbs[0] = (struct format_verb){ HTTP_M_OTHER, REPO_READ, propfind };
    else if (has_method(req, "MKCOL"))
        verbs[0] = (struct format_verb){ HTTP_M_OTHER, REPO_WRITE, mkcol };
    else if (has_method(req, "COPY") || has_method(req, "MOVE"))
        verbs[0] = (struct format_verb){ HTTP_M_OTHER, REPO_WRITE, transfer };
    else
        return false;
    format_dispatch(req, repo, path, verbs, reply_fail);
    return true;
}
