/* SPDX-License-Identifier: Apache-2.0 */
/* The right to read the whole configuration, which checks of pull requests need. */
#ifndef PANTERA_AUTH_CONFIGURATION_H
#define PANTERA_AUTH_CONFIGURATION_H

#include "pantera/auth.h"

/* The scope of a job's token names the configuration like a repository, so every limit of such tokens holds
 * for it. No repository can have this name. */
#define SCOPE_CONFIGURATION "/configuration"

/* The roles grant PERM_CONFIG_READ, and the token's limits allow it. */
bool may_read_configuration(const struct principal *p);
/* A copy of `p` with all rights. Give it only to handlers that read the configuration or change a draft. */
struct principal *principal_for_preview(struct arena *a, const struct principal *p);

#endif
