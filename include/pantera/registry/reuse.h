/* SPDX-License-Identifier: Apache-2.0 */
/* A client that finds a shared file, such as a layer, does not upload it, and relies on it later.
 * What:    claims the file before the client gets its answer, so that the push cannot lose it in
 *          between. A download is noted too, but only some seconds after its answer.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_REUSE_H
#define PANTERA_REGISTRY_REUSE_H

#include "pantera/registry.h"

/* True if this node has found the file's object damaged. The client should then upload the file again. */
bool registry_is_damaged(struct http_request *req, const struct repo *repo, const char *path);

/* `is_gone`: the file was deleted first. If the cluster cannot note the use, the file counts as present. */
typedef void registry_reuse_cb(bool is_gone, void *arg);
/* False: the file is missing, or the request is no use of it (download_is_use). True: calls `done` later,
 * unless the request ends first. */
bool registry_reuse(struct http_request *req, const struct repo *repo, const char *path,
                    registry_reuse_cb *done, void *arg);
/* The same for a file that the client would otherwise upload again: the file gets the date of a new upload.
 * It returns false in the same cases. */
bool registry_renew(struct http_request *req, const struct repo *repo, const char *path,
                    registry_reuse_cb *done, void *arg);
/* The time by which a format may delete stored files that no client has come back for. Unlike the wall clock,
 * it does not jump ahead. */
int64_t registry_settled_ms(struct worker *w);

#endif
