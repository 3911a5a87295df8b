/* SPDX-License-Identifier: Apache-2.0 */
/* What every asynchronous operation of a request needs.
 * Ownership: a task can outlive its request (http/tether.h) and its repository. It ends with task_free.
 * Threads:   the request's loop. A pool thread may use the arena while the loop waits for that thread.
 *
 *     struct sweep { struct request_task task; ... };      the task is the first member
 *     struct sweep *s = task_new(sizeof *s, req, repo); */
#ifndef PANTERA_REGISTRY_TASK_H
#define PANTERA_REGISTRY_TASK_H

#include "pantera/registry.h"

struct request_task {
    struct http_request *req; /* NULL: the client is gone */
    struct worker *worker;
    struct repo_ref repo;
    struct arena arena;
};

/* Zeroed memory that begins with a task; never NULL. `repo` NULL: it is not about one repository. */
void *task_new(size_t size, struct http_request *req, const struct repo *repo);
const struct repo *task_repo(const struct request_task *t); /* as repo_ref_get */
void task_free(struct request_task *t);

#endif
