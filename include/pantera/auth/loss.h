/* SPDX-License-Identifier: Apache-2.0 */
/* Compares two sets of roles without a server. Any thread. */
#ifndef PANTERA_AUTH_LOSS_H
#define PANTERA_AUTH_LOSS_H

#include <jansson.h>
#include <stdbool.h>

/* Each array has the permissions of several roles. True: `before` grants something that `after` does not. */
bool grants_are_lost(const json_t *before, const json_t *after);

#endif
