/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the guard's rules to other roles than those that the caller has now. Any thread. */
#ifndef PANTERA_AUTH_ACCESS_H
#define PANTERA_AUTH_ACCESS_H

#include <jansson.h>

#include "pantera/meta/accounts/role.h"

/* A new array with "read", "write" and "delete" as far as the role allows them in the whole repository. If it
 * has docker_repository_permissions there, the array also has "images". */
json_t *role_actions(const struct role *role, const char *repo);

struct principal;
/* The principal with the permissions that it would have if a deleted repository were restored under its last
 * name. Valid until the arena is released. */
const struct principal *principal_for_deleted(struct meta_reader *r, struct arena *a,
                                              const struct principal *p, int64_t deleted_id,
                                              const char *name);
/* FORBIDDEN: the holder (name_uses.h) has a dormant grant that the principal would lack after a revival. */
enum err dormant_grants_covered(struct meta_reader *r, struct arena *a, const struct principal *p,
                                const char *kind, const char *holder, struct why *why);
/* FORBIDDEN: the role has an active or a dormant grant that the principal lacks. */
enum err role_grants_covered(struct meta_reader *r, struct arena *a, const struct principal *p,
                             const struct role *role, struct why *why);
/* The function for meta_set_may_delete. */
bool roles_may_delete(const char *const *roles, unsigned role_count, const char *scope, const char *repo,
                      const char *package);

#endif
