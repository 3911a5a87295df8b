/* SPDX-License-Identifier: Apache-2.0 */
/* Registers agents, notes their heartbeats, and deletes them: pantera/meta/fleet/agent.h. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/fleet/internal.h"

/* --- reading --- */

struct agent agent_from_row(struct sql *q, struct arena *a)
{
    /* clang-format off */
    enum { ID, UUID, HOSTNAME, OS, VERSION, ACCOUNT, IP, ORG_ID, TAGS, LOAD, ERROR, REPORTS_INVENTORY, HASH,
           REVISION, WORKLOADS, REGISTERED, HEARTBEAT, INVENTORY, CONFIRMED, STALE, OFFLINE, OUTDATED };
    /* clang-format on */

    return (struct agent){ .id = sql_int(q, ID),
                           .uuid = sql_str(q, UUID, a),
                           .hostname = sql_str(q, HOSTNAME, a),
                           .os = sql_str(q, OS, a),
                           .version = sql_str(q, VERSION, a),
                           .account = sql_str(q, ACCOUNT, a),
                           .ip = sql_str(q, IP, a),
                           .org_id = sql_str(q, ORG_ID, a),
                           .tags = sql_str(q, TAGS, a),
                           .load = sql_str(q, LOAD, a),
                           .error = sql_str(q, ERROR, a),
                           .reports_inventory = sql_int(q, REPORTS_INVENTORY) != 0,
                           .hash = sql_str(q, HASH, a),
                           .revision = sql_int(q, REVISION),
                           .workload_count = sql_int(q, WORKLOADS),
                           .registered_ms = sql_int(q, REGISTERED),
                           .heartbeat_ms = sql_int(q, HEARTBEAT),
                           .inventory_ms = sql_int(q, INVENTORY),
                           .confirmed_ms = sql_int(q, CONFIRMED),
                           .stale_ms = sql_int(q, STALE),
                           .offline_ms = sql_int(q, OFFLINE),
                           .outdated_ms = sql_int(q, OUTDATED) };
}

/* Ends the statement. False: it has no row. */
static bool agent_take(struct sql *q, struct arena *a, struct agent *ret)
{
    bool found = sql_row(q);

    if (found)
        *ret = agent_from_row(q, a);
    sql_end(q);
    return found;
}

/* An agent chooses its hostname, which therefore must not hide the uuid of another one. */
enum err agent_get(struct meta_reader *r, struct arena *a, const char *key, struct agent *ret,
                   struct why *why)
{
    struct sql *q = sql_query(r, SELECT_AGENTS "AND (uuid = ?1 OR hostname = ?1) ORDER BY uuid <> ?1", key);

    return agent_take(q, a, ret) ? OK : fail(why, ERR_NOT_FOUND, "agent '%.100s' not found", key);
}

struct agent *agent_list(struct meta_reader *r, struct arena *a, unsigned *ret_count)
{
    struct agent *list = NULL;

    *ret_count = 0;
    struct sql *q = sql_read(r, SELECT_AGENTS "ORDER BY hostname");
    while (sql_row(q)) {
        list = arena_grow(a, list, *ret_count, sizeof *list);
        list[(*ret_count)++] = agent_from_row(q, a);
    }
    sql_end(q);
    return list;
}

enum agent_status agent_status_of(const struct agent *agent, int64_t now_ms)
{
    if (now_ms >= agent->offline_ms)
        return AGENT_OFFLINE;
    return now_ms >= agent->stale_ms ? AGENT_STALE : AGENT_ONLINE;
}

const char *agent_status_name(enum agent_status status)
{
    static const char *const names[AGENT_STATUSES] = { "online", "stale", "offline" };

    return names[status];
}

