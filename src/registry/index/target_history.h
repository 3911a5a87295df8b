/* SPDX-License-Identifier: Apache-2.0 */
/* The history of a document's moving names, as JSON text. Each name has its oldest target first:
 *
 *     {"latest": [{"version": "1.0.0", "noted_ms": 1700000000000, "seen_ms": 1699999940000, "date_ms": 0,
 *                  "entry": "..."}, ...]}
 *
 * Threads: any; everything here is pure. */
#ifndef REGISTRY_TARGET_HISTORY_H
#define REGISTRY_TARGET_HISTORY_H

#include "pantera/meta/policy/cooldown.h"
#include "pantera/registry/targets.h"

enum { TARGET_NAMES_MAX = 64 }; /* of one document */

/* Returns `history` (or NULL) with the targets of one more copy. Names that this copy lacks are forgotten.
 * `rule` tells which targets a full history can do without. NULL: no name is left. */
const char *target_history_add(struct arena *a, const char *history, struct targets added,
                               const struct cooldown_rule *rule, int64_t now_ms);

#endif
