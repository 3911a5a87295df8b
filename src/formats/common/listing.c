/* SPDX-License-Identifier: Apache-2.0 */
/* Lists a folder as HTML, as JSON or as text with one path per line. Pages:
 * ?limit= (1000 by default and at most) and ?after=, the last name of the previous page, with its
 * slash if it is a folder. A Link header (RFC 8288) leads to the next page.
 * A client that copies folders gets one page of HTML, at a URL that ends in a slash. Others cannot be
 * redirected, because scripts read the listing without following redirects. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/format/clients.h"
#include "pantera/http/agent.h"
#include "pantera/http/tether.h"
#include "pantera/registry/completion.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stage.h"
#include "pantera/reply.h"
#include "src/formats/common/listing.h"

enum { LISTING_LIMIT = 1000, WHOLE_FOLDER_LIMIT = 20000 };
#define LISTING_BYTES MIB(8) /* enough for 1000 names of maximal length */

struct listing {
    struct http_request *req;
    const struct repo *repo;
    const char *folder;
    struct registry_entry *entries;
    unsigned count, limit; /* limit: of a page, as the client asked */
    bool more;
    const char *after; /* for the link to the next page; NULL: this is the last one */
};

static const char *child_path(const struct listing *l, const struct registry_entry *e)
{
    return *l->folder ? arena_printf(&l->req->arena, "%s/%s", l->folder, e->name) : e->name;
}

static void put_escaped(struct buf *b, const char *s)
{
    for (; *s; s++) {
        switch (*s) {
        case '&': (void)buf_puts(b, "&amp;"); break;
        case '<': (void)buf_puts(b, "&lt;"); break;
        case '>': (void)buf_puts(b, "&gt;"); break;
        case '"': (void)buf_puts(b, "&quot;"); break;
        case '\'': (void)buf_puts(b, "&#39;"); break;
        default: (void)buf_add(b, s, 1);
        }
    }
}

/* Prefix of the links, which are relative to the folder's path with a slash at its end. "./" keeps
 * a name with ':' from looking like a URL scheme. If the request's path has no slash at its end,
 * links must begin with its last segment. */
static const char *link_base(const struct listing *l)
{
    const char *target = l->req->target, *slash = strrchr(target, '/');

    return slash && slash[1] ? arena_printf(&l->req->arena, "./%s/", slash + 1) : "./";
}

static void put_html(const struct listing *l, struct buf *b)
{
    const char *base = link_base(l);
    char time[32];

    (void)buf_puts(b, "<!DOCTYPE html>\n<html><head><meta charset=\"utf-8\"><title>");
    put_escaped(b, l->repo->name);
    (void)buf_puts(b, "/");
    put_escaped(b, l->folder);
    (void)buf_puts(b, "</title></head><body>\n<h1>");
    put_escaped(b, l->repo->name);
    (void)buf_puts(b, "/");
    put_escaped(b, l->folder);
    (void)buf_puts(b, "</h1>\n<table>\n");
    if (*l->folder)
        (void)buf_printf(b, "<tr><td><a href=\"%s\">../</a></td></tr>\n",
                         strcmp(base, "./") != 0 ? "./" : "../");
    for (unsigned i = 0; i < l->count; i++) {
        const struct registry_entry *e = &l->entries[i];
        (void)buf_puts(b, "<tr><td><a href=\"");
        put_escaped(b, base);
        (void)buf_puts(b, percent_encode(&l->req->arena, e->name, false));
        (void)buf_printf(b, "%s\">", e->directory ? "/" : "");
        put_escaped(b, e->name);
        (void)buf_printf(b, "%s</a></td>", e->directory ? "/" : "");
        if (!e->directory)
            (void)buf_printf(b, "<td align=\"right\">%lld</td><td>%s</td>", (long long)e->size,
                             clock_rfc3339(e->modified_ms, time));
        (void)buf_puts(b, "</tr>\n");
    }
    (void)buf_puts(b, "</table>\n");
    if (l->after) {
        (void)buf_puts(b, "<p><a href=\"?after=");
        (void)buf_puts(b, percent_encode(&l->req->arena, l->after, false));
        (void)buf_puts(b, "\">more</a></p>\n");
    }
    (void)buf_puts(b, "</body></html>\n");
}

