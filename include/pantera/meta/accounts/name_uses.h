/* SPDX-License-Identifier: Apache-2.0 */
/* Rights name repositories, so they outlast a rename or a deletion. These functions tell what a name still
 * means.
 * Threads: the reader's. */
#ifndef PANTERA_META_NAME_USES_H
#define PANTERA_META_NAME_USES_H

#include "pantera/meta.h"

/* Arrays, which belong to the arena. */
struct name_uses {
    json_t *roles, *trust_rules; /* [{"name"}] */
    json_t *tokens;              /* [{"user", "id", "label"}]: valid limited ones, without those of jobs */
};
struct name_uses name_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms);
/* True if the audit log has a repository of this name that was renamed or deleted. The registries of
 * `except_project`, which may be NULL, do not count. */
bool name_was_given_up(struct meta_reader *r, const char *name, const char *except_project);

#endif
