/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/uploads.c: stand-ins around src/packages/publish/publish.c. They give it the body of the
 * input, and write what `inspect` has accepted into the documents and suites of the node. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json_depth.h"
#include "src/packages/publish/publication.h"
#include "src/packages/suite/suite_build.h"
#include "tests/fuzz/harness/node.h"

/* --- the body --- */

STAND_IN(void, http_body_read, struct http_request *req, int64_t limit, http_chunk_cb *on_chunk, void *arg)
{
    enum { CHUNK = 100 }; /* so that boundaries fall into every kind of token */
    const struct packed *body = node_body();

    for (size_t at = 0; at < body->size; at += CHUNK)
        on_chunk(req, body->data + at, body->size - at < CHUNK ? body->size - at : CHUNK, OK, arg);
    on_chunk(req, NULL, 0, OK, arg);
}

STAND_IN(void, http_body_collect, struct http_request *req, size_t limit, http_body_cb *done, void *arg)
{
    const struct packed *body = node_body();

    done(req, arena_memdup(&req->arena, body->data, body->size + 1), body->size,
         body->size > limit ? ERR_TOO_BIG : OK, arg);
}

STAND_IN(int64_t, http_body_limit_exceeded, struct http_request *req)
{
    return -1; /* The limit only adds a detail to an error message. */
}

/* --- stages --- */

struct stage {
    struct buf bytes;
    unsigned kinds;
    struct digest_values digests;
};

STAND_IN(struct stage *, stage_new, struct worker *w, const struct repo *repo, int64_t expected,
         int64_t limit, unsigned kinds)
{
    struct stage *s = calloc(1, sizeof *s);

    check(s != NULL);
    buf_init(&s->bytes, limit < 0 ? SIZE_MAX / 2 : (size_t)limit);
    s->kinds = kinds | DIGEST_SHA256;
    return s;
}

STAND_IN(bool, stage_write, struct stage *s, const void *data, size_t size,
         void (*on_room)(struct stage *s, void *arg), void *arg)
{
    (void)buf_add(&s->bytes, data, size);
    return true;
}

static enum err stage_seal(struct stage *s)
{
    struct digester *d = digester_new(s->kinds);

    digester_update(d, s->bytes.data, s->bytes.length);
    digester_final(d, &s->digests);
    digester_free(d);
    return buf_err(&s->bytes);
}

STAND_IN(void, stage_finish, struct stage *s, stage_cb *done, void *arg)
{
    done(s, stage_seal(s), &(struct why){ "" }, arg);
}

STAND_IN(void, stage_body, struct http_request *req, const struct repo *repo, int64_t limit, unsigned kinds,
         stage_tap *tap, stage_body_cb *done, void *arg)
{
    struct stage *s = stand_in_stage_new(NULL, repo, -1, limit, kinds);

    (void)buf_add(&s->bytes, node_body()->data, node_body()->size);
    done(req, s, stage_seal(s), &(struct why){ "" }, arg);
}

STAND_IN(void, stage_look, struct stage *s, int64_t limit, stage_look_fn *look, stage_looked_cb *done,
         void *arg)
{
    int fd = node_descriptor(s->bytes.data, s->bytes.length);
    struct why why = { "" };
    enum err e = look(fd, &why, arg);

    close(fd);
    done(e, &why, arg);
}

STAND_IN(int64_t, stage_size, const struct stage *s)
{
    return (int64_t)s->bytes.length;
}

STAND_IN(const struct digest_values *, stage_digests, const struct stage *s)
{
    return &s->digests;
}

STAND_IN(void, stage_drop, struct stage *s)
{
    if (s)
        buf_free(&s->bytes);
    free(s);
}

/* --- after `inspect` --- */

/* What the server stores must leave room for the levels that indexes and operations add. */
static void depth_check(const char *text, size_t size)
{
    check(size == 0 || *text != '{' || !json_text_is_deeper(text, size, JSON_DEPTH_WRAPPED));
}

static enum err document_write(struct upload *u, const struct package_document *kind, struct why *why)
{
    const struct packed *old = node_find(u->document, false);
    struct buf out;

    buf_init(&out, kind->limit);
    enum err e = kind->change(u, old ? old->data : NULL, old ? old->size : 0, &out, why);
    depth_check(out.data, out.length);
    if (!e && out.length)
        node_store(u->document, out.data, out.length);
    buf_free(&out);
    return e == ERR_AGAIN ? OK : e;
}

static void suite_file_load(struct suite_file *f)
{
    const struct packed *stored = node_find(f->path, false);

    f->state = stored ? FILE_HERE : FILE_MISSING;
    if (!stored)
        return;
    buf_init(&f->data, stored->size);
    (void)buf_add(&f->data, stored->data, stored->size);
}

static enum err suite_write(const struct suite_kind *kind, const struct upload *u, const char *package,
                            struct why *why)
{
    struct suite_make m = { .kind = kind,
                            .repo = u->repo,
                            .config = json_deep_copy(u->config),
                            .signer = node_signer(),
                            .now_ms = u->released_ms,
                            .rows = &(struct index_queue_row){ package, 1 },
                            .row_count = 1 };
    enum err e;

    arena_init(&m.arena);
    while ((e = suite_make(&m, why)) == ERR_AGAIN)
        for (unsigned i = 0; i < m.file_count; i++)
            if (m.files[i]->state == FILE_WANTED)
                suite_file_load(m.files[i]);
    for (unsigned i = 0; !e && i < m.output_count; i++) {
        const struct suite_output *out = &m.outputs[i];
        node_store(out->path, out->data.data, out->data.length);
        if (out->alias)
            node_store(out->alias, out->data.data, out->data.length);
    }
    suite_make_free(&m);
    return e;
}

enum err node_suite_write(const struct upload *u, struct why *why)
{
    const struct suite_kind *suite = format_suite(node.repo.format);
    const char *package = releases_package(&node.arena, u->document);

    return suite && package ? suite_write(suite, u, package, why) : OK;
}

static void hosted_add(const struct upload *u)
{
    struct hosted *h = arena_alloc(&node.arena, sizeof *h);

    *h = (struct hosted){ .repo = node.repo,
                          .package = arena_strdup(&node.arena, u->package),
                          .document = arena_strdup(&node.arena, u->document),
                          .next = node.hosted };
    node.hosted = h;
}

static enum err upload_verify(int fd, struct why *why, void *arg)
{
    struct publication *p = arg;

    return verify_run(p, fd, p->upload.file_size, why);
}

static void on_verified(enum err e, const struct why *why, void *arg)
{
    if (e != OK)
        publication_end(arg, e, why);
    else
        publication_enter(arg, COMPARE);
}

/* The upload also plays the stored file that it accompanies. */
STAND_IN(void, companion_verify, struct publication *p)
{
    stage_look(p->file, INT64_MAX, upload_verify, on_verified, p);
}

/* Takes the place of store.c. publish.compare does not run, because it reads rows. */
STAND_IN(void, compare_enter, struct publication *p)
{
    struct upload *u = &p->upload;
    struct why why = { "" };

    node.outcome.inspected++;
    if (!p->document && u->release.entry && !p->kind->accompanies) {
        p->document = &releases_replaced;
        u->document = releases_path(&u->arena, u->package);
    }
    check(!u->document || p->document);
    if (u->release.entry)
        depth_check(u->release.entry, strlen(u->release.entry));
    enum err e = u->document ? document_write(u, p->document, &why) : OK;
    if (!e)
        e = node_suite_write(u, &why);
    if (!e && u->document && u->package)
        hosted_add(u);
    publication_end(p, e, &why);
}
