/* SPDX-License-Identifier: Apache-2.0 */
/* State machines whose moves are checked against a table.
 * What:    the table has one row for each value of an enum, with the states that may follow it. The owner
 *          changes its state in one function only, so a wrong move ends the process where it happens.
 * Threads: any; at most 32 states.
 *
 *     static const struct state doors[] = {
 *         [SHUT] = { "shut", STATE_TO(OPEN) | STATE_TO(LOCKED) }, ...
 *     };
 *     door->state = state_move(doors, door->state, OPEN); */
#ifndef PANTERA_STATE_H
#define PANTERA_STATE_H

#include "pantera/base/err.h"

#define STATE_TO(state) (1U << (state))

struct state {
    const char *name;
    unsigned next; /* STATE_TO of each state that may follow */
};

/* Returns `to`. Ends the process if the table does not allow the move, because only a bug can cause that. */
MUST_USE unsigned state_move(const struct state *table, unsigned from, unsigned to);

#endif
