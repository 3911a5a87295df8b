/* SPDX-License-Identifier: Apache-2.0 */
/* Lists what grants access to a repository, and what a deleted one has left behind. The rules are in
 * storage/meta/accounts/repo_grants.h.
 * Threads: the reader's. The arena owns the results.
 * Ops:     repo.put with `revives`, the id from dormant_namesake: the repository gets its dormant grants.
 *          `revives_into` is the id that the repository must have, or 0 if it must be new. */
#ifndef PANTERA_META_NAME_USES_H
#define PANTERA_META_NAME_USES_H

#include "pantera/meta.h"

/* What can hold grants. A provider, which is named by its type, holds them through the roles of projects. */
#define HOLDER_ROLE "role"
#define HOLDER_TRUST_RULE "trust-rule"
#define HOLDER_COMPONENT "component"
#define HOLDER_PROVIDER "provider"
#define HOLDER_MEMBER "member" /* a user in a project */

/* Both return {"roles", "trust_rules", "components", "providers", "members": [{"name"}], "tokens": [{"user",
 * "id", "label"}]}. The members are those of a project, and the tokens are limited ones, without those of
 * jobs. */
json_t *name_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms);
json_t *dormant_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms);

/* False while an upgrade from 0.8.0 is held: grants then keep the name that they have. */
bool grants_follow_renames(struct meta_reader *r);

/* The id of the last repository that was renamed from this name or deleted under it; or 0. */
int64_t name_last_holder(struct meta_reader *r, const char *name);
/* The same, but only if it was deleted under this name, and is still deleted. */
int64_t deleted_namesake(struct meta_reader *r, const char *name);
/* The last repository that was deleted under this name and still has dormant grants or tokens; or 0. */
int64_t dormant_namesake(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms);
/* True if this configuration source managed the repository when it was deleted. */
bool deleted_was_managed_by(struct meta_reader *r, int64_t deleted_id, const char *source);
/* True if the user has created the existing repository, and it has never had another name. */
bool name_was_created_by(struct meta_reader *r, const char *name, const char *user);

struct dormant_grant {
    int64_t repo_id;
    const char *repo; /* its last name */
};
/* The deleted repositories on which a holder has grants. The list ends with an empty item. */
struct dormant_grant *dormant_grants_of(struct meta_reader *r, struct arena *a, const char *kind,
                                        const char *holder);
/* The user's enum project_level in a deleted project. */
int64_t dormant_level(struct meta_reader *r, int64_t deleted_id, const char *user);
/* A role's permissions as they would be if the deleted repository had its last name back. */
const char *role_permissions_revived(struct meta_reader *r, struct arena *a, const char *role,
                                     int64_t deleted_id, const char *name);

/* True if the audit log has a repository of this name that was renamed or deleted. The registries of
 * `except_project`, which may be NULL, do not count. */
bool name_was_given_up(struct meta_reader *r, const char *name, const char *except_project);

#endif
