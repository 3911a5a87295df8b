/* SPDX-License-Identifier: Apache-2.0 */
/* The table store_shortage (pantera/meta/repositories/shortage.h). */
#include "pantera/meta/repositories/shortage.h"

#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/ops.h"

enum {
    /* A full store is reported again and again, so silence means that it has room. */
    FULL_LASTS_MS = 60 * 1000,
    /* After a single rejected upload, the operator needs time to delete files and to try again. */
    REJECTION_LASTS_MS = 2 * 3600 * 1000,
};

bool shortage_get(struct meta_reader *r, const char *store, struct shortage *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT reported_ms, until_ms, is_full, lacking_bytes, after_deletion_id, "
                              "last_deletion_id, released_bytes, released_ms, repo_id "
                              "FROM store_shortage WHERE store = ?",
                              store);
    bool is_found = sql_row(q);

    *ret = (struct shortage){ 0 };
    if (is_found)
        *ret = (struct shortage){ .reported_ms = sql_int(q, 0),
                                  .until_ms = sql_int(q, 1),
                                  .is_full = sql_int(q, 2) != 0,
                                  .lacking_bytes = sql_int(q, 3),
                                  .after_deletion_id = sql_int(q, 4),
                                  .last_deletion_id = sql_int(q, 5),
                                  .released_bytes = sql_int(q, 6),
                                  .released_ms = sql_int(q, 7),
                                  .repo_id = sql_int(q, 8) };
    sql_end(q);
    return is_found;
}

int64_t deletion_newest_id(struct meta_reader *r)
{
    return sql_number(r, "SELECT max(id) FROM deletion");
}

struct largest_purge largest_purge_get(struct meta_reader *r, struct arena *a, const char *store)
{
    struct largest_purge largest = { 0 };
    struct sql *q = sql_query(r,
                              "SELECT r.name, 0, u.bytes AS size FROM deletion_usage u "
                              "CROSS JOIN repository r ON r.id = u.repo_id WHERE store = ?1 UNION ALL "
                              "SELECT d.repository, d.id, u.bytes FROM store_usage u "
                              "CROSS JOIN deleted_repository k USING (repo_id) "
                              "CROSS JOIN deletion d ON d.id = k.deletion_id WHERE store = ?1 "
                              "ORDER BY size DESC LIMIT 1",
                              store);

    if (sql_row(q))
        largest = (struct largest_purge){ sql_str(q, 0, a), sql_int(q, 1), sql_int(q, 2) };
    sql_end(q);
    return largest;
}

bool garbage_waits(struct meta_reader *r, const char *stores, int64_t until_ms)
{
    return sql_exists(
        r, "SELECT 1 FROM garbage WHERE since_ms <= ? AND store IN (SELECT value FROM json_each(?))",
        until_ms, stores);
}

/* If no write has been rejected, the row is that of a shortage that is over. */
void shortage_release(struct txn *t, const char *store, int64_t bytes)
{
    check(sql_run(t,
                  "INSERT INTO store_shortage VALUES (?1, 0, 0, 0, 0, 0, 0, ?2, ?3, 0) ON CONFLICT DO UPDATE "
                  "SET released_bytes = released_bytes + ?2, released_ms = max(released_ms, ?3)",
                  store, bytes, txn_now(t)) == OK);
}

enum err op_shortage_report(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store");
    bool is_full = json_is_true(json_object_get(args, "is_full"));
    int64_t now_ms = txn_now(t), last_deletion_id = arg_int(args, "last_deletion_id", 0);
    struct shortage s;

    if (!store)
        return fail(why, ERR_BAD_REQUEST, "shortage.report: no store");
    bool is_new = !shortage_get(txn_reader(t), store, &s) || s.until_ms <= now_ms;
    bool is_minor = !is_new && last_deletion_id == ONLY_CACHES && s.last_deletion_id != ONLY_CACHES;
    if (is_new || s.after_deletion_id == ONLY_CACHES)
        s.after_deletion_id = arg_int(args, "after_deletion_id", 0);
    if (is_new || last_deletion_id > s.last_deletion_id)
        s.last_deletion_id = last_deletion_id;
    /* In a full store, the size of an upload does not matter. A cache must not prolong another's shortage. */
    if (is_new || is_full || !(s.is_full || is_minor)) {
        s.is_full = is_full;
        s.lacking_bytes = arg_int(args, "lacking_bytes", 0);
        s.until_ms = now_ms + (is_full ? FULL_LASTS_MS : REJECTION_LASTS_MS);
    }
    if (is_new || !is_minor)
        s.repo_id = arg_int(args, "repo_id", 0);
    s.reported_ms = s.reported_ms == now_ms ? now_ms + 1 : now_ms;
    check(sql_run(t, "INSERT OR REPLACE INTO store_shortage VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", store,
                  s.reported_ms, s.until_ms, (int64_t)s.is_full, s.lacking_bytes, s.after_deletion_id,
                  s.last_deletion_id, s.released_bytes, s.released_ms, s.repo_id) == OK);
    return OK;
}

/* The shortage lasts a little longer, in case the freed space turns out to be too small. */
enum err op_shortage_reset(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store");

    if (!store)
        return fail(why, ERR_BAD_REQUEST, "shortage.reset: no store");
    check(sql_run(t, "DELETE FROM store_shortage WHERE store = ? AND until_ms <= ?", store, txn_now(t)) ==
          OK);
    check(sql_run(t,
                  "UPDATE store_shortage SET is_full = 0, lacking_bytes = 0, released_bytes = 0, "
                  "released_ms = 0, until_ms = min(until_ms, ?) WHERE store = ? AND released_ms > 0",
                  txn_now(t) + FULL_LASTS_MS, store) == OK);
    return OK;
}
