/* SPDX-License-Identifier: Apache-2.0 */
/* Tasks (pantera/worker/task.h) that work on a repository, which may be deleted before they end. */
#ifndef PANTERA_REGISTRY_TASK_H
#define PANTERA_REGISTRY_TASK_H

#include "pantera/registry.h"
#include "pantera/worker/task.h"

/* As task_begin. `repo` NULL: the task is not about one repository. */
void *task_new(size_t size, struct http_request *req, const struct repo *repo);
const struct repo *task_repo(const struct request_task *t); /* as repo_ref_get */

#endif
