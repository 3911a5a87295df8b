/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the steps of an explained request. */
#include "pantera/reply/explain.h"

#include <stdarg.h>
#include <stdio.h>

void explain(struct http_request *req, const char *name, const char *repo, enum explain_verdict verdict,
             const char *fmt, ...)
{
    struct explanation *e = req->explanation;
    struct why text;
    va_list args;

    if (!e)
        return;
    va_start(args, fmt);
    vsnprintf(text.text, sizeof text.text, fmt, args);
    va_end(args);
    e->steps = arena_grow(&req->arena, e->steps, e->count, sizeof *e->steps);
    e->steps[e->count++] = (struct explain_step){
        .name = name,
        .repo = repo ? arena_strdup(&req->arena, repo) : NULL,
        .verdict = verdict,
        .text = arena_strdup(&req->arena, text.text),
    };
}

const struct waiting_target *waiting_target_copy(struct arena *a, const struct waiting_target *waiting)
{
    if (!waiting)
        return NULL;
    const struct waiting_target copy = { .name = arena_strdup(a, waiting->name),
                                         .served = arena_strdup(a, waiting->served),
                                         .newest = arena_strdup(a, waiting->newest) };
    return arena_memdup(a, &copy, sizeof copy);
}

void explain_waiting(struct http_request *req, const struct waiting_target *waiting)
{
    if (req->explanation)
        req->explanation->waiting = waiting_target_copy(&req->arena, waiting);
}
