/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/documents.c: stand-ins for pantera/registry/document.h. They call the functions of a
 * format in the order of the registry: find, parts, undated, and then compose or locate.
 *
 * A group has a hosted member, two proxies of the same upstream, and a policy. */
#include <string.h>

#include "pantera/registry/targets.h"
#include "pantera/base/budget.h"
#include "src/registry/index/source.h"
#include "tests/fuzz/harness/node.h"

#define UPSTREAM "https://upstream.example/"
enum { PARTS_MAX = 8, PART_DEPTH_MAX = 3, MEMBERS = 3 };

struct reading {
    struct arena *arena;
    bool proxied, judged;
    unsigned depth;
    struct why *why;
};

static enum err document_read(struct reading r, const struct document *d, struct document_source *ret);

static enum err url_find(struct reading r, const struct document *d, const char **ret)
{
    struct document_source root;
    const char *url = d->url_path ? d->url_path : d->path;
    enum err e = d->link ? document_read(r, d->link->root, &root) : OK;

    if (!e && d->link && !(url = d->link->find(&root, d, r.arena)))
        e = fail(r.why, ERR_NOT_FOUND, "upstream does not say where '%.100s' is", d->path);
    if (!e)
        *ret = url_resolve(r.arena, UPSTREAM, url);
    return e;
}

/* Replaces the source by what the kind's `compose` makes of it. */
static enum err derive(struct reading r, const struct document *d, struct document_source *s)
{
    struct document_request q = {
        .kind = d->kind, .repo = s->repo, .base = "", .path = d->path, .variant = d->variant, .arena = r.arena
    };
    struct buf out;

    buf_init(&out, SIZE_MAX / 2);
    budget_begin(s->size);
    enum err e = d->kind->compose(&q, s, 1, &out, &(struct document_answer){ 0 }, r.why);
    const struct packed *result = packed_new(r.arena, d->path, out.data, out.length);
    s->data = result->data;
    s->size = result->size;
    buf_free(&out);
    return budget_end(e, "the index", r.why);
}

static enum err parts_read(struct reading r, const struct document *d, struct document_source *s)
{
    struct document *documents = arena_alloc(r.arena, PARTS_MAX * sizeof *documents);
    unsigned count = d->kind->parts(s, d, r.arena, documents, PARTS_MAX);
    struct document_source *parts = arena_alloc(r.arena, (count + 1) * sizeof *parts);

    check(count <= PARTS_MAX && ++r.depth <= PART_DEPTH_MAX);
    for (unsigned i = 0; i < count; i++)
        if (document_read(r, &documents[i], &parts[i]) ||
            (documents[i].composed && derive(r, &documents[i], &parts[i])))
            return ERR_UPSTREAM;
    s->parts = parts;
    s->part_count = count;
    return OK;
}

static enum err prepared_read(struct reading r, struct document d, struct document_source *ret)
{
    *ret = (struct document_source){ 0 };
    d.kind = d.kind->prepared;
    d.variant = NULL;
    enum err e = document_read(r, &d, ret);
    return e == OK ? derive(r, &d, ret) : e;
}

static int dates_compare(const void *a, const void *b)
{
    return strcmp(((const struct document_date *)a)->version, ((const struct document_date *)b)->version);
}

static void dates_read(struct reading r, const struct document *d, struct document_source *s)
{
    struct document_date *dates = arena_alloc(r.arena, DOCUMENT_DATES * sizeof *dates);
    unsigned wanted = 1;

    s->dates = dates;
    while (wanted && s->date_count < DOCUMENT_DATES) {
        wanted = d->kind->undated(s, d, r.arena, dates + s->date_count, DOCUMENT_DATES - s->date_count);
        for (unsigned i = 0; i < wanted; i++)
            dates[s->date_count++].released_ms = 1700000000000;
        qsort(dates, s->date_count, sizeof *dates, dates_compare);
    }
}

static enum err document_read(struct reading r, const struct document *d, struct document_source *ret)
{
    if (d->kind->prepared)
        return prepared_read(r, *d, ret);
    const struct document_kind *kind = d->kind;
    const char *path = !r.proxied && kind->hosted ? kind->hosted(r.arena, d->path, d->package) : d->path;
    const struct packed *file = path ? node_find(path, r.proxied) : NULL;
    struct document other;

    if (!file && r.proxied && kind->instead && kind->instead(d, r.arena, &other))
        return document_read(r, &other, ret);
    if (!file)
        return fail(r.why, ERR_NOT_FOUND, "the input has no file for '%.150s'", d->path);
    *ret = (struct document_source){ .repo = node.repo.name,
                                     .proxied = r.proxied,
                                     .data = file->data,
                                     .size = file->size,
                                     .content_type = file->content_type,
                                     .kind = kind,
                                     .policy = r.judged ? (const struct policy_view *)&node : NULL };
    enum err e = r.proxied ? url_find(r, d, &ret->url) : OK;
    if (!e && kind->parts)
        e = parts_read(r, d, ret);
    if (!e && kind->targets && r.proxied)
        (void)kind->targets(ret, r.arena, (struct target[2]){ 0 }, 2);
    if (!e && kind->undated && r.proxied && r.judged)
        dates_read(r, d, ret);
    return e;
}

