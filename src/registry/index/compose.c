/* SPDX-License-Identifier: Apache-2.0 */
/* Composes documents on the pool; composed.c keeps them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/claim.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/registry/reach.h"
#include "pantera/reply/explain.h"
#include "pantera/sign.h"
#include "src/registry/index/compose.h"
#include "src/registry/index/name_owners.h"
#include "src/registry/index/readers.h"

#define DOCUMENT_MOST MIB(256) /* in memory */
#define SPOOL_SOURCES KIB(32)  /* smaller sources get no file for their result */

struct composing {
    struct work work;
    struct worker *worker;
    struct composed *composed;
    struct document document; /* strings are the arena's */
    struct document_request request;
    struct source **sources;
    struct document_source *parts;
    unsigned count;
    bool may_omit;         /* sources that cannot be read */
    struct strbuf omitted; /* their names */
    struct arena arena;    /* of the request */
    struct buf out;
    int fd; /* for a large result; or -1 */
    struct spool spool;
    struct document_answer answer;
    enum err err;
    struct why why;
};

static void name_files(struct composing *m, struct input *result)
{
    struct composed *c = m->composed;
    struct digest_values digests;
    char hex[65];

    c->files = arena_alloc(&c->arena, m->answer.file_count * sizeof *c->files);
    for (unsigned i = 0; i < m->answer.file_count; i++) {
        const struct document_file *f = &m->answer.files[i];
        c->files[i].pub =
            (struct document_file){ arena_strdup(&c->arena, f->name),
                                    arena_strdup(&c->arena, f->content_type), f->from, f->size };
        if (!i || f->from != f[-1].from || f->size != f[-1].size) { /* a file can have several names */
            input_seek(result, f->from);
            input_digest(result, f->size, DIGEST_SHA256, &digests);
        }
        hex_encode(digests.sha256, 32, hex);
        snprintf(c->files[i].etag, sizeof c->files[i].etag, "\"%s\"", hex);
    }
}

static void name_whole(struct composing *m, struct input *result)
{
    bool resumed = m->document.kind->resumed;
    struct digest_values digests;
    char hex[65];

    input_digest(result, result->size, DIGEST_SHA256 | (resumed ? DIGEST_MD5 : 0), &digests);
    /* A second digest, so that no text of an upstream can have the key of another document. */
    sha256(digests.sha256, sizeof digests.sha256, m->composed->packed_key);
    hex_encode(resumed ? digests.md5 : digests.sha256, resumed ? 16 : 32, hex);
    snprintf(m->composed->etag, sizeof m->composed->etag, "\"%s\"", hex);
    if (resumed)
        m->composed->digest =
            arena_printf(&m->composed->arena, "sha-256=:%s:", base64_encode(&m->arena, digests.sha256, 32));
}

static enum err name_result(struct composing *m)
{
    const char *data = m->spool.size ? NULL : m->out.data ? m->out.data : "";
    struct input result;

    input_init(&result, data, m->fd, spool_length(&m->spool, &m->out));
    name_whole(m, &result);
    name_files(m, &result);
    return input_end(&result, OK, &m->why);
}

/* Ends the result of a `compose` that returned `e`. An error of the file explains any other error. */
static enum err result_finish(struct composing *m, enum err e)
{
    if (m->spool.err && m->spool.err != ERR_TOO_BIG)
        return fail(&m->why, m->spool.err, "cannot write the index to the cache folder: %s",
                    m->spool.err == ERR_NO_SPACE ? "its volume is nearly full" : "disk error");
    if (m->spool.err || (!e && buf_err(&m->out)))
        return fail(&m->why, ERR_TOO_BIG, "the index would be larger than %zu MiB",
                    (m->spool.err ? SPOOL_MOST : DOCUMENT_MOST) >> 20);
    return e;
}

