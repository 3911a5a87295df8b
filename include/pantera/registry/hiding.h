/* SPDX-License-Identifier: Apache-2.0 */
/* Warns an uploader whose package takes a name away from an upstream (ADR 0042).
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_HIDING_H
#define PANTERA_REGISTRY_HIDING_H

#include "pantera/registry.h"

/* Call it before the commit that stores a visible file in the hosted `repo`. It calls reply_warn for each
 * group that the caller can see, and that will no longer serve a proxy's versions of the file's package.
 * `name` is that of the file's row, or NULL. */
void registry_warn_if_hiding(struct http_request *req, const struct repo *repo, const char *path,
                             const char *name);

#endif
