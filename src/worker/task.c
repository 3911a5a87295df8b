/* SPDX-License-Identifier: Apache-2.0 */
/* Begins and ends the asynchronous operations of requests (pantera/worker/task.h). */
#include "pantera/worker/task.h"

#include "pantera/http/tether.h"

void *task_begin(size_t size, struct http_request *req, void (*on_request_end)(void *task))
{
    struct request_task *t = tether_new(size);

    t->worker = worker_of(req);
    arena_init(&t->arena);
    (void)tether_tie_until(t, req, &t->req, on_request_end);
    return t;
}

void task_free(struct request_task *t)
{
    arena_release(&t->arena);
    tether_free(t);
}
