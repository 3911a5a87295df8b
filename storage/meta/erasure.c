/* SPDX-License-Identifier: Apache-2.0 */
/* Orders erasures, and erases the traces of deleted rows from this node's replica (pantera/meta/erasure.h).
 * The main file needs no work, because the writer overwrites what it deletes (PRAGMA secure_delete). */
#include "storage/meta/erasure.h"

#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

/* --- the order --- */

void erasure_want(struct txn *t)
{
    check(sql_run(t,
                  "INSERT INTO erasure (id, wanted_ms) VALUES (1, ?1) "
                  "ON CONFLICT DO UPDATE SET wanted_ms = ?1 WHERE wanted_ms IS NULL",
                  txn_now(t)) == OK);
}

int64_t erasure_wanted_ms(struct meta_reader *r)
{
    return sql_number(r, "SELECT wanted_ms FROM erasure");
}

enum err op_erasure_order(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    return sql_run(t, "UPDATE erasure SET wanted_ms = NULL, generation = generation + 1");
}

/* --- this node --- */

int64_t meta_erasure_pending(struct meta *m)
{
    struct txn t = { .connection = &m->connection };

    if (m->is_below_floor)
        return 0;
    return sql_number(&t, "SELECT generation FROM erasure "
                          "WHERE generation IS NOT (SELECT value FROM local_state WHERE name = 'erased') "
                          "AND generation > 0");
}

/* FTS5 only marks the words of a deleted text, until it merges all its segments into one. A negative number
 * of pages begins such a merge, and a positive one continues it. False: the step has found nothing to do. */
static bool descriptions_merge(struct txn *t, bool is_first_step)
{
    enum { STEP_PAGES = 100 };
    int64_t changes_before = sqlite3_total_changes64(t->connection->db);

    check(sql_run(t, "INSERT INTO local_summary_search (local_summary_search, rank) VALUES ('merge', ?)",
                  is_first_step ? -STEP_PAGES : (int)STEP_PAGES) == OK);
    return sqlite3_total_changes64(t->connection->db) - changes_before > 1;
}

void meta_erasure_step(struct meta *m, int64_t generation)
{
    struct txn t = { .connection = &m->connection };

    wal_begin(&m->connection);
    bool has_more = descriptions_merge(&t, m->erasing != generation);
    m->erasing = generation;
    if (!has_more)
        check(sql_run(&t, "INSERT OR REPLACE INTO local_state (name, value) VALUES ('erased', ?)",
                      generation) == OK);
    check(sql_run(&t, "COMMIT") == OK);
    if (!has_more)
        wal_truncate_soon(m->dir);
    wal_committed();
}
