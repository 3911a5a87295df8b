/* SPDX-License-Identifier: Apache-2.0 */
/* Ends a request for a document: sends the result or gives it to the format, or else reports the error. */
#include <string.h>

#include "pantera/base/gen.h"
#include "pantera/base/claim.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"
#include "pantera/reply.h"
#include "pantera/reply/explain.h"
#include "src/registry/index/composed_read.h"
#include "src/registry/index/composed_reply.h"
#include "src/registry/index/gather.h"
#include "src/registry/index/pins.h"

void gather_free(struct gather *g)
{
    for (unsigned i = 0; i < g->count; i++)
        source_free(g->sources[i]);
    if (g->packed)
        composed_release(g->packed);
    signer_free(g->signer);
    buf_free(&g->left_out);
    arena_release(&g->arena);
    tether_free(g);
}

/* Names the members that the document lacks. */
static void partial_warn(struct http_request *req, const struct composed *c, const struct buf *left_out)
{
    if (left_out->length || c->partial)
        http_set_header(req, "X-Pantera-Partial",
                        arena_printf(&req->arena, "%s%s%s", left_out->length ? left_out->data : "",
                                     left_out->length && c->partial ? ", " : "",
                                     c->partial ? c->partial : ""));
}

void gather_fail(struct gather *g, enum err e, const struct why *why)
{
    struct http_request *req = g->req;

    if (g->peek) {
        g->peek(NULL, g->arg);
    } else if (req) {
        const struct repo *repo = registry_repo(g->worker->registry, g->repo.name);
        struct why told = why ? *why : (struct why){ "" };
        rate_limit_pass_on(req, repo, e);
        if (e == ERR_UPSTREAM_REFUSED && g->members.list)
            members_note_rejection(&g->members, &told);
        if (e == ERR_NOT_FOUND && g->members.list && !g->recorded.is_known &&
            (g->members.withholds || g->count == 0))
            members_note_absence(g->worker->registry, &g->arena, repo, &g->members, g->document.package,
                                 &told);
        if (g->done)
            g->done(req, e, &told, NULL, 0, g->arg);
        else
            g->failed(req, e, &told);
    }
    gather_free(g);
}

/* Changes with the members, and when files are purged from one of them. */
static uint64_t purge_stamp(const struct gather *g)
{
    uint64_t stamp = 0;

    for (unsigned i = 0; i < g->members.count; i++) {
        uint64_t id = (uint64_t)g->members.list[i].id;
        stamp += (id << 32) + gen_get(GEN_PURGE, id);
    }
    return stamp;
}

/* The result would be made again for each of its files. NOT_FOUND lets clients read another form. */
static enum err too_large_to_keep(struct why *why)
{
    return fail(why, ERR_NOT_FOUND, "this index is too large for the cache; raise meta.cache.index_bytes");
}

/* Answers with a file of the document, or of an earlier one that contains it. A document that was replaced
 * before a purge may describe the purged packages. With has_only_current_files, only the format gets an
 * earlier file, so that it can check it. */
static void answer_file(struct gather *g, struct composed *c)
{
    const char *name = g->document.file;
    uint64_t stamp = c->purge_stamp = purge_stamp(g);
    bool needs_older = !composed_file(c, name) && (g->done || !c->kind->has_only_current_files);
    struct composed *older = needs_older ? composed_with(c->kind, g->repo.id, stamp, name) : NULL;
    struct composed *holder = older ? older : c;
    const struct composed_file *file = composed_file(holder, name);
    struct why why;
    enum err e = OK;

    if (c->kind->has_only_current_files && holder->size > g->worker->config->cache_index_bytes / 2)
        e = too_large_to_keep(&why);
    else if (!file)
        e = fail(&why, ERR_NOT_FOUND, "'%.200s' not found", name);
    if (e && g->done)
        g->done(g->req, e, &why, NULL, 0, g->arg);
    else if (e)
        g->failed(g->req, e, &why);
    else if (g->done)
        composed_file_read(g->req, holder, file, g->done, g->arg);
    else
        composed_reply(g->req, holder, file, NULL, g->failed);
    if (older)
        composed_release(older);
}

/* A format can tell by the cause that the document lacks a member that has failed or denied the request. */
static void document_hand_over(const struct gather *g, const struct composed *c)
{
    struct why why = { "" };

    if (g->left_out.length || c->partial)
        fail_because(&why, ERR_UPSTREAM, CAUSE_MEMBER_SILENT, "some members could not be checked");
    g->done(g->req, OK, &why, c->data ? c->data : "", c->size, g->arg);
}