static enum err compose_these(struct composing *m, const struct document_source *parts, unsigned count)
{
    buf_free(&m->out);
    buf_init(&m->out, DOCUMENT_MOST);
    m->spool = (struct spool){ .fd = m->fd < 0 || ftruncate(m->fd, 0) ? -1 : m->fd };
    enum err e = reader_compose(&m->request, parts, count, m->composed->key, &m->out, &m->answer, &m->why);
    e = result_finish(m, e);
    for (unsigned i = 0; i < count; i++)
        e = source_blame(&parts[i], e);
    return e;
}

/* Finds the sources that cannot be read by composing each alone, and composes the others. */
static enum err compose_readable(struct composing *m)
{
    struct document_source *good = arena_alloc(&m->arena, m->count * sizeof *good);
    unsigned count = 0;

    for (unsigned i = 0; i < m->count; i++) {
        if (compose_these(m, &m->parts[i], 1) != ERR_UPSTREAM) {
            good[count++] = m->parts[i];
            continue;
        }
        if (m->parts[i].is_private_proxy && m->request.name_owners) /* Others would supply its names. */
            return ERR_UPSTREAM;
        log_warn("registry", "cannot read '%s' from '%s': %s", m->request.path, m->parts[i].repo,
                 m->why.text);
        strbuf_printf(&m->omitted, "%s%s", count < i ? ", " : "", m->parts[i].repo);
    }
    return count ? compose_these(m, good, count) : ERR_UPSTREAM;
}

static void compose_run(struct work *work)
{
    struct composing *m = container_of(work, struct composing, work);
    size_t read = 0;

    for (unsigned i = 0; i < m->count; i++)
        read += source_size(&m->parts[i]);
    if (m->composed->place != PLACE_MEMORY && read >= SPOOL_SOURCES)
        m->fd = spool_file_open(m->worker->config->cache_dir);
    const char *data_dir = cluster_data_dir(m->worker->cluster);
    m->err = owners_load_catalog(m->request.owners, data_dir, &m->arena, &m->why);
    if (!m->err)
        m->err = name_owners_load(m->request.name_owners, data_dir, &m->arena, &m->why);
    if (!m->err)
        m->err = compose_these(m, m->parts, m->count);
    if (m->err == ERR_UNAVAILABLE) { /* usually for lack of memory */
        claim_requeue();
        m->err = compose_these(m, m->parts, m->count);
    }
    if (m->err == ERR_UPSTREAM && m->may_omit && m->count > 1)
        m->err = compose_readable(m);
    if (!m->err)
        m->err = name_result(m);
    if (!m->err)
        composed_take_bytes(m->composed, &m->spool, &m->out, m->worker->config->cache_dir);
    if (m->fd >= 0 && (m->err || !m->spool.size))
        close(m->fd);
    buf_free(&m->out);
}

static const char *kept(struct composed *c, const char *s)
{
    return s ? arena_strdup(&c->arena, s) : NULL;
}

/* When the result changes although its sources stay the same. 0: never. */
static int64_t result_expiry(const struct composing *m)
{
    int64_t expiry_ms = m->answer.refusal_ends_ms, batch_ms = m->answer.batch_ms;

    if (expiry_ms > 0 && batch_ms > 0 && expiry_ms <= INT64_MAX - batch_ms)
        expiry_ms += batch_ms - expiry_ms % batch_ms;
    for (unsigned i = 0; i < m->count; i++) {
        const struct source *s = m->sources[i];
        expiry_ms = clock_earlier(expiry_ms, s->until_ms);
        if (s->policy)
            expiry_ms = clock_earlier(expiry_ms, policy_view_until(s->policy, clock_wall_ms()));
    }
    return clock_earlier(expiry_ms, m->answer.valid_until_ms);
}

