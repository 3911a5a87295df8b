/* SPDX-License-Identifier: Apache-2.0 */
/* Notes the targets of a proxy's document before new bytes replace it (pantera/registry/targets.h).
 * Threads: the worker's loop. */
#ifndef REGISTRY_TARGETS_H
#define REGISTRY_TARGETS_H

#include "pantera/registry/targets.h"

/* Adds the document's new history to `args`, the arguments of artifact.cache. Borrows `d` and `args` until
 * `done`, which runs once, maybe inside the call. `checked_ms`: when upstream last confirmed the old copy. */
void targets_note(struct worker *w, const struct repo *proxy, const struct document *d, int64_t checked_ms,
                  json_t *args, void (*done)(void *arg), void *arg);

#endif
