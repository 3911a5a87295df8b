/* SPDX-License-Identifier: Apache-2.0 */
/* Objects without a reference, until their grace period ends. */
#include "pantera/meta/artifacts/blob.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

void garbage_add(struct txn *t, const char *key, const char *store)
{
    check(!sql_do(t, "INSERT INTO garbage (key, store, since_ms) VALUES (?, ?, ?)", "ssi", key, store,
                  txn_now(t)));
    object_notes_delete(t, key);
}

enum err op_garbage_hold(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *keys = json_object_get(args, "keys"), *key;
    size_t i;

    if (!json_is_array(keys))
        return fail(why, ERR_BAD_REQUEST, "garbage.hold: no keys");
    json_array_foreach (keys, i, key)
        check(!sql_do(t, "UPDATE garbage SET since_ms = max(since_ms, ?) WHERE key = ?", "is", txn_now(t),
                      json_string_value(key)));
    return OK;
}

enum err op_garbage_done(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *keys = json_object_get(args, "keys"), *key;
    size_t i;

    (void)ret_result;
    if (!json_is_array(keys))
        return fail(why, ERR_BAD_REQUEST, "garbage.done: no keys");
    json_array_foreach (keys, i, key)
        if (json_is_string(key))
            check(!sql_do(t, "DELETE FROM garbage WHERE key = ?", "s", json_string_value(key)));
    return OK;
}

bool object_is_named(struct meta_reader *r, const char *key)
{
    return sql_exists(r,
                      "SELECT 1 FROM blob WHERE key = ?1 UNION ALL SELECT 1 FROM upload WHERE key = ?1 "
                      "UNION ALL SELECT 1 FROM upload_chunk WHERE key = ?1",
                      key);
}

enum err op_garbage_adopt(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store");
    const json_t *keys = json_object_get(args, "keys"), *key;
    json_int_t adopted = 0;
    size_t i;

    if (!json_is_array(keys) || !store)
        return fail(why, ERR_BAD_REQUEST, "garbage.adopt: bad arguments");
    json_array_foreach (keys, i, key) {
        const char *text = json_string_value(key);
        if (!text || object_is_named(txn_reader(t), text) ||
            sql_exists(t, "SELECT 1 FROM garbage WHERE key = ?", text))
            continue;
        garbage_add(t, text, store);
        adopted++;
    }
    *ret_result = json_pack("{s:I}", "adopted", adopted);
    return OK;
}

void garbage_list(struct meta_reader *r, struct arena *a, int64_t before_ms, const struct garbage_row *after,
                  unsigned limit, struct garbage_row **ret, unsigned *ret_count)
{
    struct sql *q = sql_read(r, "SELECT key, store, since_ms FROM garbage WHERE (since_ms, key) > (?, ?) "
                                "AND since_ms < ? ORDER BY since_ms, key LIMIT ?");
    struct garbage_row *rows = arena_alloc(a, (limit + 1) * sizeof *rows);
    unsigned n = 0;

    sql_bind(q, "isii", after ? after->since_ms : INT64_MIN, after ? after->key : "", before_ms,
             (int64_t)limit);
    while (n < limit && sql_row(q)) {
        rows[n].key = sql_str(q, 0, a);
        rows[n].store = sql_str(q, 1, a);
        rows[n++].since_ms = sql_int(q, 2);
    }
    sql_end(q);
    *ret = rows;
    *ret_count = n;
}

unsigned garbage_count(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT count(*) FROM (SELECT 1 FROM garbage LIMIT 100000)");
    unsigned n = sql_row(q) ? (unsigned)sql_int(q, 0) : 0;

    sql_end(q);
    return n;
}

bool sweep_pending(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM repo_sweep UNION ALL "
                                "SELECT 1 FROM storage_alias WHERE deleted_ms IS NOT NULL LIMIT 1");
    bool found = sql_row(q);

    sql_end(q);
    return found;
}
