/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads one file of a source of advisories. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/spool.h"
#include "pantera/meta/policy/block.h"
#include "src/jobs/advisories/advisories.h"

enum { LOOK_MS = 5, FETCH_MS_MAX = 3600 * 1000 };

struct feed_transfer {
    struct upstream_request request;
    struct job *job;
    struct feed_fetch *fetch;
    size_t size;
    bool is_stopped, is_done;
    enum err err; /* why it was stopped; OK: the text is long enough */
    struct why *why;
};

struct url_verdict {
    const char *url;
    struct why *why;
    enum err err;
};

static void url_evaluate(const struct block *b, void *arg)
{
    struct url_verdict *v = arg;

    if (b->until_ms > clock_wall_ms() && strncmp(v->url, b->key, strlen(b->key)) == 0)
        v->err = fail(v->why, ERR_FORBIDDEN, "%.80s is blocked: %.130s", b->package, b->reason);
}

static enum err feed_may_ask(struct upstream_request *r, const char *url, struct why *why)
{
    const struct feed_transfer *t = r->arg;
    struct url_verdict verdict = { url, why, OK };

    blocks_of(t->job->worker.reader, BLOCK_UPSTREAM, NULL, url_evaluate, &verdict);
    return verdict.err;
}

static void feed_head(struct upstream_request *r)
{
    struct feed_fetch *f = ((struct feed_transfer *)r->arg)->fetch;
    const char *etag = upstream_header(r, "etag"), *date = upstream_header(r, "last-modified");

    f->condition[0] = 0;
    if (etag)
        snprintf(f->condition, sizeof f->condition, "If-None-Match: %s", etag);
    else if (date)
        snprintf(f->condition, sizeof f->condition, "If-Modified-Since: %s", date);
}

static bool feed_data(struct upstream_request *r, const void *data, size_t size)
{
    struct feed_transfer *t = r->arg;
    struct buf *text = t->fetch->text;

    if (t->is_stopped)
        return false;
    t->size += size;
    errno = ENOSPC; /* the reason of a short write */
    if (text)
        t->err = buf_add(text, data, t->size > text->limit ? text->limit - text->length : size);
    else if (t->size > SPOOL_MOST)
        t->err = fail(t->why, ERR_TOO_BIG, "the archive is larger than %d MiB", (int)(SPOOL_MOST >> 20));
    else if (write(t->fetch->fd, data, size) != (ssize_t)size)
        t->err = fail(t->why, ERR_IO, "cannot store the archive: %s", strerror(errno));
    t->is_stopped = t->err != OK || (text && t->size > text->limit);
    return true;
}

static void feed_done(struct upstream_request *r)
{
    ((struct feed_transfer *)r->arg)->is_done = true;
}

static enum err feed_wait(struct feed_transfer *t)
{
    uint64_t end_ms = clock_mono_ms() + FETCH_MS_MAX;
    enum err e = OK;

    while (e == OK && !t->is_done && !t->is_stopped) {
        job_pause(t->job, LOOK_MS);
        e = job_step(t->job, t->why);
        if (e == OK && clock_mono_ms() > end_ms)
            e = fail(t->why, ERR_UPSTREAM_TIMEOUT, "the download took more than an hour");
    }
    if (!t->is_done)
        upstream_cancel(&t->request);
    while (!t->is_done)
        job_pause(t->job, LOOK_MS);
    if (e != OK)
        return e;
    if (t->is_stopped)
        return t->err;
    *t->why = t->request.why;
    return t->request.err;
}

enum err feed_fetch(struct job *j, struct upstream *upstream, struct feed_fetch *fetch, struct why *why)
{
    const char *headers[] = { *fetch->condition ? fetch->condition : NULL, NULL },
               *slash = strrchr(fetch->url, '/');
    const struct upstream_remote remote = { .url = arena_strndup(&j->arena, fetch->url,
                                                                 (size_t)(slash - fetch->url)) };
    struct feed_transfer t = { .job = j, .fetch = fetch, .why = why };

    t.request = (struct upstream_request){ .remote = &remote,
                                           .path = slash + 1,
                                           .headers = headers,
                                           .may_ask = feed_may_ask,
                                           .on_head = feed_head,
                                           .on_data = feed_data,
                                           .on_done = feed_done,
                                           .arg = &t };
    uv_update_time(&j->worker.loop.uv);
    enum err e = upstream_submit(upstream, &t.request, why);
    if (e == OK)
        e = feed_wait(&t);
    fetch->is_unchanged = t.request.outcome == UPSTREAM_NOT_MODIFIED;
    return e;
}
