/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the pins of a result before a client gets it (pantera/registry/pins.h). */
#ifndef REGISTRY_PINS_H
#define REGISTRY_PINS_H

#include "pantera/registry/pins.h"
#include "src/registry/index/gather.h"

/* True: the check has taken over `g` and the reference to `c`. It comes back to gather_end with that result,
 * or with one that lacks the releases that wait. */
bool pins_check_begin(struct gather *g, struct composed *c);

#endif
