/* SPDX-License-Identifier: Apache-2.0 */
/* What a role allows, for lists of who can use a repository. The guard's own rules decide. Any thread. */
#ifndef PANTERA_AUTH_ACCESS_H
#define PANTERA_AUTH_ACCESS_H

#include <jansson.h>

#include "pantera/meta/role.h"

/* A new array with "read", "write" and "delete" as far as the role allows them in the whole repository. If it
 * has docker_repository_permissions there, the array also has "images". */
json_t *role_actions(const struct role *role, const char *repo);

#endif
