/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether a change of roles takes a right away. It needs no server, so the command line can use it too.
 * Any thread. */
#ifndef PANTERA_AUTH_LOSS_H
#define PANTERA_AUTH_LOSS_H

#include <jansson.h>
#include <stdbool.h>

/* Each array has the permissions of several roles. True: `before` grants something that `after` does not. */
bool grants_are_lost(const json_t *before, const json_t *after);

#endif
