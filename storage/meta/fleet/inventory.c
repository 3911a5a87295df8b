/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the workloads of agents: pantera/meta/fleet/inventory.h. */
#include "pantera/meta/fleet/inventory.h"

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/fleet/internal.h"

enum column { NAMESPACE, KIND, NAME, IMAGE, DIGEST, RUNNING }; /* of a change, and of SELECT_ENTRIES */
#define SELECT_ENTRIES                                                                                       \
    "SELECT w.namespace, w.kind, w.name, i.reference, i.digest, w.running FROM workload w "                  \
    "CROSS JOIN workload_image i ON i.id = w.image_id WHERE w.agent_id = ?"

static struct inventory_entry entry_from_row(struct sql *q, struct arena *a)
{
    return (struct inventory_entry){ .namespace = sql_str(q, NAMESPACE, a),
                                     .kind = sql_str(q, KIND, a),
                                     .name = sql_str(q, NAME, a),
                                     .image = sql_str(q, IMAGE, a),
                                     .digest = sql_str(q, DIGEST, a),
                                     .is_running = sql_int(q, RUNNING) != 0 };
}

void inventory_each(struct meta_reader *r, int64_t agent_id,
                    void (*each)(const struct inventory_entry *entry, void *arg), void *arg)
{
    struct sql *q = sql_query(r, SELECT_ENTRIES, agent_id);

    while (sql_row(q)) {
        const struct inventory_entry entry = entry_from_row(q, NULL);
        each(&entry, arg);
    }
    sql_end(q);
}

/* --- one entry --- */

/* 0: no workload has this image. */
static int64_t image_find(struct txn *t, const struct inventory_entry *entry)
{
    return sql_number(t, "SELECT id FROM workload_image WHERE reference = ? AND digest = ?", entry->image,
                      entry->digest);
}

static int64_t image_insert(struct txn *t, const struct inventory_entry *entry)
{
    struct reference_parts parts = reference_parse(txn_arena(t), entry->image);
    int64_t id = counter_next(t, "workload_image");

    check(sql_run(t,
                  "INSERT INTO workload_image (id, reference, digest, path, leaf, tag, pinned_digest) "
                  "VALUES (?, ?, ?, ?, ?, ?, ?)",
                  id, entry->image, entry->digest, parts.path, path_file_name(parts.path), parts.tag,
                  parts.digest) == OK);
    return id;
}

void workload_image_release(struct txn *t, int64_t image_id)
{
    check(sql_run(t,
                  "DELETE FROM workload_image WHERE id = ?1 AND NOT " IS_IN_USE
                  " AND NOT EXISTS (SELECT 1 FROM former_use WHERE image_id = ?1)",
                  image_id) == OK);
}

#define IS_ENTRY "image_id = ?1 AND agent_id = ?2 AND namespace = ?3 AND kind = ?4 AND name = ?5"

/* These two return the number of rows that they have added or removed. */
static int64_t entry_put(struct txn *t, int64_t agent_id, const struct inventory_entry *entry)
{
    int64_t image_id = image_find(t, entry);

    if (!image_id)
        image_id = image_insert(t, entry);
    check(sql_run(t, "UPDATE workload SET running = ?6 WHERE " IS_ENTRY, image_id, agent_id, entry->namespace,
                  entry->kind, entry->name, entry->is_running) == OK);
    if (sql_changes(t) > 0)
        return 0;
    check(sql_run(t,
                  "INSERT INTO workload (image_id, agent_id, namespace, kind, name, running) "
                  "VALUES (?, ?, ?, ?, ?, ?)",
                  image_id, agent_id, entry->namespace, entry->kind, entry->name, entry->is_running) == OK);
    return 1;
}

static int64_t entry_remove(struct txn *t, int64_t agent_id, const struct inventory_entry *entry,
                            int64_t kept_ms)
{
    int64_t image_id = image_find(t, entry);

    check(sql_run(t, "DELETE FROM workload WHERE " IS_ENTRY, image_id, agent_id, entry->namespace,
                  entry->kind, entry->name) == OK);
    int64_t removed = sql_changes(t);
    if (removed)
        former_use_note(t, agent_id, image_id, workload_title(txn_arena(t), entry), kept_ms);
    workload_image_release(t, image_id);
    return removed;
}