static void put_json(const struct listing *l, struct buf *b)
{
    json_t *list = json_array();
    char time[32];

    for (unsigned i = 0; i < l->count; i++) {
        const struct registry_entry *e = &l->entries[i];
        json_t *item = json_pack("{s:s, s:s, s:s}", "name", e->name, "path", child_path(l, e), "type",
                                 e->directory ? "directory" : "file");
        if (item && !e->directory) {
            json_object_set_new(item, "size", json_integer(e->size));
            json_object_set_new(item, "modified", json_string(clock_rfc3339(e->modified_ms, time)));
        }
        json_array_append_new(list, item);
    }
    (void)json_write(b, list, 0);
    json_decref(list);
}

static void put_text(const struct listing *l, struct buf *b)
{
    for (unsigned i = 0; i < l->count; i++) {
        (void)buf_puts(b, child_path(l, &l->entries[i]));
        (void)buf_puts(b, l->entries[i].directory ? "/\n" : "\n");
    }
}

/* A simple form of RFC 9110 §12.5.1: of our three types, the one that Accept names first. Wildcards
 * are ignored, because they would select the default anyway. */
static const char *choose(const char *accept)
{
    const char *html = accept ? strstr(accept, "text/html") : NULL;
    const char *json = accept ? strstr(accept, "application/json") : NULL;
    const char *text = accept ? strstr(accept, "text/plain") : NULL;

    if (html && (!json || html < json) && (!text || html < text))
        return "text/html; charset=utf-8";
    if (json && (!text || json < text))
        return "application/json";
    return "text/plain; charset=utf-8";
}

static bool is_resolver(const struct listing *l)
{
    return format_find(l->repo->format)->clients->has_folder_readers &&
           agent_has(l->req, AGENT_READS_HTML_LISTINGS);
}

static void listing_reply(const struct listing *l)
{
    bool needs_html = is_resolver(l) || agent_has(l->req, AGENT_COPIES_FOLDERS);
    const char *type = choose(needs_html ? "text/html" : http_header(l->req, "accept"));
    struct buf b;

    buf_init(&b, LISTING_BYTES);
    if (type[5] == 'h')
        put_html(l, &b);
    else if (type[0] == 'a')
        put_json(l, &b);
    else
        put_text(l, &b);
    http_set_header(l->req, "Vary", needs_html ? "Accept, User-Agent" : "Accept");
    http_set_header(l->req, "Content-Security-Policy", HTTP_POLICY_LINKS);
    if (l->after)
        http_set_header(l->req, "Link",
                        arena_printf(&l->req->arena, "<?after=%s&limit=%u>; rel=\"next\"",
                                     percent_encode(&l->req->arena, l->after, false), l->limit));
    if (buf_err(&b))
        reply_fail_text(l->req, ERR_TOO_BIG, "the listing exceeds %zu bytes; use a smaller `limit`", b.limit);
    else
        http_reply(l->req, 200, type, b.data, b.length);
    buf_free(&b);
}

/* A resolver takes each folder for a version that it may choose. */
static bool member_offers(const struct listing *l, const struct repo *member,
                          const struct registry_entry *entry)
{
    struct worker *w = worker_of(l->req);
    struct arena *a = &l->req->arena;
    const char *path = child_path(l, entry);
    struct cooldown_verdict verdict = { .allowed = true };
    struct registry_stat stored;

    if (!entry->directory)
        return registry_stat(w->registry, a, member, path, &stored) == OK;
    struct file_identity inside = file_identify(a, member->type, arena_printf(a, "%s/ivy.xml", path));
    if (!is_resolver(l) || !inside.package || !inside.version)
        return artifact_has_folder(w->reader, member->id, path);
    cooldown_decide(w->registry, a, member, inside.package, inside.version, 0, &verdict);
    return verdict.allowed && registry_folder_has_complete_release(w->registry, member, path);
}

/* Names that begin with a dot are generated documents. A group shows only what its hosted members have: a
 * proxy knows few of upstream's versions, and a build must not depend on what is cached. */
static bool is_shown(const struct listing *l, const struct repo *const *hosted,
                     const struct registry_entry *entry)
{
    enum repo_kind kind = repository_kind(l->repo);

    if (!*l->folder && entry->name[0] == '.')
        return false;
    if (kind == REPO_PROXY || (kind == REPO_LOCAL && !is_resolver(l)))
        return true;
    while (*hosted && !member_offers(l, *hosted, entry))
        hosted++;
    return *hosted != NULL;
}

/* In a file repository, all names belong to users. */
static void hide(struct listing *l)
{
    const struct repo **hosted =
        registry_members(worker_of(l->req)->registry, &l->req->arena, l->repo, REPO_LOCAL);
    unsigned kept = 0;

    if (strcmp(l->repo->format, "file") == 0)
        return;
    for (unsigned i = 0; i < l->count; i++)
        if (is_shown(l, hosted, &l->entries[i]))
            l->entries[kept++] = l->entries[i];
    l->count = kept;
}

