/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the paths that upstreams lack, within the limits of each proxy. */
#include "pantera/meta/artifacts/absence.h"

#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define PURGE_SERIAL "ifnull((SELECT serial FROM upstream_purge WHERE repo_id = ?1), 0)"

struct absence absence_get(struct meta_reader *r, int64_t repo_id, int64_t remotes, const char *path)
{
    struct absence absence = { .status = ABSENCE_NONE };

    struct sql *q = sql_query(r,
                              "SELECT status, checked_ms, purge_serial <> " PURGE_SERIAL
                              " OR checked_ms <= (SELECT max(updated_ms) FROM repository) "
                              "FROM absence WHERE repo_id = ?1 AND path = ?2 AND remotes = ?3",
                              repo_id, path, remotes);
    if (sql_row(q))
        absence = (struct absence){ .status = (enum absence_status)sql_int(q, 0),
                                    .checked_ms = sql_int(q, 1),
                                    .is_doubted = sql_int(q, 2) != 0 };
    sql_end(q);
    return absence;
}

bool remotes_answer_404(struct meta_reader *r, int64_t repo_id, int64_t remotes)
{
    return sql_exists(r, "SELECT 1 FROM absence_summary WHERE repo_id = ? AND remotes_with_404 = ?", repo_id,
                      remotes);
}

int64_t absence_purge_serial(struct meta_reader *r, int64_t repo_id)
{
    return sql_number(r, "SELECT " PURGE_SERIAL, repo_id);
}

/* --- deleting --- */

/* Call it with 1 after inserting the row, and with -1 before deleting it. */
static void summary_count(struct txn *t, int64_t repo_id, const char *path, int64_t change)
{
    check(sql_run(t,
                  "UPDATE absence_summary SET regular = regular + ?3 * (1 - a.is_overflow), "
                  "overflow = overflow + ?3 * a.is_overflow FROM absence a "
                  "WHERE absence_summary.repo_id = ?1 AND a.repo_id = ?1 AND a.path = ?2",
                  repo_id, path, change) == OK);
}

void absence_delete(struct txn *t, int64_t repo_id, const char *path)
{
    summary_count(t, repo_id, path, -1);
    check(sql_run(t, "DELETE FROM absence WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
}

/* Deletes the first path that the bound query gives. Returns false if there is none. */
static bool first_delete(struct txn *t, int64_t repo_id, struct sql *q)
{
    const char *path = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;

    sql_end(q);
    if (path)
        absence_delete(t, repo_id, path);
    return path != NULL;
}

bool absences_purge(struct txn *t, int64_t repo_id, const char *first, const char *end)
{
    for (;;) {
        struct sql *q = sql_query(t, "SELECT path FROM absence WHERE repo_id = ? AND path >= ? AND path < ?",
                                  repo_id, first, end);
        if (!first_delete(t, repo_id, q))
            break;
        if (txn_spent(t))
            return true;
    }
    check(sql_run(t, "DELETE FROM absence_summary WHERE repo_id = ? AND regular + overflow <= 0", repo_id) ==
          OK);
    return false;
}

static void oldest_delete(struct txn *t, int64_t repo_id, bool is_overflow, int64_t before_ms)
{
    struct sql *q = sql_query(t,
                              "SELECT path FROM absence WHERE repo_id = ? AND is_overflow = ? "
                              "AND checked_ms < ? ORDER BY checked_ms LIMIT 1",
                              repo_id, (int64_t)is_overflow, before_ms);

    (void)first_delete(t, repo_id, q);
}

/* --- adding --- */

/* Makes room for one row, and returns true if that room is in the overflow. */
static bool room_make(struct txn *t, int64_t repo_id, int64_t expired_ms)
{
    check(sql_run(t, "INSERT OR IGNORE INTO absence_summary (repo_id) VALUES (?)", repo_id) == OK);
    oldest_delete(t, repo_id, false, expired_ms);

    struct sql *q = sql_query(t, "SELECT regular, overflow FROM absence_summary WHERE repo_id = ?", repo_id);
    check(sql_row(q));
    bool is_overflow = sql_int(q, 0) >= ABSENCES_REGULAR_MAX;
    bool is_full = is_overflow && sql_int(q, 1) >= ABSENCES_OVERFLOW_MAX;
    sql_end(q);
    oldest_delete(t, repo_id, true, is_full ? INT64_MAX : expired_ms);
    return is_overflow;
}

/* While the note waited in its node, the proxy may have been deleted, or may have fetched the path. */
static bool note_is_current(struct txn *t, int64_t repo_id, const char *path, int64_t checked_ms)
{
    return sql_exists(t,
                      "SELECT 1 FROM repository WHERE id = ?1 AND NOT EXISTS "
                      "(SELECT 1 FROM upstream WHERE repo_id = ?1 AND path = ?2 AND checked_ms > ?3)",
                      repo_id, path, checked_ms);
}

static void absence_put(struct txn *t, const json_t *row, int64_t expired_ms)
{
    int64_t repo_id = arg_int(row, "repo_id", 0), remotes = arg_int(row, "remotes", 0);
    int64_t status = arg_int(row, "status", 0), checked_ms = arg_int(row, "checked_ms", 0);
    const char *path = arg_text(row, "path");

    if (!path || !note_is_current(t, repo_id, path, checked_ms))
        return;
    /* A purge can overtake the batch on its way to the leader. */
    int64_t serial = sql_number(t, "SELECT " PURGE_SERIAL, repo_id);
    if (arg_int(row, "purge_serial", serial) != serial)
        return;
    absence_delete(t, repo_id, path);
    bool is_overflow = room_make(t, repo_id, expired_ms);
    check(
        sql_run(t,
                "INSERT INTO absence (repo_id, path, remotes, status, checked_ms, is_overflow, purge_serial) "
                "VALUES (?1, ?2, ?3, ?4, ?5, ?6, " PURGE_SERIAL ")",
                repo_id, path, remotes, status, checked_ms, is_overflow) == OK);
    summary_count(t, repo_id, path, 1);
    if (status == ABSENCE_BY_404)
        check(sql_run(t, "UPDATE absence_summary SET remotes_with_404 = ? WHERE repo_id = ?", remotes,
                      repo_id) == OK);
}

enum err op_absence_note(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *rows = json_object_get(args, "rows");
    int64_t expired_ms = txn_settled(t) - ABSENCE_AGE_MAX_MS;
    size_t done = 0;

    while (done < json_array_size(rows) && (done == 0 || !txn_spent(t)))
        absence_put(t, json_array_get(rows, done++), expired_ms);
    *ret_result = json_pack("{s:I}", "done", (json_int_t)done);
    return OK;
}
