/* SPDX-License-Identifier: Apache-2.0 */
/* Commits that no client waits for.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_BACKGROUND_H
#define PANTERA_REGISTRY_BACKGROUND_H

#include "pantera/registry/stage.h"

/* Lets the commit yield to the writes of users. */
void commit_in_background(struct commit *c);
/* Adds copies of `deletions`: NULL, or an array of arguments of artifact.commit. Each one gets its own row in
 * the audit log. */
void commit_deletions(struct commit *c, const json_t *deletions);

#endif
