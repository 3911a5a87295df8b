/* SPDX-License-Identifier: Apache-2.0 */
/* Security fixes that the cooldown holds back. Nothing here allows one, because an attacker can publish an
 * advisory too.
 *
 *   advisories and downloads → needed fixes (meta/advisories/needed_fix.h)
 *     → the proxy's index, rehearsed → a marked row and an event     waiting_fixes_find.c
 *   marked rows that are still needed and still in cooldown → the list  waiting_fixes.c
 *
 * Threads: a worker's loop. */
#ifndef API_POLICY_WAITING_FIXES_H
#define API_POLICY_WAITING_FIXES_H

#include "pantera/meta/advisories/needed_fix.h"
#include "pantera/registry.h"
#include "pantera/worker/periodic.h"

/* The fix as the list and the event show it; a new reference. `version` has the index's spelling. */
json_t *waiting_fix_json(struct arena *a, const char *repo, const struct needed_fix *fix, const char *version,
                         const struct cooldown_verdict *verdict);
periodic_fn waiting_fixes_find;

#endif
