/* SPDX-License-Identifier: Apache-2.0 */
/* Composes documents on the pool and caches those that were used last. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/sign.h"
#include "src/registry/index/compose.h"

enum { BUCKETS = 1024, ENTRIES = 8192 };
#define CACHE_BYTES MIB(64)
#define DOCUMENT_MOST MIB(256)
#define TRIM_FROM MIB(2) /* after parsing so many bytes, give memory back to the system */

/* The lock guards the cache, and all fields of an entry that can still change. */
static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static struct compose_cache {
    struct composed *buckets[BUCKETS], *newest, *oldest;
    unsigned count, users;
    size_t bytes;
    uint64_t made;
} cache;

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
    struct document_answer answer;
    enum err err;
    struct why why;
};

/* --- the cache --- */

static unsigned bucket_of(const unsigned char key[32])
{
    return (key[0] | (unsigned)key[1] << 8) % BUCKETS;
}

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

void composed_release(struct composed *c)
{
    if (atomic_fetch_sub(&c->refs, 1) > 1)
        return;
    free(c->data);
    signer_free(c->signer);
    arena_release(&c->arena);
    free(c);
}

static void order_remove(struct composed *c)
{
    *(c->newer ? &c->newer->older : &cache.newest) = c->older;
    *(c->older ? &c->older->newer : &cache.oldest) = c->newer;
    c->newer = c->older = NULL;
}

static void order_front(struct composed *c)
{
    c->older = cache.newest;
    c->newer = NULL;
    *(cache.newest ? &cache.newest->newer : &cache.oldest) = c;
    cache.newest = c;
}

static void evict(struct composed *c)
{
    struct composed **at = &cache.buckets[bucket_of(c->key)];

    while (*at != c)
        at = &(*at)->next;
    *at = c->next;
    order_remove(c);
    cache.count--;
    cache.bytes -= c->ready ? c->size : 0;
    c->kept = false;
    composed_release(c);
}

static struct composed *cache_get(const unsigned char key[32])
{
    struct composed *c = cache.buckets[bucket_of(key)];

    while (c && memcmp(c->key, key, 32) != 0)
        c = c->next;
    if (c && c->ready && c->answer.valid_until_ms && clock_wall_ms() >= c->answer.valid_until_ms) {
        evict(c);
        return NULL;
    }
    return c;
}

static void cache_trim(void)
{
    for (struct composed *c = cache.oldest, *newer; c && (cache.bytes > CACHE_BYTES || cache.count > ENTRIES);
         c = newer) {
        newer = c->newer;
        if (c->ready)
            evict(c);
    }
}

void composed_open(void)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    cache.users++;
    uv_mutex_unlock(&lock);
}

void composed_close(void)
{
    uv_mutex_lock(&lock);
    if (--cache.users == 0)
        while (cache.oldest)
            evict(cache.oldest);
    uv_mutex_unlock(&lock);
}

void composed_figures(uint64_t *ret_made, size_t *ret_bytes)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    *ret_made = cache.made;
    *ret_bytes = cache.bytes;
    uv_mutex_unlock(&lock);
}

const struct composed_file *composed_file(const struct composed *c, const char *name)
{
    for (unsigned i = 0; i < c->answer.file_count; i++)
        if (strcmp(c->files[i].pub.name, name) == 0)
            return &c->files[i];
    return NULL;
}

struct composed *composed_with(const struct document_kind *kind, int64_t repo_id, const char *file)
{
    uv_mutex_lock(&lock);
    struct composed *c = cache.newest;
    while (c && !(c->ready && !c->err && c->kind == kind && c->repo_id == repo_id && composed_file(c, file)))
        c = c->older;
    if (c)
        atomic_fetch_add(&c->refs, 1);
    uv_mutex_unlock(&lock);
    return c;
}

/* --- making and waiting --- */

static struct composed *begin(const unsigned char key[32])
{
    struct composed *c = calloc(1, sizeof *c);
    struct composed **bucket = &cache.buckets[bucket_of(key)];

