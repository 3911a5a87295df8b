/* SPDX-License-Identifier: Apache-2.0 */
/* What every asynchronous operation of a request needs. pantera/registry/task.h adds the repository.
 * Ownership: a task can outlive its request (http/tether.h) and its repository. It ends with task_free.
 * Threads:   the request's loop. A pool thread may use the arena while the loop waits for that thread.
 *
 *     struct sweep { struct request_task task; ... };      the task is the first member
 *     struct sweep *s = task_begin(sizeof *s, req, NULL); */
#ifndef PANTERA_WORKER_TASK_H
#define PANTERA_WORKER_TASK_H

#include "pantera/base/limits.h"
#include "pantera/worker.h"

/* Refers to a repository across callbacks. Meanwhile the repository may be deleted and another
 * one may get its name. The id makes sure that work for the first does not end up in the second. */
struct repo_ref {
    int64_t id;
    char name[LIMIT_NAME + 1];
};

struct request_task {
    struct http_request *req; /* NULL: the client is gone */
    struct worker *worker;
    struct repo_ref repo;
    struct arena arena;
};

/* Zeroed memory that begins with a task; never NULL. `on_request_end` runs if the request ends before the
 * task, so that it can cancel the work; it may be NULL. */
void *task_begin(size_t size, struct http_request *req, void (*on_request_end)(void *task));
void task_free(struct request_task *t);

#endif
