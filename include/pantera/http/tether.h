/* SPDX-License-Identifier: Apache-2.0 */
/* The memory of a job that may outlive the request it works for: an upload, a proposal, a
 * password hash.
 * What:      a tied job has a `struct http_request *` that becomes NULL when the exchange ends first, because
 *            the client went away. The job then finishes without a reply.
 * Ownership: the job owns its memory and frees it once, with tether_free, which also unties it. A request can
 *            therefore never write to a job that is gone. free() does not work on it: the allocator aborts.
 * Threads:   the request's loop.
 *
 *     struct job *job = tether_new(sizeof *job);
 *     tether_tie(job, req, &job->req);
 *     ... later, on the loop: if (job->req) reply(job->req); tether_free(job); */
#ifndef PANTERA_TETHER_H
#define PANTERA_TETHER_H

#include <stddef.h>
#include <stdlib.h>

#include "pantera/base/err.h"
#include "pantera/http.h"

struct tether {                /* the request's memory */
    struct tethered *job;      /* NULL: it has ended */
    struct http_request **req; /* the job's */
    void (*gone)(void *job);
};

struct tethered {          /* stands before the job's own memory */
    struct tether *tether; /* NULL: not tied, or the exchange is over */
    max_align_t memory[];
};

/* Zeroed memory for a job; never NULL. */
static inline void *tether_new(size_t size)
{
    struct tethered *t = calloc(1, sizeof *t + size);

    check(t != NULL);
    return t->memory;
}

/* Frees the job, which no request knows any more. NULL is allowed. */
static inline void tether_free(void *job)
{
    struct tethered *t = job ? container_of(job, struct tethered, memory) : NULL;

    if (t && t->tether)
        t->tether->job = NULL;
    free(t);
}

static inline void tether_on_end(void *arg)
{
    struct tether *t = arg;
    struct tethered *job = t->job;

    if (!job)
        return;
    job->tether = NULL;
    t->job = NULL;
    *t->req = NULL;
    if (t->gone)
        t->gone(job->memory);
}

/* Sets *ret_req, a field of the job, to `req` until the exchange ends. Then `gone` runs (NULL: nothing does);
 * it may free the job. The result lives as long as the request: callbacks of the request find the job through
 * it. */
static inline struct tether *tether_tie_until(void *job, struct http_request *req,
                                              struct http_request **ret_req, void (*gone)(void *job))
{
    struct tethered *owner = container_of(job, struct tethered, memory);
    struct tether *t = arena_alloc(&req->arena, sizeof *t);

    check(!owner->tether);
    *t = (struct tether){ owner, ret_req, gone };
    owner->tether = t;
    *ret_req = req;
    http_on_end(req, tether_on_end, t);
    return t;
}

static inline void tether_tie(void *job, struct http_request *req, struct http_request **ret_req)
{
    (void)tether_tie_until(job, req, ret_req, NULL);
}

/* The job of a tether; NULL: the job has ended. */
static inline void *tether_job(const struct tether *t)
{
    return t->job ? t->job->memory : NULL;
}

#endif
