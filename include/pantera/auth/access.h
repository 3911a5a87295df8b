/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a role's rights with the guard's rules, so that pages can list a repository's users. Any thread. */
#ifndef PANTERA_AUTH_ACCESS_H
#define PANTERA_AUTH_ACCESS_H

#include <jansson.h>

#include "pantera/meta/accounts/role.h"

/* A new array with "read", "write" and "delete" as far as the role allows them in the whole repository. If it
 * has docker_repository_permissions there, the array also has "images". */
json_t *role_actions(const struct role *role, const char *repo);

#endif
