/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --reset-admin`. For main.c. */
#ifndef RESET_ADMIN_H
#define RESET_ADMIN_H

/* Both arguments may be NULL. Prints the new password, and returns the exit code. */
int reset_admin(const char *config_file, const char *name);

#endif
