/* SPDX-License-Identifier: Apache-2.0 */
/* Packages that the indexes of their repository do not show yet as they
 * are. */
#include "pantera/meta/artifacts/index_queue.h"

#include "storage/meta/artifacts/objects.h"

unsigned index_queue_list(struct meta_reader *r, struct arena *a, int64_t repo_id, unsigned limit,
                          struct index_queue_row *ret)
{
    struct sql *q =
        sql_read(r, "SELECT package, serial FROM index_queue WHERE repo_id = ? ORDER BY serial LIMIT ?");
    unsigned n = 0;

    sql_bind(q, "ii", repo_id, (int64_t)limit);
    while (n < limit && sql_row(q))
        ret[n++] = (struct index_queue_row){ sql_str(q, 0, a), sql_int(q, 1) };
    sql_end(q);
    return n;
}

int64_t index_queue_serial(struct meta_reader *r, int64_t repo_id, const char *package)
{
    struct sql *q = sql_read(r, "SELECT serial FROM index_queue WHERE repo_id = ? AND package = ?");

    sql_bind(q, "is", repo_id, package);
    int64_t serial = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return serial;
}

bool index_queue_done(struct meta_reader *r, int64_t repo_id, const char *package, int64_t serial)
{
    struct sql *q =
        sql_read(r, "SELECT 1 FROM index_queue WHERE repo_id = ? AND package = ? AND indexed < ?");

    sql_bind(q, "isi", repo_id, package, serial);
    bool waits = sql_row(q);
    sql_end(q);
    return !waits;
}

bool index_queue_next(struct meta_reader *r, struct arena *a, int64_t after, struct index_queue_repo *ret)
{
    struct sql *q = sql_read(r, "SELECT q.repo_id, q.serial, r.name FROM index_queue q "
                                "JOIN repository r ON r.id = q.repo_id WHERE q.repo_id > ? "
                                "ORDER BY q.repo_id, q.serial LIMIT 1");

    sql_bind(q, "i", after);
    bool found = sql_row(q);
    if (found)
        *ret = (struct index_queue_repo){ sql_int(q, 0), sql_int(q, 1), sql_str(q, 2, a) };
    sql_end(q);
    return found;
}

/* --- items of artifact.commit --- */

enum err index_queue_add(struct txn *t, int64_t repo_id, const char *package, struct why *why)
{
    int64_t serial = counter_next(t, "index_queue");
    /* Without a row, the indexes contain all earlier changes. */
    return sql_do(t,
                  "INSERT INTO index_queue (repo_id, package, serial, indexed) VALUES (?, ?, ?, ?) "
                  "ON CONFLICT (repo_id, package) DO UPDATE SET serial = excluded.serial",
                  "isii", repo_id, package, serial, serial - 1);
}

/* Queues the packages whose files lie behind the path `after`. Returns the last of these paths if the budget
 * ended the work, and otherwise NULL. */
static const char *packages_queue(struct txn *t, int64_t repo_id, const char *prefix, const char *suffix,
                                  const char *after)
{
    const char *paused_at = NULL;
    struct sql *q =
        sql_txn(t, "SELECT path, substr(path, length(?2) + 1, length(path) - length(?2) - length(?3)) "
                   "FROM artifact WHERE repo_id = ?1 AND path > ?4 AND path < ?2 || char(0x10ffff) "
                   "AND substr(path, -length(?3)) = ?3 ORDER BY path");

    sql_bind(q, "isss", repo_id, prefix, suffix, after);
    while (!paused_at && sql_row(q)) {
        check(index_queue_add(t, repo_id, sql_str(q, 1, NULL), NULL) == OK);
        if (txn_spent(t))
            paused_at = sql_str(q, 0, txn_arena(t));
    }
    sql_end(q);
    return paused_at;
}

/* One step of "queue_all". The cursor says where the next step begins. */
static void queue_all_step(struct txn *t, int64_t repo_id, const char *prefix, const char *suffix,
                           const char *after)
{
    const char *paused_at = packages_queue(t, repo_id, prefix, suffix, after);

    if (paused_at)
        check(sql_do(t,
                     "INSERT OR REPLACE INTO index_queue_cursor (repo_id, prefix, suffix, after) "
                     "VALUES (?, ?, ?, ?)",
                     "isss", repo_id, prefix, suffix, paused_at) == OK);
    else
        check(sql_do(t, "DELETE FROM index_queue_cursor WHERE repo_id = ?", "i", repo_id) == OK);
}

void index_queue_add_all(struct txn *t, int64_t repo_id, const char *prefix, const char *suffix)
{
    queue_all_step(t, repo_id, prefix, suffix, prefix);
}

/* Each package that leaves the queue lets at least one more in, so the queue is empty only at the end. */
static void queue_all_continue(struct txn *t, int64_t repo_id)
{
    struct arena *a = txn_arena(t);
    struct sql *q = sql_txn(t, "SELECT prefix, suffix, after FROM index_queue_cursor WHERE repo_id = ?");

    sql_bind(q, "i", repo_id);
    if (!sql_row(q)) {
        sql_end(q);
        return;
    }
    const char *prefix = sql_str(q, 0, a), *suffix = sql_str(q, 1, a), *after = sql_str(q, 2, a);
    sql_end(q);
    queue_all_step(t, repo_id, prefix, suffix, after);
}

void index_queue_remove(struct txn *t, int64_t repo_id, const char *package, int64_t serial)
{
    check(!sql_do(t, "DELETE FROM index_queue WHERE repo_id = ? AND package = ? AND serial <= ?", "isi",
                  repo_id, package, serial));
    check(!sql_do(t, "UPDATE index_queue SET indexed = ? WHERE repo_id = ? AND package = ?", "iis", serial,
                  repo_id, package));
    queue_all_continue(t, repo_id);
}

bool index_queue_forget(struct txn *t, int64_t repo_id)
{
    check(sql_do(t, "DELETE FROM index_queue_cursor WHERE repo_id = ?", "i", repo_id) == OK);
    return sql_repeat(t,
                      "DELETE FROM index_queue WHERE repo_id = ?1 AND package = "
                      "(SELECT package FROM index_queue WHERE repo_id = ?1)",
                      "i", repo_id);
}