static void take_answer(struct composed *c, struct composing *m)
{
    signer_free(c->signer);
    c->signer = NULL;
    c->owners = NULL;
    c->name_owners = NULL;
    composed_set_error(c, m->err, &m->why);
    if (m->omitted.length)
        c->partial = arena_printf(&c->arena, "%s%s%s", c->partial ? c->partial : "", c->partial ? ", " : "",
                                  m->omitted.text);
    c->answer.valid_until_ms = result_expiry(m);
    c->answer.refusal_ends_ms = m->answer.refusal_ends_ms;
    c->answer.file_count = m->err ? 0 : m->answer.file_count;
    for (unsigned i = 0; (m->err == OK || m->err == ERR_NOT_FOUND) && i < m->count; i++)
        recall_end(m->worker, m->sources[i]->repo.id, m->request.kind, m->parts[i].recall, &c->arena,
                   &c->deciding);
    owners_end(m->request.owners, &c->arena, &c->deciding);
    if (m->err == OK)
        name_owners_record(m->request.name_owners, m->worker);
    c->answer.held = kept(c, m->answer.held);
    c->answer.pins = kept(c, m->answer.pins);
    c->answer.waiting = waiting_target_copy(&c->arena, m->answer.waiting);
    c->answer.content_type = kept(c, m->answer.content_type);
    for (unsigned i = 0; i < sizeof m->answer.headers / sizeof *m->answer.headers; i++)
        for (unsigned j = 0; j < 2; j++)
            c->answer.headers[i][j] = kept(c, m->answer.headers[i][j]);
}

static void composing_free(struct composing *m)
{
    buf_free(&m->out);
    free(m->sources);
    free(m->parts);
    arena_release(&m->arena);
    free(m);
}

static void on_composed(struct work *work)
{
    struct composing *m = container_of(work, struct composing, work);

    take_answer(m->composed, m);
    composed_finish(m->composed);
    composing_free(m);
}

static void copy_names(struct composing *m, const struct document *d, const char *repo, const char *base)
{
    struct arena *a = &m->arena;

    m->document.kind = d->kind;
    m->request = (struct document_request){
        .kind = d->kind,
        .repo = arena_strdup(a, repo),
        .base = arena_strdup(a, base),
        .path = arena_strdup(a, d->path),
        .package = d->package ? arena_strdup(a, d->package) : NULL,
        .variant = d->variant ? arena_strdup(a, d->variant) : NULL,
        .withheld = arena_strdup_or_null(a, d->withheld),
        .arena = a,
        .spool = &m->spool,
    };
    m->composed->subject =
        hash_text(arena_printf(a, "%s\n%s\n%s\n%s\n%.200s\n%d", d->kind->name, repo, base, d->path,
                               d->variant ? d->variant : "", d->withheld != NULL));
}

void composed_make(struct composed *c, struct worker *w, const unsigned char key[32],
                   const struct document *d, const char *repo, const char *base, bool whole,
                   struct source **sources, unsigned count)
{
    struct composing *m = calloc(1, sizeof *m);

    check(m != NULL);
    if (memcmp(c->key, key, 32) != 0)
        composed_forget(c);
    arena_init(&m->arena);
    buf_init(&m->out, DOCUMENT_MOST);
    m->fd = -1;
    m->worker = w;
    m->composed = c;
    c->kind = d->kind;
    copy_names(m, d, repo, base);
    m->may_omit = !whole;
    m->omitted = strbuf_in(&m->arena);
    m->request.signer = c->signer;
    m->request.owners = c->owners;
    m->request.name_owners = c->name_owners;
    m->count = count;
    m->sources = calloc(count + 1, sizeof *m->sources);
    m->parts = calloc(count + 1, sizeof *m->parts);
    check(m->sources && m->parts);
    for (unsigned i = 0; i < count; i++) {
        m->sources[i] = sources[i];
        m->parts[i] = sources[i]->pub;
        m->parts[i].reach = reach_copy(&m->arena, d->reach);
    }
    work_submit_parser(WORK_INDEXES, sources_input(m->parts, count), &m->work, &w->loop, compose_run,
                       on_composed);
}
