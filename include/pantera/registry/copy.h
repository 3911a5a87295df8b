/* SPDX-License-Identifier: Apache-2.0 */
/* What a copy between two hosted repositories needs from the registry, besides stage.h.
 * Not here: which files belong to a version (packages/copy.h), and permissions (format/copy.h).
 * Threads:  the worker's loop. */
#ifndef PANTERA_REGISTRY_COPY_H
#define PANTERA_REGISTRY_COPY_H

#include "pantera/registry/mend.h"

/* True if commit_link works between the two repositories. */
bool registry_share_store(const struct repo *a, const struct repo *b);
/* FORBIDDEN if a block holds for the file `path` of `from`, there or as soon as it is in `to`. */
enum err registry_copy_allowed(struct registry *r, const struct repo *from, const char *path,
                               const struct repo *to, struct why *why);

/* Streams the bytes of `file` into a new stage of `to`, with the same kinds of digests. Calls `done` once,
 * later, with the finished stage, or with NULL and an error. Borrows `file` until then. */
void stage_copy(struct worker *w, const struct repo *from, const struct stored_file *file,
                const struct repo *to, stage_cb *done, void *arg);

/* Gives `path`, which the commit has just named, the properties, the publisher and the date of the file that
 * it is a copy of. PRECONDITION: the original has other bytes by now. */
void commit_inherit(struct commit *c, const char *path, const struct repo *from,
                    const struct stored_file *original);
/* Runs `other`, which may change another repository, at this place of `c`: both happen or neither does.
 * `other` has its own row in the audit log. Takes `other`. */
void commit_join(struct commit *c, struct commit *other);

#endif
