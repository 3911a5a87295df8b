/* SPDX-License-Identifier: Apache-2.0 */
/* The stored state of the periodic work, by which every node can show it and a new leader continues.
 * Not: when the state is written (worker/periodic.h).
 * Op:  periodic.report {rows: [periodic_state_json]} */
#ifndef PANTERA_META_PERIODIC_H
#define PANTERA_META_PERIODIC_H

#include <jansson.h>

#include "pantera/meta.h"

struct periodic_state {
    int64_t succeeded_ms, failed_ms; /* wall clock; 0: never */
    int64_t failures;                /* in a row; 0 after a success */
    int64_t backoff_ms;              /* the pause after the last of these failures */
    bool hangs;
    struct why error; /* the last one, which stays after a success */
};

static inline bool periodic_state_is_bad(const struct periodic_state *state)
{
    return state->failures > 0 || state->hangs;
}

/* False: no leader has reported this row yet, and *ret is all zero. */
bool periodic_state_get(struct meta_reader *r, const char *name, struct periodic_state *ret);
json_t *periodic_state_json(const char *name, const struct periodic_state *state);

#endif
