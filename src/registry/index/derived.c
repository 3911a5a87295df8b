/* SPDX-License-Identifier: Apache-2.0 */
/* Takes a derived source (derived.h) from the cache of composed documents. The stored bytes are read only if
 * the cache lacks it:
 *
 *     derived_read → on_stored → composed_make → on_made
 *
 * If the result is cached, or another request is making it, only on_made runs. The result depends on nothing
 * but the stored bytes, so its `compose` must not ask the policy. */
#include "src/registry/index/derived.h"

#include "pantera/base/gen.h"
#include "pantera/base/digest.h"
#include "src/registry/index/compose.h"

struct derived {
    struct source *source;
    unsigned char key[32];
    struct compose_wait wait;
    struct composed *making; /* set if we have to make it */
    struct composed *result;
    source_cb *done;
    void *arg;
};

static void derived_key(struct derived *x)
{
    struct source *s = x->source;
    const struct document *d = s->document;
    const char *names = arena_printf(&s->arena, "derived\n%s\n%s\n%s\n%s\n", d->kind->name, s->pub.repo,
                                     d->path, d->variant ? d->variant : "");
    struct buf b;

    buf_init(&b, MIB(1));
    (void)buf_puts(&b, names);
    (void)buf_add(&b, s->sha256, sizeof s->sha256);
    if (s->document->kind->parts) /* A purge removes them. */
        buf_u64(&b, gen_get(GEN_PURGE, (uint64_t)s->repo.id));
    sha256(b.data, b.length, x->key);
    buf_free(&b);
}

/* Takes the reference to `c`. */
static void on_made(struct compose_wait *wait, struct composed *c)
{
    struct derived *x = container_of(wait, struct derived, wait);
    struct source *s = x->source;

    source_drop_stored(s);
    x->result = c;
    s->read = true;
    s->outcome.err = c->err;
    s->outcome.why = *c->why;
    s->pub.data = c->data ? c->data : "";
    s->pub.size = c->size;
    s->pub.in_file = c->file != NULL;
    s->pub.fd = c->file ? c->file->fd : -1;
    x->done(s, x->arg);
}

static void on_stored(struct source *s, void *arg)
{
    struct derived *x = arg;

    if (s->outcome.err) {
        composed_fail(x->making, s->outcome.err, &s->outcome.why);
        return;
    }
    derived_key(x); /* again: the bytes may have changed */
    x->making->place = s->document->kind->streamed || s->document->kind->has_large_result
                           ? PLACE_MEMORY_OR_OWN_FILE
                           : PLACE_MEMORY;
    composed_make(x->making, s->worker, x->key, s->document, s->pub.repo, "", false, &s, 1);
}

void derived_read(struct source *s, source_cb *done, void *arg)
{
    struct derived *x = s->derived = arena_alloc(&s->arena, sizeof *x);

    *x = (struct derived){ .source = s, .wait.done = on_made, .done = done, .arg = arg };
    derived_key(x);
    struct composed *cached = composed_join(x->key, &x->wait, &s->worker->loop, &x->making);
    if (cached)
        on_made(&x->wait, cached);
    else if (x->making)
        source_read_stored(s, on_stored, x);
}

void derived_free(struct source *s)
{
    if (!s->derived || !s->derived->result)
        return;
    s->pub.in_file = false; /* the descriptor belongs to the result */
    composed_release(s->derived->result);
}