/* --- documents --- */

static enum err members_read(struct reading r, const struct document *d, struct document_source *ret,
                             unsigned *ret_count)
{
    enum repo_kind kind = repository_kind(&node.repo);
    unsigned count = 0;
    enum err e = OK;

    r.judged = kind == REPO_GROUP;
    if (kind != REPO_PROXY && !(e = document_read(r, d, &ret[count])))
        count++;
    r.proxied = true;
    if (kind != REPO_LOCAL && !(e = document_read(r, d, &ret[count])))
        count++;
    if (kind == REPO_GROUP && !e) {
        ret[count] = ret[count - 1];
        ret[count++].repo = "second";
    }
    *ret_count = count;
    return count ? OK : e;
}

static enum err compose(struct http_request *req, const struct document *d, const struct packed **ret,
                        struct why *why)
{
    struct document_source sources[MEMBERS];
    struct document_answer answer = { 0 };
    struct document_request q = { .kind = d->kind,
                                  .repo = node.repo.name,
                                  .base = registry_base(req, &node.repo),
                                  .path = d->path,
                                  .package = d->package,
                                  .variant = d->variant,
                                  .signer = d->kind->is_signed ? node_signer() : NULL,
                                  .arena = &req->arena };
    struct buf out;
    unsigned count;
    enum err e = members_read((struct reading){ .arena = q.arena, .why = why }, d, sources, &count);

    if (e)
        return e;
    buf_init(&out, SIZE_MAX / 2);
    budget_begin(0);
    for (unsigned i = 0; i < count; i++)
        source_add_to_budget(&sources[i]);
    e = budget_end(d->kind->compose(&q, sources, count, &out, &answer, why), "the index", why);
    for (unsigned i = 0; !e && i < answer.file_count; i++)
        check(answer.files[i].from + answer.files[i].size <= out.length);
    node.outcome.composed += !e;
    *ret = packed_new(q.arena, d->path, out.data, out.length);
    buf_free(&out);
    return e;
}

STAND_IN(void, registry_document, struct http_request *req, const struct repo *repo, const struct document *d,
         registry_fail_cb *failed)
{
    const struct packed *result;
    struct why why = { "" };
    enum err e = compose(req, d, &result, &why);

    if (e)
        failed(req, e, &why);
    else
        http_reply(req, 200, NULL, result->data, result->size);
}

STAND_IN(void, registry_document_read, struct http_request *req, const struct repo *repo,
         const struct document *d, document_cb *done, void *arg)
{
    const struct packed *result;
    struct why why = { "" };
    enum err e = compose(req, d, &result, &why);

    if (!e && d->kind->is_for_client && d->kind->is_for_client(result->data, result->size))
        http_reply(req, 200, NULL, result->data, result->size);
    else
        done(req, e, &why, e ? NULL : result->data, e ? 0 : result->size, arg);
}

/* --- files --- */

static enum err locate(struct http_request *req, const struct file_want *want, struct file_facts *facts,
                       struct why *why)
{
    struct reading r = { .arena = &req->arena, .proxied = true, .why = why };
    const struct packed *composed = NULL;
    struct document_source index;
    enum err e = document_read(r, want->index, &index);

    if (!e && want->index->composed && !(e = compose(req, want->index, &composed, why))) {
        index.data = composed->data;
        index.size = composed->size;
    }
    if (!e)
        e = want->locate(&index, want, r.arena, facts, why);
    if (!e && facts->url)
        facts->url = url_resolve(r.arena, index.url ? index.url : "", facts->url);
    return e;
}

/* Answers as soon as the format has said where upstream has the file. */
STAND_IN(void, registry_file, struct http_request *req, const struct repo *repo, const struct file_want *want,
         registry_fail_cb *failed)
{
    struct file_facts facts = { 0 };
    struct why why = { "" };
    enum err e = want->index ? locate(req, want, &facts, &why) : OK;

    for (unsigned depth = 1; !e && facts.next && depth < LOCATE_DEPTH; depth++) {
        struct file_want deeper = *want;
        deeper.index = facts.next;
        facts.next = NULL;
        e = locate(req, &deeper, &facts, &why);
    }
    if (e && !(e == ERR_NOT_FOUND && want->named_by_index))
        failed(req, e, &why);
    else
        http_reply(req, 200, NULL, NULL, 0);
}
