/* SPDX-License-Identifier: Apache-2.0 */
/* Gives one file of a composed document to a format. Threads: the worker's loop. */
#ifndef REGISTRY_COMPOSED_READ_H
#define REGISTRY_COMPOSED_READ_H

#include "src/registry/index/compose.h"

/* Calls `done` as registry_document_read does. */
void composed_file_read(struct http_request *req, struct composed *c, const struct composed_file *file,
                        document_cb *done, void *arg);

#endif
