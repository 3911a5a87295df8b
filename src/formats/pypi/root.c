/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/root.c: the list of all projects: uploaded ones of a hosted repository, cached
 * ones of a proxy, those of all members of a group without duplicates. The simple API requires the
 * complete list, so it is sent in pieces: each time a piece has left, the next names are read. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/page.h"
#include "src/formats/pypi/pypi.h"

enum { NAMES = 250 }; /* folders read at a time */

struct root {
    struct http_request *req;
    struct repo_ref *members;
    unsigned member_count, member; /* member: the current one */
    bool json, first, more;
    char after[PYPI_NAME + 64]; /* the last folder read, with its slash */
    struct buf out;
};

static void root_free(void *arg)
{
    buf_free(&((struct root *)arg)->out);
}

static void put_name(struct root *r, const char *name)
{
    struct buf *b = &r->out;

    /* Skips folders that are not projects: no upload made them. */
    if (!pypi_name_valid(name) || !reach_has(r->req->reach, NULL, name))
        return;
    if (r->json)
        (void)buf_printf(b, "%s{\"name\":\"%s\"}", r->first ? "" : ",", name);
    else
        (void)buf_printf(b, "<a href=\"%s/\">%s</a><br/>\n", name, name);
    r->first = false;
}

static const struct repo *member_of(const struct root *r, unsigned i)
{
    return repo_ref_get(worker_of(r->req)->registry, &r->members[i]);
}

/* True if an earlier member has the project. */
static bool named_before(const struct root *r, struct arena *a, const char *name)
{
    struct registry *registry = worker_of(r->req)->registry;
    struct registry_entry *entries;
    unsigned count;
    bool more;

    for (unsigned i = 0; i < r->member; i++) {
        const struct repo *repo = member_of(r, i);
        if (repo && registry_asks_upstream(registry, a, repo, name, NULL) &&
            !registry_list(registry, a, repo, name, NULL, 1, &entries, &count, &more))
            return true;
    }
    return false;
}

static void read_member(struct root *r, struct arena *a, const struct repo *repo)
{
    struct registry_entry *entries;
    unsigned count = 0;

    r->more = false;
    if (registry_list(worker_of(r->req)->registry, a, repo, "", *r->after ? r->after : NULL, NAMES, &entries,
                      &count, &r->more))
        return;
    for (unsigned i = 0; i < count; i++)
        if (entries[i].directory && entries[i].name[0] != '.' &&
            registry_asks_upstream(worker_of(r->req)->registry, a, repo, entries[i].name, NULL) &&
            !named_before(r, a, entries[i].name))
            put_name(r, entries[i].name);
    r->more = r->more && count;
    if (r->more)
        (void)snprintf(r->after, sizeof r->after, "%s%s", entries[count - 1].name,
                       entries[count - 1].directory ? "/" : "");
}

/* Reads the next piece. False: this node is no longer current. */
static bool read_more(struct root *r)
{
    const struct repo *repo = r->member < r->member_count ? member_of(r, r->member) : NULL;
    struct arena a;

    arena_init(&a);
    r->more = false;
    if (repo)
        read_member(r, &a, repo);
    if (!r->more && r->member < r->member_count) {
        r->after[0] = 0;
        r->more = ++r->member < r->member_count;
    }
    arena_release(&a);
    return request_current(r->req);
}

static void members_find(struct root *r, const struct repo *repo)
{
    struct arena *a = &r->req->arena;
    const struct repo **all = registry_members(worker_of(r->req)->registry, a, repo, REPO_GROUP);

    while (all[r->member_count])
        r->member_count++;
    r->members = arena_alloc(a, (r->member_count + 1) * sizeof *r->members);
    for (unsigned i = 0; i < r->member_count; i++)
        r->members[i] = repo_ref_of(all[i]);
}

static void on_sent(struct http_request *req, void *arg)
{
    struct root *r = arg;

    if (!r) {
        http_reply_end(req);
        return;
    }
    buf_clear(&r->out);
    if (r->more && !read_more(r)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
        return;
    }
    if (!r->out.length && !r->more) {
        const char *end = r->json ? "]}" : "</body>\n</html>\n";
        http_reply_write(req, end, strlen(end), on_sent, NULL);
        return;
    }
    if (!r->out.length)
        (void)buf_puts(&r->out, r->json ? " " : "\n");
    http_reply_write(req, r->out.data, r->out.length, on_sent, r);
}

void pypi_root(struct http_request *req, const struct repo *repo)
{
    const char *variant =
        pypi_variant(http_header(req, "accept"), query_get(&req->arena, req->query, "format"));
    struct root *r = arena_alloc(&req->arena, sizeof *r);

    if (!variant) {
        reply_fail_text(req, ERR_NOT_ACCEPTABLE,
                        "unsupported Accept header; this index supports only HTML and JSON (Simple API v1)");
        return;
    }
    buf_init(&r->out, NAMES * (PYPI_NAME * 2 + 64));
    http_on_end(req, root_free, r);
    r->req = req;
    members_find(r, repo);
    r->json = strcmp(variant, "json") == 0;
    r->first = true;
    (void)buf_puts(&r->out, r->json ? "{\"meta\":{\"api-version\":\"1.4\"},\"projects\":["
                                    : "<!DOCTYPE html>\n<html>\n<head>\n"
                                      "<meta name=\"pypi:repository-version\" content=\"1.4\">\n"
                                      "<title>Simple index</title>\n</head>\n<body>\n");
    if (!read_more(r)) {
        reply_fail(req, ERR_NOT_CURRENT, NULL);
        return;
    }
    http_set_header(req, "Vary", "Accept");
    http_set_header(req, "Content-Security-Policy", HTTP_POLICY_LINKS);
    http_reply_begin(req, 200, page_content_type(variant), -1);
    http_reply_write(req, r->out.data, r->out.length, on_sent, r);
}