const char *agent_inventory_problem(struct arena *a, const struct agent *agent, int64_t now_ms)
{
    const char *name = agent->hostname;
    char date[32];

    if (!agent->reports_inventory || now_ms < agent->outdated_ms)
        return NULL;
    if (agent_status_of(agent, now_ms) == AGENT_OFFLINE)
        return arena_printf(a, "agent '%s' is offline; its last heartbeat was at %s", name,
                            clock_rfc3339(agent->heartbeat_ms, date));
    if (agent->error)
        return arena_printf(a, "agent '%s' cannot read its workloads: %s", name, agent->error);
    if (!agent->inventory_ms)
        return arena_printf(a, "agent '%s' has not sent its first inventory yet", name);
    return arena_printf(a, "agent '%s' has not confirmed its inventory since %s", name,
                        clock_rfc3339(agent->confirmed_ms, date));
}

/* --- what the operations share --- */

enum err agent_of_report(struct txn *t, const json_t *args, struct agent *ret, struct why *why)
{
    struct sql *q = sql_query(t, SELECT_AGENTS "AND uuid = ? AND account = ?", arg_text(args, "uuid"),
                              arg_text(args, "account"));

    if (agent_take(q, txn_arena(t), ret))
        return OK;
    fail(why, ERR_NOT_FOUND, "agent not found in this account; register the agent again");
    return ERR_NOT_FOUND;
}

void agent_audit(struct txn *t, const char *action, const struct agent *agent, json_t *facts)
{
    json_t *after = json_pack("{s:s, s:s}", "agentId", agent->uuid, "hostname", agent->hostname);

    if (facts)
        json_object_update_new(after, facts);
    audit_append_own(t, action, "agent", agent->hostname, after);
    json_decref(after);
}

void agent_touch(struct txn *t, const struct agent *agent, const json_t *args)
{
    check(sql_run(
              t, "UPDATE agent SET heartbeat_ms = ?2, stale_ms = ?2 + ?3, offline_ms = ?2 + ?4 WHERE id = ?1",
              agent->id, txn_now(t), arg_int(args, "stale_after_ms", 0),
              arg_int(args, "offline_after_ms", 0)) == OK);
    check(sql_run(t, "UPDATE agent SET announced_online = 1 WHERE id = ? AND NOT announced_online",
                  agent->id) == OK);
    if (sql_changes(t) > 0)
        agent_audit(t, "agent.online", agent, NULL);
}

void agent_confirm_inventory(struct txn *t, const struct agent *agent, const json_t *args)
{
    check(sql_run(t, "UPDATE agent SET confirmed_ms = ?2, outdated_ms = ?2 + ?3, error = NULL WHERE id = ?1",
                  agent->id, txn_now(t), arg_int(args, "offline_after_ms", 0)) == OK);
}

/* --- agent.register --- */

static enum err agent_insert(struct txn *t, const json_t *args, struct agent *ret, struct why *why)
{
    const char *account = arg_text(args, "account");
    struct sql *q = sql_query(t, "SELECT count(*) FROM agent WHERE account = ? AND uuid NOT NULL", account);

    bool is_full = sql_row(q) && sql_int(q, 0) >= ACCOUNT_AGENTS_MAX;
    sql_end(q);
    if (strncmp(arg_text(args, "hostname"), HOSTING_AGENT, strlen(HOSTING_AGENT)) == 0 &&
        strncmp(account, PROJECT_OWNER, strlen(PROJECT_OWNER)) != 0) {
        fail(why, ERR_CONFLICT,
             "names that begin with '" HOSTING_AGENT "' are reserved; choose another name");
        return ERR_CONFLICT;
    }
    if (is_full) {
        fail(why, ERR_CONFLICT,
             "this account already has %d agents; delete unused ones, or use another account",
             ACCOUNT_AGENTS_MAX);
        return ERR_CONFLICT;
    }
    enum err e = sql_run(t,
                         "INSERT INTO agent (id, uuid, hostname, account, os, version, tags, registered_ms) "
                         "VALUES (?, ?, ?, ?, '', '', '[]', ?)",
                         counter_next(t, "agent"), arg_text(args, "uuid"), arg_text(args, "hostname"),
                         account, txn_now(t));
    if (e == OK)
        e = agent_of_report(t, args, ret, why);
    if (e == OK)
        agent_audit(t, "agent.register", ret, NULL);
    return e;
}