    check(c != NULL);
    arena_init(&c->arena);
    memcpy(c->key, key, 32);
    c->refs = 2; /* of the cache and of the maker */
    c->kept = true;
    c->next = *bucket;
    *bucket = c;
    order_front(c);
    cache.count++;
    return c;
}

struct composed *composed_join(const unsigned char key[32], struct compose_wait *wait, struct loop *home,
                               struct composed **ret_make)
{
    struct composed *c;

    *ret_make = NULL;
    uv_mutex_lock(&lock);
    c = cache_get(key);
    if (c && c->ready) {
        order_remove(c);
        order_front(c);
        atomic_fetch_add(&c->refs, 1);
    } else {
        if (!c)
            c = *ret_make = begin(key);
        wait->home = home;
        wait->next = c->waiting;
        c->waiting = wait;
        c = NULL;
    }
    uv_mutex_unlock(&lock);
    return c;
}

static void on_told(struct task *task)
{
    struct compose_wait *wait = container_of(task, struct compose_wait, task);

    wait->done(wait, wait->composed);
}

/* The result is final: wakes all waiting requests and drops the maker's reference. */
static void finish(struct composed *c)
{
    uv_mutex_lock(&lock);
    c->ready = true;
    if (c->kept) {
        cache.bytes += c->size;
        if (c->err && c->err != ERR_NOT_FOUND) /* the error may be temporary */
            evict(c);
        else
            cache_trim();
    }
    for (struct compose_wait *wait = c->waiting, *next; wait; wait = next) {
        next = wait->next;
        atomic_fetch_add(&c->refs, 1);
        wait->composed = c;
        wait->task.run = on_told;
        loop_post(wait->home, &wait->task);
    }
    c->waiting = NULL;
    uv_mutex_unlock(&lock);
    composed_release(c);
}

void composed_fail(struct composed *c, enum err e, const struct why *why)
{
    c->err = e;
    c->why = *why;
    uv_mutex_lock(&lock);
    if (c->kept) /* a source failed: the next request has to try again */
        evict(c);
    uv_mutex_unlock(&lock);
    finish(c);
}

/* --- making --- */

static void name_files(struct composing *m)
{
    struct composed *c = m->composed;
    unsigned char digest[32];
    char hex[65];

    c->files = arena_alloc(&c->arena, (m->answer.file_count + 1) * sizeof *c->files);
    for (unsigned i = 0; i < m->answer.file_count; i++) {
        const struct document_file *f = &m->answer.files[i];
        c->files[i].pub =
            (struct document_file){ arena_strdup(&c->arena, f->name),
                                    arena_strdup(&c->arena, f->content_type), f->from, f->size };
        sha256(m->out.data + f->from, f->size, digest);
        hex_encode(digest, 32, hex);
        snprintf(c->files[i].etag, sizeof c->files[i].etag, "\"%s\"", hex);
    }
}

static void name_result(struct composing *m)
{
    const char *data = m->out.data ? m->out.data : "";
    bool resumed = m->document.kind->resumed;
    struct digester *d = digester_new(DIGEST_SHA256 | (resumed ? DIGEST_MD5 : 0));
    struct digest_values digests;
    char hex[65];

    digester_update(d, data, m->out.length);
    digester_final(d, &digests);
    digester_free(d);
    hex_encode(resumed ? digests.md5 : digests.sha256, resumed ? 16 : 32, hex);
    snprintf(m->composed->etag, sizeof m->composed->etag, "\"%s\"", hex);
    if (resumed)
        m->composed->digest =
            arena_printf(&m->composed->arena, "sha-256=:%s:", base64_encode(&m->arena, digests.sha256, 32));
}

static enum err compose_these(struct composing *m, const struct document_source *parts, unsigned count)
{
    buf_free(&m->out);
    buf_init(&m->out, DOCUMENT_MOST);
    m->answer = (struct document_answer){ 0 };
    budget_begin(0);
    for (unsigned i = 0; i < count; i++)
        source_add_to_budget(&parts[i]);
    enum err e = m->document.kind->compose(&m->request, parts, count, &m->out, &m->answer, &m->why);
    e = budget_end(e, "the index", &m->why);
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
        log_warn("registry", "'%s' of '%s' cannot be read: %s", m->request.path, m->parts[i].repo,
                 m->why.text);
        strbuf_printf(&m->omitted, "%s%s", count < i ? ", " : "", m->parts[i].repo);
    }
    return count ? compose_these(m, good, count) : ERR_UPSTREAM;
}

