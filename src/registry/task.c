/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a task find its repository again after it has waited (pantera/registry/task.h). */
#include "pantera/registry/task.h"

void *task_new(size_t size, struct http_request *req, const struct repo *repo)
{
    struct request_task *t = task_begin(size, req, NULL);

    if (repo)
        t->repo = repo_ref_of(repo);
    return t;
}

const struct repo *task_repo(const struct request_task *t)
{
    return repo_ref_get(t->worker->registry, &t->repo);
}