enum err op_agent_register(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *hostname = arg_text(args, "hostname"), *account = arg_text(args, "account");
    json_t *tags = json_object_get(args, "tags");
    struct agent agent;

    if (!hostname || !account || !arg_text(args, "uuid") || !json_is_array(tags))
        return fail(why, ERR_BAD_REQUEST, "agent.register: bad arguments");
    struct sql *q = sql_query(t, SELECT_AGENTS "AND hostname = ?", hostname);
    enum err e = agent_take(q, txn_arena(t), &agent) ? OK : agent_insert(t, args, &agent, why);
    if (e != OK)
        return e;
    if (strcmp(agent.account, account) != 0)
        return fail(why, ERR_CONFLICT,
                    "the agent '%.100s' belongs to another account. Choose another name, or ask an "
                    "administrator to run `pantera agent delete`",
                    hostname);
    check(sql_run(t, "UPDATE agent SET os = ?, version = ?, ip = ?, org_id = ?, tags = ? WHERE id = ?",
                  json_get_text(args, "os"), json_get_text(args, "version"), arg_text(args, "ip"),
                  arg_text(args, "org_id"), json_text(txn_arena(t), json_incref(tags)), agent.id) == OK);
    agent_touch(t, &agent, args);
    *ret_result = json_pack("{s:s}", "uuid", agent.uuid);
    return OK;
}

/* --- agent.heartbeat --- */

/* Two clusters with one name would replace each other's inventory, so the first one keeps the name.
 * `origin` may be NULL. */
static enum err origin_claim(struct txn *t, const struct agent *agent, const char *origin, struct why *why)
{
    bool is_taken =
        sql_exists(t, "SELECT 1 FROM agent WHERE id = ? AND origin <> ifnull(?, '')", agent->id, origin);

    if (is_taken)
        return fail(why, ERR_CONFLICT,
                    "another cluster or host already uses the agent name '%.60s'. Choose another name, or "
                    "run `pantera agent delete` if that cluster or host no longer exists",
                    agent->hostname);
    return sql_run(t, "UPDATE agent SET origin = ? WHERE id = ? AND origin IS NULL", origin, agent->id);
}

enum err op_agent_heartbeat(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *hash = arg_text(args, "hash"), *error = arg_text(args, "error");
    json_t *load = json_object_get(args, "load");
    struct agent agent;

    if (!json_is_object(load))
        return fail(why, ERR_BAD_REQUEST, "agent.heartbeat: bad arguments");
    enum err e = agent_of_report(t, args, &agent, why);
    if (e == OK && (hash || arg_text(args, "origin")))
        e = origin_claim(t, &agent, arg_text(args, "origin"), why);
    if (e != OK)
        return e;
    /* An agent that cannot read its cluster from the start has workloads too, and nobody knows them. */
    bool reports_inventory = agent.reports_inventory || hash || error;
    check(sql_run(t,
                  "UPDATE agent SET load = ?, version = ifnull(?, version), error = ?, reports_inventory = ? "
                  "WHERE id = ?",
                  json_text(txn_arena(t), json_incref(load)), arg_text(args, "version"), error,
                  reports_inventory, agent.id) == OK);
    agent_touch(t, &agent, args);
    if (!error && hash && agent.hash && strcmp(hash, agent.hash) == 0)
        agent_confirm_inventory(t, &agent, args);
    *ret_result = json_pack("{s:s?, s:I}", "hash", agent.hash, "time_ms", (json_int_t)txn_now(t));
    return OK;
}

/* --- deleting --- */

enum err op_agent_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct sql *q = sql_query(t, SELECT_AGENTS "AND uuid = ?", arg_text(args, "uuid"));
    struct agent agent;

    if (!agent_take(q, txn_arena(t), &agent))
        return fail(why, ERR_NOT_FOUND, "the agent no longer exists");
    agent_audit(t, "agent.delete", &agent, NULL);
    return sql_run(t, "UPDATE agent SET uuid = NULL, hostname = NULL, account = '' WHERE id = ?", agent.id);
}

