/* SPDX-License-Identifier: Apache-2.0 */
/* Users who have moved in from another registry keep their passwords.
 * What:    such a user is local and has no password. Until `until_ms`, the first sign-in goes to `url` with
 *          Basic credentials; after a 200 its hash is stored, and the old server is not asked again.
 * Setting: OLD_SERVER_SETTING is {url, until_ms}.
 * Ops:     user.first_password {name, password}: does nothing if the user has a password by now. */
#ifndef PANTERA_AUTH_OLD_SERVER_H
#define PANTERA_AUTH_OLD_SERVER_H

#include "pantera/meta/accounts/user.h"

#define OLD_SERVER_SETTING "old_server"

/* True if the user has not brought a password from the old server yet. */
bool old_server_awaits(const struct user *user);

#endif
