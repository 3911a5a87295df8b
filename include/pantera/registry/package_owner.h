/* SPDX-License-Identifier: Apache-2.0 */
/* The commit checks who owns a package (pantera/meta/artifacts/package_owner.h). A format can ask first, so
 * that a stranger gets 403 before the upload. */
#ifndef PANTERA_REGISTRY_PACKAGE_OWNER_H
#define PANTERA_REGISTRY_PACKAGE_OWNER_H

#include "pantera/registry.h"

/* FORBIDDEN: the package belongs to another user. `package` may be NULL. */
enum err registry_owner_check(struct http_request *req, const struct repo *repo, const char *package,
                              struct why *why);

#endif
