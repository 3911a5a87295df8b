/* SPDX-License-Identifier: Apache-2.0 */
/* Lists what grants access to a repository, and what a deleted one has left behind. The rules are in
 * storage/meta/accounts/repo_grants.h.
 * Threads: the reader's. The arena owns the results.
 * Ops:     repo.put with `revives`, the id from deleted_namesake: the repository gets its dormant grants. */
#ifndef PANTERA_META_NAME_USES_H
#define PANTERA_META_NAME_USES_H

#include "pantera/meta.h"

/* Both return {"roles", "trust_rules", "components", "members": [{"name"}], "tokens": [{"user", "id",
 * "label"}]}. The members are those of a project, and the tokens are limited ones, without those of jobs. */
json_t *name_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms);
json_t *dormant_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms);

/* The id of the last repository that was renamed from this name or deleted under it; or 0. */
int64_t name_last_holder(struct meta_reader *r, const char *name);
/* The same, but only if it was deleted under this name, and its grants are dormant. */
int64_t deleted_namesake(struct meta_reader *r, const char *name);
/* A role's permissions as they would be if the deleted repository had its last name back. */
const char *role_permissions_revived(struct meta_reader *r, struct arena *a, const char *role,
                                     int64_t deleted_id, const char *name);

/* True if the audit log has a repository of this name that was renamed or deleted. The registries of
 * `except_project`, which may be NULL, do not count. */
bool name_was_given_up(struct meta_reader *r, const char *name, const char *except_project);

#endif
