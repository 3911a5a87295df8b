/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the owner of a data folder reset an administrator. The order is a file in that folder, so no request
 * can give it, and it waits for a node that is stopped.
 *
 * `panterad --reset-admin` writes one line of JSON: {name, password (a hash), creates, version, ordered_ms}.
 * The node appends its answer as a second line, ADMIN_RESET_DONE or a reason, and deletes the file. */
#ifndef PANTERA_AUTH_ADMIN_RESET_H
#define PANTERA_AUTH_ADMIN_RESET_H

#include "pantera/worker/periodic.h"

#define ADMIN_RESET_FILE "reset-admin"
#define ADMIN_RESET_DONE "done"

periodic_fn admin_reset_apply;

#endif