bool inventory_drop(struct txn *t, int64_t agent_id)
{
    do {
        struct sql *q = sql_query(t, SELECT_ENTRIES " LIMIT 1", agent_id);
        struct inventory_entry entry = { 0 };
        if (sql_row(q))
            entry = entry_from_row(q, txn_arena(t));
        sql_end(q);
        if (!entry.image)
            return false;
        entry_remove(t, agent_id, &entry, 0);
    } while (!txn_spent(t));
    return true;
}

/* --- agent.inventory --- */

static enum err change_apply(struct txn *t, struct agent *agent, const json_t *change, int64_t kept_ms,
                             struct why *why)
{
    const json_t *running = json_array_get(change, RUNNING);
    const struct inventory_entry entry = { .namespace = json_string_value(json_array_get(change, NAMESPACE)),
                                           .kind = json_string_value(json_array_get(change, KIND)),
                                           .name = json_string_value(json_array_get(change, NAME)),
                                           .image = json_string_value(json_array_get(change, IMAGE)),
                                           .digest = json_string_value(json_array_get(change, DIGEST)),
                                           .is_running = json_is_true(running) };

    if (!entry.namespace || !entry.kind || !entry.name || !entry.image || !entry.digest || !running)
        return fail(why, ERR_BAD_REQUEST, "agent.inventory: bad change");
    if (json_is_null(running))
        agent->workload_count -= entry_remove(t, agent->id, &entry, kept_ms);
    else
        agent->workload_count += entry_put(t, agent->id, &entry);
    return OK;
}

static bool account_is_full(struct txn *t, const char *account)
{
    struct sql *q = sql_query(t, "SELECT sum(workload_count) FROM agent WHERE account = ?", account);

    bool is_full = sql_row(q) && sql_int(q, 0) > ACCOUNT_WORKLOADS_MAX;
    sql_end(q);
    return is_full;
}

enum err op_agent_inventory(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *changes = json_object_get(args, "changes");
    int64_t kept_ms = arg_int(args, "rollback_window_ms", 0);
    struct agent agent;
    size_t done = 0;
    enum err e = agent_of_report(t, args, &agent, why);

    if (e != OK)
        return e;
    if (json_flag_at(args, "only_new") && agent.inventory_ms)
        return fail(why, ERR_PRECONDITION, "the agent '%.100s' already has an inventory", agent.hostname);
    if (agent.revision != arg_int(args, "revision", -1))
        return fail(why, ERR_CONFLICT,
                    "another inventory from this agent is being stored. Try again, and check that no two "
                    "agents have the same name");
    int64_t count_before = agent.workload_count;
    while (done < json_array_size(changes) && (done == 0 || !txn_spent(t)))
        if ((e = change_apply(t, &agent, json_array_get(changes, done++), kept_ms, why)) != OK)
            return e;

    const char *hash = done == json_array_size(changes) ? arg_text(args, "hash") : NULL;
    check(sql_run(t,
                  "UPDATE agent SET reports_inventory = 1, revision = revision + 1, workload_count = ?2, "
                  "inventory_hash = ?3, inventory_ms = iif(?3 IS NULL, inventory_ms, ?4) WHERE id = ?1",
                  agent.id, agent.workload_count, hash, txn_now(t)) == OK);
    if (agent.workload_count > count_before && account_is_full(t, agent.account))
        return fail(
            why, ERR_CONFLICT,
            "an account's agents are limited to %d workloads in total; give this agent its own account",
            ACCOUNT_WORKLOADS_MAX);
    agent_touch(t, &agent, args);
    if (hash)
        agent_confirm_inventory(t, &agent, args);
    *ret_result =
        json_pack("{s:I, s:I}", "revision", (json_int_t)agent.revision + 1, "done", (json_int_t)done);
    return OK;
}
