/* SPDX-License-Identifier: Apache-2.0 */
/* Begins and ends asynchronous operations (pantera/registry/task.h). */
#include "pantera/registry/task.h"

#include "pantera/http/tether.h"
#include "pantera/worker.h"

void *task_new(size_t size, struct http_request *req, const struct repo *repo)
{
    struct request_task *t = tether_new(size);

    t->worker = worker_of(req);
    if (repo)
        t->repo = repo_ref_of(repo);
    arena_init(&t->arena);
    tether_tie(t, req, &t->req);
    return t;
}

const struct repo *task_repo(const struct request_task *t)
{
    return repo_ref_get(t->worker->registry, &t->repo);
}

void task_free(struct request_task *t)
{
    arena_release(&t->arena);
    tether_free(t);
}
