/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/node.c: records the current start of each node, and which members an operator
 * removed. Keys that an earlier start had reserved become garbage, because those uploads cannot
 * finish any more (artifact.put refuses a key that is not reserved). */
#include "storage/meta/downloads/write.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

/* True: more may be left. */
static bool reserved_keys_drop(struct txn *t, int64_t node, const char *incarnation)
{
    struct sql *q = sql_txn(t, "SELECT key, store FROM upload WHERE node = ? AND incarnation <> ?");
    bool is_spent = false;

    sql_bind(q, "is", node, incarnation);
    while (!is_spent && sql_row(q)) {
        const char *key = sql_str(q, 0, txn_arena(t));
        garbage_add(t, key, sql_str(q, 1, NULL));
        check(!sql_do(t, "DELETE FROM upload WHERE key = ?", "s", key));
        is_spent = txn_spent(t);
    }
    sql_end(q);
    return is_spent;
}

/* This replica may be a snapshot whose original still runs, and has stored files under the reserved keys.
 * Only markers would show that, and another version may write none. The objects of such keys are left to
 * `check --delete-surplus`. True: more may be left. */
static bool doubtful_keys_forget(struct txn *t, int64_t node, const char *incarnation, const char *version)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM node WHERE id = ? AND version = ?");

    sql_bind(q, "is", node, version);
    bool has_run_this_version = sql_row(q);
    sql_end(q);
    if (has_run_this_version)
        return false;
    return sql_repeat(t,
                      "DELETE FROM upload WHERE key = "
                      "(SELECT key FROM upload WHERE node = ? AND incarnation <> ? LIMIT 1)",
                      "is", node, incarnation);
}

enum err op_node_started(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *incarnation = arg_text(args, "incarnation"), *version = arg_text(args, "version");
    int64_t node = arg_int(args, "node", 0);

    if (!incarnation || !version || node <= 0)
        return fail(why, ERR_BAD_REQUEST, "node.started: bad arguments");
    if (doubtful_keys_forget(t, node, incarnation, version)) {
        *ret_result = json_pack("{s:b}", "more", true);
        return OK;
    }
    check(!sql_do(t,
                  "INSERT INTO node (id, incarnation, version, started_ms) VALUES (?, ?, ?, ?) "
                  "ON CONFLICT (id) DO UPDATE SET incarnation = excluded.incarnation, "
                  "version = excluded.version, started_ms = excluded.started_ms",
                  "issi", node, incarnation, version, txn_now(t)));
    claims_drop(t, node, incarnation);
    *ret_result = json_pack("{s:b}", "more", reserved_keys_drop(t, node, incarnation));
    return OK;
}

enum err op_member_exclude(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);

    (void)ret_result;
    if (id <= 0)
        return fail(why, ERR_BAD_REQUEST, "member.exclude: bad arguments");
    download_reporters_lose(t, id, txn_now(t));
    return sql_do(t, "INSERT INTO excluded_member (id, since_ms) VALUES (?, ?) ON CONFLICT (id) DO NOTHING",
                  "ii", id, txn_now(t));
}

enum err op_member_admit(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);

    (void)ret_result;
    if (id <= 0)
        return fail(why, ERR_BAD_REQUEST, "member.admit: bad arguments");
    if (json_is_true(json_object_get(args, "is_remote")))
        check(sql_do(t, "INSERT INTO remote_member (id, since_ms) VALUES (?, ?) ON CONFLICT DO NOTHING", "ii",
                     id, txn_now(t)) == OK);
    else
        check(sql_do(t, "DELETE FROM remote_member WHERE id = ?", "i", id) == OK);
    return sql_do(t, "DELETE FROM excluded_member WHERE id = ?", "i", id);
}

bool meta_is_remote(struct meta_reader *r, int id)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM remote_member WHERE id = ?");
    sql_bind(q, "i", (int64_t)id);
    bool is_remote = sql_row(q);
    sql_end(q);
    return is_remote;
}

bool meta_excluded(struct meta_reader *r, int id)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM excluded_member WHERE id = ?");
    sql_bind(q, "i", (int64_t)id);
    bool excluded = sql_row(q);
    sql_end(q);
    return excluded;
}

void meta_drop_signing_keys(struct meta *m)
{
    if (m->schema > 0) /* from migration 1 on, there is the table */
        connection_exec(m->connection.db, "DELETE FROM signing_key");
}

/* Its answer alone is the point: everything that the leader had before it is settled (cluster/receipt.c). */
enum err op_node_barrier(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    return OK;
}
