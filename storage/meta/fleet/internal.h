/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of this folder share. */
#ifndef STORAGE_META_FLEET_INTERNAL_H
#define STORAGE_META_FLEET_INTERNAL_H

#include "pantera/meta/fleet/agent.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define FLEET_SCHEMA "agent"
#define EVENT_KEPT_MS (90ll * 24 * 3600 * 1000)

/* --- agent.c --- */

/* For agent_from_row. Deleted agents are left out. */
#define SELECT_AGENTS                                                                                        \
    "SELECT id, uuid, hostname, os, version, account, ip, org_id, tags, load, error, reports_inventory, "    \
    "inventory_hash, revision, workload_count, registered_ms, heartbeat_ms, inventory_ms, confirmed_ms, "    \
    "stale_ms, offline_ms, outdated_ms FROM agent WHERE uuid NOT NULL "
struct agent agent_from_row(struct sql *q, struct arena *a);
/* The agent that the arguments `uuid` and `account` name. NOT_FOUND. */
enum err agent_of_report(struct txn *t, const json_t *args, struct agent *ret, struct why *why);
/* Notes a sign of life, with the deadlines from the arguments. */
void agent_touch(struct txn *t, const struct agent *agent, const json_t *args);
void agent_confirm_inventory(struct txn *t, const struct agent *agent, const json_t *args);
/* Adds a row about the agent to the audit log. Takes `facts`, which may be NULL. */
void agent_audit(struct txn *t, const char *action, const struct agent *agent, json_t *facts);

/* --- inventory.c --- */

/* Deletes workloads of the agent. True: the budget has ended the work. */
bool inventory_drop(struct txn *t, int64_t agent_id);

/* --- reference.c --- */

struct reference_parts { /* "" stands for a missing part */
    const char *path;    /* without the host */
    const char *tag;     /* "latest" if the reference has neither a tag nor a digest */
    const char *digest;
};
/* Reads any text as far as it can. */
struct reference_parts reference_parse(struct arena *a, const char *reference);

#endif
