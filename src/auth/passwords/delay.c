/* SPDX-License-Identifier: Apache-2.0 */
/* Hides where a password was checked. A local user's password costs one hash; an unknown name costs a request
 * to each provider that takes passwords. The time of the refusal would tell strangers which names are local,
 * so both refusals wait until a whole number of seconds has passed since the request began. */
#include "pantera/auth.h"
#include "pantera/base/clock.h"
#include "pantera/worker.h"
#include "pantera/worker/task.h"

enum { STEP_MS = 1000 };

struct delay { /* outlives its request until the timer is closed */
    struct request_task task;
    uv_timer_t timer;
    void (*refuse)(struct http_request *req, void *arg);
    void *arg;
};

static void on_due(uv_timer_t *timer)
{
    const struct delay *d = timer->data;
    d->refuse(d->task.req, d->arg);
}

static void on_closed(uv_handle_t *timer)
{
    task_free(timer->data);
}

static void on_request_end(void *arg)
{
    struct delay *d = arg;
    uv_close((uv_handle_t *)&d->timer, on_closed);
}

void sign_in_refuse_later(struct http_request *req, void (*refuse)(struct http_request *req, void *arg),
                          void *arg)
{
    uv_loop_t *loop = &worker_of(req)->loop.uv;
    uint64_t passed_ms = (clock_mono_us() - req->started_us) / 1000;
    struct delay *d = task_begin(sizeof *d, req, on_request_end);

    d->refuse = refuse;
    d->arg = arg;
    check(uv_timer_init(loop, &d->timer) == 0);
    d->timer.data = d;
    uv_update_time(loop);
    check(uv_timer_start(&d->timer, on_due, STEP_MS - passed_ms % STEP_MS, 0) == 0);
}