static void compose_run(struct work *work)
{
    struct composing *m = container_of(work, struct composing, work);
    size_t read = 0;

    m->err = compose_these(m, m->parts, m->count);
    if (m->err == ERR_UPSTREAM && m->may_omit && m->count > 1)
        m->err = compose_readable(m);
    if (!m->err && buf_err(&m->out))
        m->err = fail(&m->why, ERR_TOO_BIG, "the document would be larger than %zu MiB", DOCUMENT_MOST >> 20);
    if (!m->err)
        name_result(m);
    if (!m->err)
        name_files(m);
    for (unsigned i = 0; i < m->count; i++) {
        read += m->parts[i].size;
        m->err = source_blame(&m->parts[i], m->err); /* also for a result that is too large */
    }
    if (read >= TRIM_FROM)
        malloc_trim(0);
}

static const char *kept(struct composed *c, const char *s)
{
    return s ? arena_strdup(&c->arena, s) : NULL;
}

static void take_answer(struct composed *c, struct composing *m)
{
    signer_free(c->signer);
    c->signer = NULL;
    c->err = m->err;
    c->why = m->why;
    if (m->omitted.length)
        c->partial = arena_printf(&c->arena, "%s%s%s", c->partial ? c->partial : "", c->partial ? ", " : "",
                                  m->omitted.text);
    c->answer.valid_until_ms = m->answer.valid_until_ms;
    c->answer.file_count = m->err ? 0 : m->answer.file_count;
    for (unsigned i = 0; i < m->count; i++) {
        const struct policy_view *v = m->sources[i]->policy;
        int64_t ends[] = { v ? policy_view_until(v, clock_wall_ms()) : 0, m->sources[i]->until_ms };
        for (unsigned j = 0; j < 2; j++)
            if (ends[j] && (!c->answer.valid_until_ms || ends[j] < c->answer.valid_until_ms))
                c->answer.valid_until_ms = ends[j];
    }
    c->answer.content_type = kept(c, m->answer.content_type);
    for (unsigned i = 0; i < sizeof m->answer.headers / sizeof *m->answer.headers; i++)
        for (unsigned j = 0; j < 2; j++)
            c->answer.headers[i][j] = kept(c, m->answer.headers[i][j]);
    if (!m->err)
        c->data = buf_detach(&m->out, &c->size);
}

static void composing_free(struct composing *m)
{
    for (unsigned i = 0; i < m->count; i++)
        source_free(m->sources[i]);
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
    uv_mutex_lock(&lock);
    cache.made++;
    uv_mutex_unlock(&lock);
    finish(m->composed);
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
        .arena = a,
    };
}

void composed_make(struct composed *c, struct worker *w, const unsigned char key[32],
                   const struct document *d, const char *repo, const char *base, bool whole,
                   struct source **sources, unsigned count)
{
    struct composing *m = calloc(1, sizeof *m);

    check(m != NULL);
    uv_mutex_lock(&lock);
    if (c->kept && memcmp(c->key, key, 32) != 0)
        evict(c);
    uv_mutex_unlock(&lock);
    arena_init(&m->arena);
    buf_init(&m->out, DOCUMENT_MOST);
    m->worker = w;
    m->composed = c;
    c->kind = d->kind;
    copy_names(m, d, repo, base);
    m->may_omit = !whole;
    m->omitted = strbuf_in(&m->arena);
    m->request.signer = c->signer;
    m->count = count;
    m->sources = calloc(count + 1, sizeof *m->sources);
    m->parts = calloc(count + 1, sizeof *m->parts);
    check(m->sources && m->parts);
    for (unsigned i = 0; i < count; i++) {
        m->sources[i] = sources[i];
        m->parts[i] = sources[i]->pub;
    }
    work_submit(&m->work, &w->loop, compose_run, on_composed);
}