/* A client that copies folders ignores the link to the next page, and would report success for a part. */
static void whole_folder_reply(const struct listing *l)
{
    const char *target = l->req->target;

    if (target[strlen(target) - 1] != '/') {
        http_set_header(l->req, "Vary", "User-Agent");
        http_redirect_to_folder(l->req);
    } else if (l->more) {
        reply_fail_text(l->req, ERR_BAD_REQUEST,
                        "the folder has more than %d entries; list it in pages with ?limit= and ?after=",
                        WHOLE_FOLDER_LIMIT);
    } else {
        listing_reply(l);
    }
}

bool format_listing(struct http_request *req, const struct repo *repo, const char *folder)
{
    size_t n = strlen(folder);
    struct listing l = { .req = req, .repo = repo };
    struct worker *w = worker_of(req);
    const char *after = query_get(&req->arena, req->query, "after");
    const char *limit_text = query_get(&req->arena, req->query, "limit");
    long limit = limit_text ? strtol(limit_text, NULL, 10) : LISTING_LIMIT;
    enum err e;

    l.folder = n && folder[n - 1] == '/' ? arena_strndup(&req->arena, folder, n - 1) : folder;
    if (limit < 1 || limit > LISTING_LIMIT)
        limit = LISTING_LIMIT;
    bool is_whole = !limit_text && !after && agent_has(req, AGENT_COPIES_FOLDERS);
    l.limit = is_whole ? WHOLE_FOLDER_LIMIT : (unsigned)limit;
    if (after && (!*after || strlen(after) > LIMIT_PATH))
        after = NULL;
    /* Not req->reach: the right on a path does not include what is below it. */
    const struct reach *reach = reach_of(&req->arena, req->principal, repo->name, repo->type, REPO_READ);
    e = reach_list(reach, w, &req->arena, repo, l.folder, after, l.limit, &l.entries, &l.count, &l.more);
    if (!cluster_current(w->cluster)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
        return true;
    }
    if (e == ERR_TOO_BIG)
        reply_fail_text(req, ERR_BAD_REQUEST, REACH_LIST_TOO_BIG);
    if (e)
        return e == ERR_TOO_BIG;
    if (l.more && l.count) {
        const struct registry_entry *last = &l.entries[l.count - 1];
        l.after = last->directory ? arena_printf(&req->arena, "%s/", last->name) : last->name;
    }
    hide(&l);
    if (!l.count && !l.more && !after && *l.folder && repository_kind(repo) == REPO_GROUP)
        return false;
    if (is_whole)
        whole_folder_reply(&l);
    else
        listing_reply(&l);
    return true;
}

/* --- waiting for the rows of files that proxies have just sent --- */

enum { LOOK_MS = 5 };

struct waiting {
    uv_timer_t timer;
    struct http_request *req;
    struct repo_ref repo;
    const char *folder; /* the request's memory */
    uint64_t since_us;
};

static void folder_reply(struct http_request *req, const struct repo *repo, const char *folder)
{
    if (!repo || !format_listing(req, repo, folder))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", folder);
}

static void on_closed(uv_handle_t *timer)
{
    tether_free(timer->data);
}

static void on_request_end(void *job)
{
    struct waiting *w = job;

    uv_close((uv_handle_t *)&w->timer, on_closed);
}

static void on_look(uv_timer_t *timer)
{
    struct waiting *w = timer->data;

    if (registry_copies_pending(w->since_us))
        return;
    uv_timer_stop(timer);
    folder_reply(w->req, repo_ref_get(worker_of(w->req)->registry, &w->repo), w->folder);
}

void format_folder_get(struct http_request *req, const struct repo *repo, const char *folder)
{
    uint64_t now_us = clock_mono_us();

    if (repository_kind(repo) == REPO_LOCAL || !registry_copies_pending(now_us)) {
        folder_reply(req, repo, folder);
        return;
    }
    struct waiting *w = tether_new(sizeof *w);
    *w = (struct waiting){ .repo = repo_ref_of(repo),
                           .folder = arena_strdup(&req->arena, folder),
                           .since_us = now_us };
    check(uv_timer_init(&worker_of(req)->loop.uv, &w->timer) == 0);
    w->timer.data = w;
    tether_tie_until(w, req, &w->req, on_request_end);
    check(uv_timer_start(&w->timer, on_look, LOOK_MS, LOOK_MS) == 0);
}
