/* SPDX-License-Identifier: Apache-2.0 */
/* An agent's inventory has one entry for each workload, image and digest. workload.h has the questions about
 * it; this file is for replacing it.
 * Op:      agent.inventory {uuid, account, revision, changes: [[namespace, kind, name, image, digest,
 *            running]], hash?, stale_after_ms, offline_after_ms, rollback_window_ms}
 *            → {revision, done}
 *          Applies changes until the budget is spent; `done` counts them. `running` null removes the entry.
 *          An image that leaves the inventory is still needed for `rollback_window_ms` (need.h).
 *          The stored hash is cleared until a step with `hash` has applied all its changes. So a caller that
 *          adds before it removes leaves a superset of a complete inventory, whenever it stops.
 *          CONFLICT: another report has changed the inventory since `revision`, or the account has too many
 *          workloads. NOT_FOUND: as for agent.heartbeat.
 * Threads: the reader's; use a pool thread. */
#ifndef PANTERA_META_FLEET_INVENTORY_H
#define PANTERA_META_FLEET_INVENTORY_H

#include "pantera/meta.h"

enum { ACCOUNT_WORKLOADS_MAX = 1000000 };

struct inventory_entry {
    const char *namespace, *kind, *name, *image;
    const char *digest; /* or "" */
    bool is_running;
};
/* The strings are valid until `each` returns. */
void inventory_each(struct meta_reader *r, int64_t agent_id,
                    void (*each)(const struct inventory_entry *entry, void *arg), void *arg);

#endif
