/* SPDX-License-Identifier: Apache-2.0 */
/* Reading from the `s3` store. A cached object comes as a descriptor, others are streamed from the
 * server. An interrupted answer continues at the byte where it stopped (s3_call.c). There are two
 * buffers: the sink holds one while the other fills, and when both are full the connection is
 * paused. The first reader of a whole object also writes it into the cache: then a buffer is free
 * when both the sink and the cache have finished with it.
 *
 * The call reads the verifier's span, which can be longer than the requested part. The sink never gets the
 * end of a wrong block, and gets its last piece only after all of the span has matched.
 *
 * Of a large object, this call reads only the first range, and what s3_ahead.c leaves at the end. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "file_get.h"
#include "s3_ahead.h"
#include "verifier.h"

enum {
    PIECE_BYTES = 128 << 10,
    CACHE_WAIT_MS = 2000, /* a reader waits so long for the cache's scan, unless the store is down */
    CACHE_POLL_MOST_MS = 50,
};

struct piece {
    char *data;
    size_t size;
};

struct s3_get {
    struct s3_call call;
    struct s3_ahead ahead;
    struct task later;
    struct s3_delay poll; /* while the cache is being scanned */
    unsigned waited_ms;
    int64_t size; /* of the whole object */
    struct work work;
    struct s3_store *store;
    struct blob_get *get; /* NULL: closed */
    struct piece fill, out;
    struct piece last;       /* the sink's last piece, while it waits for the verdict */
    bool sink_has, pool_has; /* the sink or the pool still needs `out` */
    bool calling, paused, in_sink, later_posted, ended, polling;
    struct cache_fill *tee;
    enum { TEE_WRITE, TEE_LAST, TEE_DISCARD } tee_job;
    struct verifier verifier;
    bool verifies;
    int64_t position; /* in the object, of the next piece */
    bool is_damaged;  /* The pool sets it too, so use it only while `pool_has` is false. */
    enum err err;
    struct why why;
};

static void pump(struct s3_get *g);

static void get_free(struct s3_get *g)
{
    struct s3_store *s = g->store;
    free(g->fill.data);
    free(g->out.data);
    free(g->last.data);
    verifier_release(&g->verifier);
    free(g);
    s3_unref(s);
}

/* --- the digest and the cache, on the pool --- */

static void tee_write(struct s3_get *g)
{
    g->is_damaged = !verifier_check_digest(&g->verifier, g->out.data, g->out.size);
    if (g->tee)
        cache_fill_write(g->tee, g->out.data, g->out.size);
}

static void tee_run(struct work *work)
{
    struct s3_get *g = container_of(work, struct s3_get, work);
    if (g->tee_job == TEE_WRITE || g->tee_job == TEE_LAST)
        tee_write(g);
    if (!g->tee || g->tee_job == TEE_WRITE)
        return;
    if (g->is_damaged)
        cache_fill_reject(g->tee);
    else if (g->tee_job == TEE_DISCARD)
        cache_fill_discard(g->tee);
    else
        cache_fill_commit(g->tee, g->verifies ? FILL_VERIFIED : FILL_UNVERIFIED);
}

static void on_teed(struct work *work)
{
    struct s3_get *g = container_of(work, struct s3_get, work);
    g->pool_has = false;
    if (g->tee_job != TEE_WRITE)
        g->tee = NULL;
    if (g->tee_job == TEE_LAST && g->get && g->verifier.digester && !g->is_damaged) {
        blob_note_checksums(&g->store->base, g->get->key, &g->verifier.found);
        blob_note_condition(&g->store->base, g->get->key, BLOB_INTACT);
    }
    pump(g);
}

static void tee_submit(struct s3_get *g, int job)
{
    g->tee_job = job;
    g->pool_has = true;
    work_submit(&g->work, g->store->base.loop, tee_run, on_teed);
}

/* --- the sink's side --- */

static void on_later(struct task *task)
{
    struct s3_get *g = container_of(task, struct s3_get, later);
    g->later_posted = false;
    pump(g);
}

static void post_pump(struct s3_get *g)
{
    if (g->later_posted)
        return;
    g->later_posted = true;
    g->later.run = on_later;
    loop_post(g->store->base.loop, &g->later);
}

static void sink_give(struct s3_get *g, const char *data, size_t size)
{
    g->sink_has = true;
    g->in_sink = true; /* keeps `g` if the callback closes it */
    g->get->sink->on_data(g->get, data, size, g->get->arg);
    g->in_sink = false;
}

/* Gives the sink the requested bytes of `out`, which begins at `start`. */
static void sink_offer(struct s3_get *g, int64_t start)
{
    int64_t wanted_end = g->get->offset + g->get->length;
    int64_t first = MAX(start, g->get->offset), end = MIN(g->position, wanted_end);
    if (first >= end)
        return;
    const char *data = g->out.data + (first - start);
    size_t size = (size_t)(end - first);
    if (end < wanted_end || !g->verifies) {
        sink_give(g, data, size);
        return;
    }
    g->last = (struct piece){ malloc(size), size };
    check(g->last.data != NULL);
    memcpy(g->last.data, data, size);
}

