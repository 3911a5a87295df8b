/* SPDX-License-Identifier: Apache-2.0 */
/* Hands the administrator's generated password to the operator, without leaving it in a log. */
#ifndef SRC_ADMIN_PASSWORD_H
#define SRC_ADMIN_PASSWORD_H

#include "pantera/config.h"

/* Prints the password at a terminal. Otherwise writes it to a private file, and prints that file's path. */
void admin_password_deliver(const struct config *config, const char *password);
/* Deletes that file, if there is one. */
void admin_password_discard(const struct config *config);

#endif
