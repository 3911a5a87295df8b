/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a stored file on a pool thread. Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_LOOK_H
#define PANTERA_REGISTRY_LOOK_H

#include "pantera/registry/stage.h"

/* As stage_look. NOT_FOUND, TOO_BIG, and the errors of `look`. */
void registry_look(struct worker *w, const struct repo *repo, const char *path, int64_t limit,
                   stage_look_fn *look, stage_looked_cb *done, void *arg);

#endif
