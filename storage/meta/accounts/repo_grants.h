/* SPDX-License-Identifier: Apache-2.0 */
/* Access belongs to a repository, and not to its name.
 *
 * Holders (grant_holder.h) name repositories, so a rename rewrites them. A deletion moves their grants, and a
 * project's members and registries, into the table `dormant_grant`, where they allow nothing until they are
 * *revived*. A name that remains in a holder is a grant in advance, for the next repository with that name.
 * A deletion leaves such a name in the holders that a configuration file manages, because the file says so.
 * Tokens follow by pantera/meta/accounts/token_limit.h. */
#ifndef STORAGE_META_REPO_GRANTS_H
#define STORAGE_META_REPO_GRANTS_H

#include "storage/meta/accounts/grant_holder.h"

/* Three more kinds of rows in dormant_grant. Their holders are the id of a project's registry, and two facts
 * about the deleted repository that grant nothing: its type, and the configuration source that managed it. */
#define HOLDER_REGISTRY "registry"
#define FACT_TYPE "type"
#define FACT_SOURCE "source"

/* False: the upgrade is not finalized, so the grants have kept the old name. */
bool repo_grants_rename(struct txn *t, int64_t repo_id, const char *name, const char *new_name);
/* Call this while the repository still has its row. */
void repo_grants_suspend(struct txn *t, int64_t repo_id, const char *name);
/* Gives the dormant grants of `deleted_id` to the existing repository `name`, which may be the same one. */
void repo_grants_revive(struct txn *t, int64_t deleted_id, const char *name);
/* The same for the arguments of repo.put, if they have `revives`. `found_id` is 0 for a new repository. */
void repo_grants_inherit(struct txn *t, const json_t *put_args, int64_t found_id);

/* CONFLICT: a provider's settings name this role or service account, so a later one with its name would take
 * its place. A provider that a configuration file manages does not count. */
enum err role_deletion_check(struct txn *t, const char *role, struct why *why);
enum err account_deletion_check(struct txn *t, const char *account, struct why *why);

/* Both return true if they have revoked a grant. */
bool dormant_grants_drop(struct txn *t, const char *kind, const char *holder);
/* For an operation that writes a whole holder. If it replaces the holder, it revokes the dormant grants too.
 * With If-Match it only edits what its caller has read, which did not include them. */
bool dormant_grants_replace(struct txn *t, const json_t *args, const char *kind, const char *holder);

#endif
