/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes folders in a repository whose indexes describe all of its packages (pantera/packages/suite.h).
 * Both functions are otherwise like registry_delete_tree.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_INDEXED_TREE_H
#define PANTERA_REGISTRY_INDEXED_TREE_H

#include "pantera/registry.h"

/* Queues the package of each deleted document `prefix`PACKAGE`suffix`, as commit_queue does. */
void registry_delete_documents(struct http_request *req, const struct repo *repo, const char *path,
                               const char *prefix, const char *suffix, registry_done_cb *done);
/* Leaves the indexes in the folder alone, because the next set is made from them. */
void registry_delete_indexed_files(struct http_request *req, const struct repo *repo, const char *path,
                                   registry_done_cb *done);

#endif