static void deliver(struct s3_get *g)
{
    struct piece full = g->fill;
    int64_t start = g->position;
    g->fill = g->out;
    g->fill.size = 0;
    g->out = full;
    g->position += (int64_t)full.size;
    g->is_damaged = !verifier_check_blocks(&g->verifier, full.data, full.size);
    if (g->is_damaged)
        return;
    if (g->tee || g->verifier.digester)
        tee_submit(g, g->position == g->verifier.end ? TEE_LAST : TEE_WRITE);
    if (g->paused) {
        g->paused = false;
        s3_call_resume(&g->call);
    }
    sink_offer(g, start);
}

static void sink_end(struct s3_get *g)
{
    g->ended = true;
    if (g->is_damaged)
        g->err = fail(&g->why, ERR_DIGEST_MISMATCH, "its content does not match its digest");
    if (g->err == ERR_DIGEST_MISMATCH || g->err == ERR_NOT_FOUND)
        blob_note_condition(&g->store->base, g->get->key,
                            g->err == ERR_NOT_FOUND ? BLOB_MISSING : BLOB_DAMAGED);
    g->get->sink->on_end(g->get, g->err, &g->why, g->get->arg);
}

/* After a close: waits until nothing runs, discards the unfinished cache file, frees the memory. */
static void wind_down(struct s3_get *g)
{
    if (g->calling || g->later_posted || g->in_sink || g->pool_has)
        return;
    if (g->tee)
        tee_submit(g, TEE_DISCARD);
    else
        get_free(g);
}

static void rest_read(struct s3_get *g);

static bool is_idle(const struct s3_get *g)
{
    return g->get && !g->sink_has && !g->pool_has && !g->ended;
}

static void pump(struct s3_get *g)
{
    if (g->calling && g->call.received > 0) /* the object exists, so further requests are worth their cost */
        s3_ahead_start(&g->ahead);
    if (g->get && !g->calling && g->fill.size == 0)
        rest_read(g);
    while (is_idle(g) && !g->is_damaged && g->fill.size > 0)
        deliver(g);
    if (is_idle(g) && !g->is_damaged && g->last.size > 0 && g->position == g->verifier.end) {
        size_t size = g->last.size;
        g->last.size = 0;
        sink_give(g, g->last.data, size);
    }
    if (!g->get)
        wind_down(g);
    else if (is_idle(g) && (g->is_damaged || (!g->calling && !g->ahead.first && g->fill.size == 0)))
        sink_end(g); /* Closing cancels the rest, and discards the cache's file. */
}

/* --- the server's side --- */

static bool on_data(struct s3_call *c, const void *data, size_t size)
{
    struct s3_get *g = container_of(c, struct s3_get, call);
    if (g->fill.size + size > PIECE_BYTES && g->fill.size > 0) {
        g->paused = true; /* these bytes come again */
        return false;
    }
    if (!g->fill.data)
        g->fill.data = malloc(PIECE_BYTES);
    if (!g->fill.data) {
        s3_call_cancel(c);
        return true;
    }
    memcpy(g->fill.data + g->fill.size, data, size);
    g->fill.size += size;
    if (g->get)
        post_pump(g);
    return true;
}

static void on_done(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_get *g = container_of(c, struct s3_get, call);
    g->calling = false;
    g->err = e;
    g->why = *why;
    if (e != OK)
        s3_ahead_stop(&g->ahead);
    bool ignores_range = c->ranged && c->status == 200 && c->received == 0;
    if (ignores_range && c->offset == 0 && g->ahead.end == g->size)
        g->ahead.next = 0; /* rest_read asks for the whole object, which needs no range */
    if (g->get)
        post_pump(g);
    else
        wind_down(g);
}

static void on_ahead_ready(struct s3_ahead *ahead)
{
    post_pump(container_of(ahead, struct s3_get, ahead));
}

/* Goes on after the first range: with the ranges that were read ahead, and then with one more call. */
static void rest_read(struct s3_get *g)
{
    struct s3_ahead *a = &g->ahead;
    if (a->first) {
        if (!g->fill.data)
            g->fill.data = malloc(PIECE_BYTES);
        check(g->fill.data != NULL);
        g->fill.size = s3_ahead_read(a, g->fill.data, PIECE_BYTES);
    }
    if (a->first || a->next == a->end)
        return;
    const struct s3_call earlier = g->call;
    s3_call_prepare(&g->call, g->store, "GET", earlier.key, on_done);
    g->call.ranged = a->end - a->next != g->size;
    g->call.continues = true;
    g->call.object_size = g->size;
    g->call.offset = a->next;
    g->call.length = a->end - a->next;
    g->call.on_data = on_data;
    a->next = a->end;
    g->calling = true;
    s3_call_start(&g->call);
}

