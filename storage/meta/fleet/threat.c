/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the threats in inventories, and raises their events: pantera/meta/fleet/threat.h. */
#include "pantera/meta/fleet/threat.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "storage/meta/fleet/internal.h"

#define OF_AGENTS                                                                                            \
    "FROM agent a CROSS JOIN workload_threat t ON t.agent_id = a.id "                                        \
    "WHERE a.id BETWEEN ?1 AND iif(?1, ?1, 1 << 62) AND a.uuid NOT NULL"

void workload_threats_each(struct meta_reader *r, int64_t agent_id,
                           void (*each)(const struct workload_threat *threat, void *arg), void *arg)
{
    struct sql *q =
        sql_query(r, "SELECT t.agent_id, t.since_ms, t.reference, t.type, t.reason " OF_AGENTS, agent_id);

    while (sql_row(q))
        each(&(struct workload_threat){ sql_int(q, 0), sql_int(q, 1), sql_str(q, 2, NULL),
                                        sql_str(q, 3, NULL), sql_str(q, 4, NULL) },
             arg);
    sql_end(q);
}

int64_t workload_threats_count(struct meta_reader *r, int64_t agent_id)
{
    return sql_number(r, "SELECT count(*) " OF_AGENTS, agent_id);
}

uint64_t workload_threats_stamp(struct meta_reader *r)
{
    struct sql *q =
        sql_query(r, "SELECT json_array(count(*), sum(revision), (SELECT max(id) FROM tag_change), "
                     "(SELECT max(version) FROM agent_policy)), count(*) FROM agent "
                     "WHERE revision > 0 AND uuid NOT NULL");
    uint64_t stamp = sql_row(q) && sql_int(q, 1) > 0 ? hash_text(sql_str(q, 0, NULL)) : 0;
    sql_end(q);
    return stamp;
}

void used_images_each(struct meta_reader *r, void (*each)(const struct used_image *image, void *arg),
                      void *arg)
{
    enum { ID, REFERENCE, DIGEST, PATH, TAG, PINNED_DIGEST, WAS_HOSTED };
    struct sql *q =
        sql_read(r, "SELECT id, reference, digest, path, tag, pinned_digest, was_hosted FROM workload_image "
                    "WHERE " IS_IN_USE);

    while (sql_row(q))
        each(&(struct used_image){ .id = sql_int(q, ID),
                                   .reference = sql_str(q, REFERENCE, NULL),
                                   .digest = sql_str(q, DIGEST, NULL),
                                   .path = sql_str(q, PATH, NULL),
                                   .tag = sql_str(q, TAG, NULL),
                                   .pinned_digest = sql_str(q, PINNED_DIGEST, NULL),
                                   .was_hosted = sql_int(q, WAS_HOSTED) != 0 },
             arg);
    sql_end(q);
}

void used_image_workloads(struct meta_reader *r, int64_t image_id,
                          void (*each)(int64_t agent_id, const struct inventory_entry *entry, void *arg),
                          void *arg)
{
    enum { AGENT_ID, NAMESPACE, KIND, NAME, RUNNING };
    struct sql *q =
        sql_query(r,
                  "SELECT a.id, w.namespace, w.kind, w.name, w.running FROM workload w CROSS JOIN "
                  "agent a ON a.id = w.agent_id AND a.uuid NOT NULL WHERE w.image_id = ?",
                  image_id);

    while (sql_row(q))
        each(sql_int(q, AGENT_ID),
             &(struct inventory_entry){ .namespace = sql_str(q, NAMESPACE, NULL),
                                        .kind = sql_str(q, KIND, NULL),
                                        .name = sql_str(q, NAME, NULL),
                                        .is_running = sql_int(q, RUNNING) != 0 },
             arg);
    sql_end(q);
}

/* --- agent.threats --- */

/* A threat that is already stored raises no second event, so a new leader can repeat the change. */
static void threat_raise(struct txn *t, const json_t *change)
{
    const char *type = json_get_text(change, "type");
    struct sql *q = sql_query(t, SELECT_AGENTS "AND id = ?", arg_int(change, "agent_id", 0));
    struct agent agent = { 0 };

    if (sql_row(q))
        agent = agent_from_row(q, txn_arena(t));
    sql_end(q);
    if (!agent.id || sql_run(t,
                             "INSERT INTO workload_threat (agent_id, reference, type, reason, since_ms) "
                             "VALUES (?, ?, ?, ?, ?)",
                             agent.id, json_get_text(change, "image"), type, json_get_text(change, "reason"),
                             txn_now(t)) != OK)
        return;
    json_t *details = json_in(txn_arena(t), json_deep_copy(change));
    json_object_del(details, "do");
    json_object_del(details, "agent_id");
    json_object_del(details, "type");
    json_t *event = json_in(txn_arena(t), json_pack("{s:s, s:s, s:O}", "type", type, "severity",
                                                    json_get_text(change, "severity"), "details", details));
    agent_event_add(t, &agent, event, true);
    agent_audit(t, arena_printf(txn_arena(t), "agent.%s", type), &agent, json_incref(details));
}

enum err op_agent_threats(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *changes = json_object_get(args, "changes");
    size_t done = 0;

    while (done < json_array_size(changes) && (done == 0 || !txn_spent(t))) {
        const json_t *change = json_array_get(changes, done++);
        const char *what = json_get_text(change, "do");
        if (strcmp(what, "raise") == 0)
            threat_raise(t, change);
        else if (strcmp(what, "end") == 0)
            check(sql_run(t, "DELETE FROM workload_threat WHERE agent_id = ? AND reference = ? AND type = ?",
                          arg_int(change, "agent_id", 0), arg_text(change, "image"),
                          arg_text(change, "type")) == OK);
        else if (strcmp(what, "hosted") == 0)
            check(sql_run(t, "UPDATE workload_image SET was_hosted = 1 WHERE id = ?",
                          arg_int(change, "image_id", 0)) == OK);
        else
            return fail(why, ERR_BAD_REQUEST, "agent.threats: bad change");
    }
    *ret_result = json_pack("{s:I}", "done", (json_int_t)done);
    return OK;
}