/* Takes the reference to `c`. */
static void gather_answer(struct gather *g, struct composed *c)
{
    struct http_request *req = g->req;

    if (req && req->explanation && c->answer.held) {
        req->explanation->held = arena_strdup(&req->arena, c->answer.held);
        req->explanation->held_is_whole =
            strlen(c->answer.held) < HELD_BYTES && !(c->kind->catalog && c->kind->undated);
    }
    if (req && c->answer.waiting)
        explain_waiting(req, c->answer.waiting);
    if (c->err || !cluster_current(g->worker->cluster)) {
        gather_fail(g, c->err ? c->err : ERR_NOT_CURRENT, c->why);
    } else {
        if (req)
            partial_warn(req, c, &g->left_out);
        if (req && gather_reads_whole(g))
            document_hand_over(g, c);
        else if (req && g->document.file)
            answer_file(g, c);
        else if (req)
            composed_reply(req, c, NULL, g->packed, g->failed);
        gather_free(g);
    }
    composed_release(c);
}

/* After an error the client gets the text. */
static void on_packed(struct compose_wait *wait, struct composed *packed)
{
    struct gather *g = container_of(wait, struct gather, wait);

    if (packed->err)
        composed_release(packed);
    else
        g->packed = packed;
    gather_answer(g, g->text);
}

#define READ_AT_ONCE_BELOW KIB(256)

/* A format parses the document on the loop, which cannot wait for memory. So the pool waits, and passes its
 * claim on as a promise. */
struct reading_turn {
    struct work work;
    struct gather *gather;
    struct composed *composed;
    size_t promised; /* 0: the node has no memory */
};

static void turn_take(struct work *work)
{
    struct reading_turn *t = container_of(work, struct reading_turn, work);

    t->promised = claim_cover(claim_for_text(t->composed->size), 0) ? claim_pass_on() : 0;
}

static void on_turn(struct work *work)
{
    struct reading_turn *t = container_of(work, struct reading_turn, work);
    struct why why;

    if (t->promised) {
        gather_answer(t->gather, t->composed);
    } else {
        gather_fail(t->gather, memory_refuse(&why), &why);
        composed_release(t->composed);
    }
    memory_withdraw(t->promised);
    free(t);
}

static void turn_await(struct gather *g, struct composed *c)
{
    struct reading_turn *t = malloc(sizeof *t);

    check(t != NULL);
    *t = (struct reading_turn){ .gather = g, .composed = c };
    work_submit_parser(WORK_INDEXES, (struct work_input){ .parsed = c->size }, &t->work, &g->worker->loop,
                       turn_take, on_turn);
}

/* Ranges count the bytes of the text. */
enum err gather_audit_fail(const struct gather *g, struct why *why)
{
    return fail(why, ERR_UPSTREAM, "the audit is incomplete, because '%.150s' did not return advisories",
                g->left_out.data);
}

static bool audit_would_mislead(const struct gather *g, const struct composed *c)
{
    const struct document_kind *kind = g->document.kind;

    return kind->audit_is_clean && g->left_out.length && c->err == OK && c->data && c->size <= KIB(4) &&
           kind->audit_is_clean(c->data, c->size);
}

void gather_end(struct gather *g, struct composed *c)
{
    const struct document_kind *kind = g->document.kind;
    struct why why;

    if (g->peek) {
        g->peek(c, g->arg);
        gather_free(g);
        composed_release(c);
        return;
    }
    if (audit_would_mislead(g, c)) {
        composed_release(c);
        gather_fail(g, gather_audit_fail(g, &why), &why);
        return;
    }
    if (c->err == OK && pins_check_begin(g, c))
        return;
    if (g->done && c->err == OK && kind->is_for_client && kind->is_for_client(c->data, c->size)) {
        g->done = NULL;
        g->failed = reply_fail;
    }
    if (g->req && gather_reads_whole(g) && c->err == OK && c->size >= READ_AT_ONCE_BELOW) {
        turn_await(g, c);
        return;
    }
    if (!g->req || g->done || c->err || !composed_is_packable(c) || !http_accepts_gzip(g->req) ||
        (composed_serves_ranges(c) && http_header(g->req, "range"))) {
        gather_answer(g, c);
        return;
    }
    g->text = c;
    g->wait.done = on_packed;
    struct composed *packed = composed_packed(c, g->worker, &g->wait);
    if (packed)
        on_packed(&g->wait, packed);
}
