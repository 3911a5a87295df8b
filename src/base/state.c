/* SPDX-License-Identifier: Apache-2.0 */
/* Checks each transition of a state machine against its table, and aborts on an illegal one. */
#include "pantera/base/state.h"

#include <stdio.h>

unsigned state_move(const struct state *table, unsigned from, unsigned to)
{
    char text[128];

    if (table[from].next & STATE_TO(to))
        return to;
    snprintf(text, sizeof text, "invalid transition to state '%s' from '%s'", table[to].name,
             table[from].name);
    check_failed(text, __FILE__, __LINE__);
}