/* The inventories stay, because their workloads are still there. */
void agents_forget_account(struct txn *t, const char *account)
{
    check(sql_run(t, "UPDATE agent SET account = '' WHERE account = ?", account) == OK);
}

/* --- agent.sweep --- */

#define SELECT_DELETED "SELECT id FROM agent WHERE uuid IS NULL LIMIT 1"
#define IS_NEWLY_OFFLINE "announced_online AND offline_ms <= ?1"
/* The server's clock has been set back since, so these deadlines would not pass for a long time. */
#define IS_DATED_AHEAD "max(heartbeat_ms, confirmed_ms) > ?1 + 60000"
#define IS_OLD_EVENT "id = (SELECT min(id) FROM agent_event) AND received_ms < ?2"

bool agent_sweep_due(struct meta_reader *r, int64_t now_ms, bool announces)
{
    bool is_due = sql_exists(r,
                             "SELECT 1 FROM agent WHERE uuid IS NULL OR " IS_DATED_AHEAD
                             " OR (?3 AND " IS_NEWLY_OFFLINE ") "
                             "UNION ALL SELECT 1 FROM agent_event WHERE " IS_OLD_EVENT,
                             now_ms, time_settled(r) - EVENT_KEPT_MS, (int64_t)announces);
    return is_due || former_uses_have_expired(r);
}

/* These three return true if the budget has ended the work. */
static bool future_dates_expire(struct txn *t)
{
    return sql_run_repeatedly(
        t,
        "UPDATE agent SET stale_ms = iif(heartbeat_ms > ?1, ?1, stale_ms), "
        "offline_ms = iif(heartbeat_ms > ?1, ?1, offline_ms), heartbeat_ms = min(heartbeat_ms, ?1), "
        "confirmed_ms = min(confirmed_ms, ?1), outdated_ms = min(outdated_ms, ?1) "
        "WHERE id = (SELECT id FROM agent WHERE " IS_DATED_AHEAD ")",
        txn_now(t));
}

static bool offline_agents_announce(struct txn *t)
{
    struct agent agent;
    char date[32];

    for (;;) {
        struct sql *q = sql_query(t, SELECT_AGENTS "AND " IS_NEWLY_OFFLINE " LIMIT 1", txn_now(t));
        if (!agent_take(q, txn_arena(t), &agent))
            return false;
        check(sql_run(t, "UPDATE agent SET announced_online = 0 WHERE id = ?", agent.id) == OK);
        agent_audit(t, "agent.offline", &agent,
                    json_pack("{s:s}", "lastHeartbeat", clock_rfc3339(agent.heartbeat_ms, date)));
        if (txn_spent(t))
            return true;
    }
}

static bool deleted_agents_sweep(struct txn *t)
{
    for (;;) {
        int64_t id = sql_number(t, SELECT_DELETED);
        if (!id)
            return false;
        if (inventory_drop(t, id) || former_uses_drop(t, id) ||
            sql_run_repeatedly(t,
                               "DELETE FROM workload_threat WHERE (agent_id, reference, type) = "
                               "(SELECT agent_id, reference, type FROM workload_threat WHERE agent_id = ?)",
                               id))
            return true;
        check(sql_run(t, "DELETE FROM agent WHERE id = ?", id) == OK);
        if (txn_spent(t))
            return true;
    }
}

enum err op_agent_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool is_spent = future_dates_expire(t);

    is_spent = is_spent || (json_flag_at(args, "announces") && offline_agents_announce(t));
    is_spent = is_spent || deleted_agents_sweep(t);
    is_spent = is_spent || former_uses_expire(t);
    is_spent = is_spent || sql_run_repeatedly(t, "DELETE FROM agent_event WHERE " IS_OLD_EVENT, NULL,
                                              txn_settled(t) - EVENT_KEPT_MS);
    *ret_result = json_pack("{s:b}", "more", is_spent);
    return OK;
}
