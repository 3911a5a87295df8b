/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a request of libs3 on a thread, and then plays its response to the caller on the loop.
 *
 * The whole response is kept in memory first. The caller may pause its delivery until libs3_resume.
 *
 *     libs3_submit -> call_run (on the thread) -> on_call_ran -> body_deliver -> call_end */
#include <stdlib.h>

#include "libs3_call.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"

#define RANGE_BYTES MIB(1)
#define PLENTY_BYTES MIB(16)

static atomic_size_t promised_bytes; /* the sum of response_max over all unfinished calls */

static struct libs3_call *call_of(struct client_private *p)
{
    return container_of(p, struct libs3_call, shared);
}

static void call_end(struct libs3_call *call)
{
    struct client_request *r = call->shared.request;

    call->shared.canceled = call->is_canceled;
    r->err = request_result(&call->shared, call->code);
    r->on_done(r); /* may submit `r` again, or free it */
    promised_bytes -= call->target.response_max;
    buf_free(&call->shared.head);
    buf_free(&call->body);
    free(call);
}

static void body_deliver(struct task *task)
{
    struct libs3_call *call = container_of(task, struct libs3_call, later);
    struct client_request *r = call->shared.request;

    while (!call->is_canceled && call->delivered < call->body.length) {
        size_t left = call->body.length - call->delivered;
        size_t size = left < CLIENT_BUFFER_BYTES ? left : CLIENT_BUFFER_BYTES;
        if (!r->on_data(r, call->body.data + call->delivered, size) && !call->is_canceled) {
            call->is_paused = true;
            return;
        }
        call->delivered += size;
    }
    call_end(call);
}

static void call_run(struct work *work)
{
#ifdef PANTERA_LIBS3
    libs3_call_run(container_of(work, struct libs3_call, work));
#endif
}

static void on_call_ran(struct work *work)
{
    struct libs3_call *call = container_of(work, struct libs3_call, work);
    struct client_request *r = call->shared.request;

    r->status = call->status;
    r->length = call->length;
    if (call->status && !call->is_canceled && r->on_head)
        r->on_head(r);
    body_deliver(&call->later);
}

void libs3_resume(struct client_private *p)
{
    struct libs3_call *call = call_of(p);

    if (!call->is_paused)
        return;
    call->is_paused = false;
    call->later.run = body_deliver;
    loop_post(call->loop, &call->later);
}

void libs3_cancel(struct client_private *p)
{
    call_of(p)->is_canceled = true;
    libs3_resume(p);
}

bool libs3_is_built_in(void)
{
#ifdef PANTERA_LIBS3
    return true;
#else
    return false;
#endif
}

size_t libs3_range_bytes(void)
{
    return promised_bytes < PLENTY_BYTES ? RANGE_BYTES : CLIENT_BUFFER_BYTES;
}

enum err libs3_submit(struct client *c, struct client_request *r, const struct libs3_target *target,
                      struct why *why)
{
    if (c->closing)
        return fail(why, ERR_CANCELED, "the HTTP client is shutting down");
    check(libs3_is_built_in());
    struct libs3_call *call = calloc(1, sizeof *call);
    if (!call)
        return fail(why, ERR_UNAVAILABLE, "not enough memory to send the request");
    call->shared = (struct client_private){ .request = r, .is_libs3 = true, .moved_ms = clock_mono_ms() };
    call->target = *target;
    call->loop = c->loop;
    call->length = -1;
    buf_init(&call->shared.head, CLIENT_HEADER_BYTES);
    buf_init(&call->body, target->response_max + 1);
    promised_bytes += target->response_max;
    r->priv = &call->shared;
    work_submit_to(WORK_LIBS3, &call->work, c->loop, call_run, on_call_ran);
    return OK;
}
