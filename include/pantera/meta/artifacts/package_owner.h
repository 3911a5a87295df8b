/* SPDX-License-Identifier: Apache-2.0 */
/* In some formats, a package USER/NAME belongs to an account. The commit checks that, so it holds for every
 * way into a hosted repository.
 *
 *   1. A package belongs to the account that registered it, or else to the one that first published it.
 *   2. Until it is registered, its *namesake* can change it too: the account USER, if that existed then.
 *   3. So can every account that is allowed to delete the package.
 *
 * Owners are recorded by their ID, so a later account with the same name owns nothing. A package from an
 * earlier release gets its record from its files, when it next changes.
 * Threads: the reader's. */
#ifndef PANTERA_META_PACKAGE_OWNER_H
#define PANTERA_META_PACKAGE_OWNER_H

#include "pantera/meta.h"

/* FORBIDDEN unless the first two rules allow `account` to change the package. */
enum err package_owner_check(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *package,
                             const char *account, struct why *why);

/* Decides the third rule, because only auth understands permissions. `roles`: the permissions of each role.
 * `scope`: that of the caller's token, or NULL. Any thread. */
typedef bool meta_may_delete(const char *const *roles, unsigned role_count, const char *scope,
                             const char *repo, const char *package);
/* Call it once, before the cluster starts. Without it, the rule allows nobody. */
void meta_set_may_delete(meta_may_delete *judge);

#endif