static void call_divide(struct s3_get *g)
{
    g->ahead = (struct s3_ahead){ .store = g->store,
                                  .key = g->call.key,
                                  .object_size = g->size,
                                  .next = g->call.offset + S3_RANGE_BYTES,
                                  .end = g->call.offset + g->call.length,
                                  .on_ready = on_ahead_ready };
    g->call.ranged = true;
    g->call.length = S3_RANGE_BYTES;
}

/* --- the public side --- */

static void choose_source(struct s3_get *g);

static void on_poll(struct s3_delay *d)
{
    struct s3_get *g = container_of(d, struct s3_get, poll);
    g->polling = false;
    choose_source(g);
}

/* True: choose_source runs again. */
static bool await_scan(struct s3_get *g)
{
    struct s3_store *s = g->store;
    if (blob_cache_is_scanned(s->cache) ||
        (g->waited_ms >= CACHE_WAIT_MS && !blob_is_down(&s->base, BLOB_READ)))
        return false;
    unsigned ms = g->waited_ms / 4 < CACHE_POLL_MOST_MS ? g->waited_ms / 4 + 1 : CACHE_POLL_MOST_MS;
    g->waited_ms += ms;
    g->polling = true;
    s3_delay_start(s, &g->poll, ms, on_poll);
    return true;
}

static void stream_begin(struct s3_get *g)
{
    struct blob_get *get = g->get;
    /* The blocks of a range may be right, but they must not complete a download that has wrong ones. */
    g->is_damaged = get->is_suspect && get->length < get->size;
    if (g->is_damaged || (get->length == 0 && get->size > 0)) { /* nothing to ask for */
        post_pump(g);
        return;
    }
    get->sends_unverified = true;
    g->verifies = verifier_init(&g->verifier, get, VERIFY_THOROUGHLY);
    g->position = g->call.offset = g->verifier.first;
    g->call.length = g->verifier.end - g->verifier.first;
    g->call.ranged = g->call.length != g->size;
    if (g->store->cache && !get->sink->skips_cache && !g->call.ranged && g->size > 0)
        g->tee = blob_cache_fill(g->store->cache, get->key, (uint64_t)g->size);
    if (g->call.length >= S3_AHEAD_FROM)
        call_divide(g);
    g->calling = true;
    s3_call_start(&g->call);
}

static void choose_source(struct s3_get *g)
{
    struct blob_get *get = g->get;
    struct blob_cache *cache = get->skips_cache ? NULL : g->store->cache;
    int fd = cache ? blob_cache_get(cache, get->key) : -1;
    if (cache && fd < 0) {
        if (await_scan(g))
            return;
        fd = blob_cache_get(cache, get->key); /* the scan may have just ended */
    }
    if (fd < 0) {
        stream_begin(g);
        return;
    }
    get->impl = NULL;
    get_free(g);
    file_get_begin(get, fd, FILE_IS_COPY);
}

enum err s3_get_open(struct blob_get *get, struct why *why)
{
    struct s3_get *g = calloc(1, sizeof *g);
    check(g != NULL);
    g->store = s3_of(get->store);
    s3_ref(g->store);
    g->get = get;
    g->size = get->size;
    get->impl = g;
    s3_call_prepare(&g->call, g->store, "GET", get->key, on_done);
    g->call.object_size = get->size;
    g->call.on_data = on_data;
    choose_source(g);
    return OK;
}

void s3_get_more(struct blob_get *get)
{
    struct s3_get *g = get->impl;
    g->sink_has = false;
    post_pump(g);
}

void s3_get_close(struct blob_get *get)
{
    struct s3_get *g = get->impl;
    g->get = NULL;
    g->sink_has = false;
    s3_ahead_stop(&g->ahead);
    if (g->polling)
        s3_delay_cancel(g->store, &g->poll);
    if (g->calling)
        s3_call_cancel(&g->call);
    wind_down(g);
}

/* --- is it there --- */

struct s3_check {
    struct s3_call call;
    struct blob_check *check;
};

static bool on_check_data(struct s3_call *c, const void *data, size_t size)
{
    return true;
}

static void on_check_done(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_check *x = container_of(c, struct s3_check, call);
    struct blob_check *check = x->check;
    free(x);
    blob_check_end(check, e, why);
}

/* Requests the last byte instead of a HEAD: only an answer with a body tells whether the
 * object or the bucket is missing, and the byte exists only if the object is long enough.
 * Longer objects pass. */
void s3_check(struct blob_store *s, struct blob_check *c)
{
    struct s3_check *x = c->size > 0 ? calloc(1, sizeof *x) : NULL;
    if (!x) {
        blob_check_end(c, c->size > 0 ? ERR_UNAVAILABLE : OK, NULL);
        return;
    }
    x->check = c;
    s3_call_prepare(&x->call, s3_of(s), "GET", c->key, on_check_done);
    x->call.brief = c->brief;
    x->call.ranged = true;
    x->call.offset = c->size - 1;
    x->call.length = 1;
    x->call.on_data = on_check_data;
    s3_call_start(&x->call);
}
