/* SPDX-License-Identifier: Apache-2.0 */
/* Stores bytes that a handler has received itself, such as one of several files in a form.
 * Threads: the worker's loop. */
#ifndef PANTERA_PUT_STAGE_H
#define PANTERA_PUT_STAGE_H

#include "pantera/registry/stage.h"

/* As registry_put_as, with a finished stage in place of the request's body. Takes the stage. The request's
 * headers are about its whole body, so they have no effect here. `done` may run inside the call. */
void registry_put_stage(struct http_request *req, const struct repo *repo, const char *path, struct stage *s,
                        const struct registry_put_order *order, registry_put_cb *done);

#endif
