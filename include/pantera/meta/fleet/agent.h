/* SPDX-License-Identifier: Apache-2.0 */
/* Agents report what runs in one cluster or on one host. Each belongs to the account that has registered it.
 * Ops:     agent.register {uuid, account, hostname, os, version, ip?, org_id?, tags, stale_after_ms,
 *            offline_after_ms} → {uuid}: an account that registers a hostname again gets the old uuid.
 *            CONFLICT: the hostname belongs to another account, or the account has too many agents.
 *          agent.heartbeat {uuid, account, load, version?, hash?, error?, stale_after_ms, offline_after_ms}
 *            → {hash, time_ms}: changes one row. NOT_FOUND, also for the agent of another account.
 *          agent.delete {uuid}: the agent and its inventory stop counting at once. NOT_FOUND.
 *          agent.sweep {announces} → {more}: deletes the workloads of deleted agents and old events. With
 *            `announces`, it writes agent.offline to the audit log for the agents that have fallen silent.
 * Time:    each report stores its own deadlines, so readers and the leader need no configuration.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_FLEET_AGENT_H
#define PANTERA_META_FLEET_AGENT_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

#define HOSTING_AGENT "hosting:" /* begins the names that only projects can register */
enum { ACCOUNT_AGENTS_MAX = 500 };

enum agent_status { AGENT_ONLINE, AGENT_STALE, AGENT_OFFLINE, AGENT_STATUSES };

struct agent {
    int64_t id;
    const char *uuid, *hostname, *os, *version;
    const char *account;     /* "": it is deleted */
    const char *ip, *org_id; /* or NULL */
    const char *tags, *load; /* JSON: an array of texts, and {uptime?, cpu?, memory?} */
    const char *error;       /* why the agent cannot read its cluster, or NULL */
    bool reports_inventory;  /* false: it only sends events */
    const char *hash;        /* of the stored inventory, or NULL */
    int64_t revision;        /* see agent.inventory in inventory.h */
    int64_t workload_count;
    int64_t registered_ms, heartbeat_ms, inventory_ms, confirmed_ms; /* 0: never */
    int64_t stale_ms, offline_ms, outdated_ms;                       /* deadlines */
};

/* `key` is a uuid or a hostname. NOT_FOUND. */
enum err agent_get(struct meta_reader *r, struct arena *a, const char *key, struct agent *ret,
                   struct why *why);
/* All agents, by hostname. */
struct agent *agent_list(struct meta_reader *r, struct arena *a, unsigned *ret_count);

enum agent_status agent_status_of(const struct agent *agent, int64_t now_ms);
const char *agent_status_name(enum agent_status status);
/* Says why the agent's inventory may be outdated, as in "agent 'prod' is offline; ...". NULL: the inventory
 * is current, or the agent only sends events. */
const char *agent_inventory_problem(struct arena *a, const struct agent *agent, int64_t now_ms);

bool agent_sweep_due(struct meta_reader *r, int64_t now_ms, bool announces);

#endif
