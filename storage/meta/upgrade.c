/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the operator's decision about upgrades, and carries rewrites out. A step changes its rows and its
 * position in one transaction, so any leader can take the next step, and no row is visited twice. */
#include "pantera/meta/upgrade.h"

#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/row_range.h"

enum { RANGE_ROWS = 50 }; /* rows per statement, to spread the cost of preparing it */

struct upgrade_decision meta_upgrade_decision(struct meta_reader *r)
{
    struct txn t = { .connection = &r->connection };
    json_t *setting = setting_of(&t, UPGRADE_SETTING);
    struct upgrade_decision decision = {
        .hold = json_is_true(json_object_get(setting, "hold")),
        .finalized = (int)json_integer_value(json_object_get(setting, "finalized")),
        .in_use = sql_exists(&t, "SELECT 1 FROM user UNION ALL SELECT 1 FROM signing_key LIMIT 1"),
    };

    json_decref(setting);
    return decision;
}

int64_t meta_upgraded_ms(struct meta_reader *r)
{
    return sql_number(r, "SELECT value FROM counter WHERE name = 'upgraded_ms'");
}

/* A new registry gets its signing key after the last migration. */
bool meta_predates_loopback_default(struct meta_reader *r)
{
    enum { SCHEMA_THAT_NOTES_IT = 85 };
    int schema = meta_reader_schema(r);

    if (schema >= SCHEMA_THAT_NOTES_IT)
        return sql_exists(r, "SELECT 1 FROM counter WHERE name = 'listens_on_all_addresses'");
    return schema > 0 && sql_exists(r, "SELECT 1 FROM signing_key");
}

enum err rewrite_oldest(struct meta_reader *r, struct arena *a, struct rewrite *ret)
{
    struct sql *q = sql_query(r, "SELECT name, subject, visited FROM rewrite ORDER BY id LIMIT 1");
    bool found = sql_row(q);

    if (found)
        *ret = (struct rewrite){ .name = sql_str(q, 0, a),
                                 .subject = sql_str(q, 1, a),
                                 .visited = sql_int(q, 2) };
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

int64_t rewrite_total(struct meta_reader *r, const struct rewrite *rewrite)
{
    char query[128];
    sqlite3_stmt *stmt = NULL;
    int64_t total = 0;

    sqlite3_snprintf(sizeof query, query, "SELECT count(*) FROM \"%w\"", rewrite->subject);
    if (sqlite3_prepare_v2(r->connection.db, query, -1, &stmt, NULL) == SQLITE_OK &&
        sqlite3_step(stmt) == SQLITE_ROW)
        total = sqlite3_column_int64(stmt, 0);
    sqlite3_finalize(stmt);
    return total;
}

/* A statement that does not fit some rows fails its job. Ending the process would end one leader after the
 * other. */
static enum err rewrite_rows(struct txn *t, const char *statement, struct why *why)
{
    sqlite3 *db = t->connection->db;

    t->connection->rewrite_key = t->key;
    int status = sqlite3_exec(db, statement, NULL, NULL, NULL) & 0xff;
    t->connection->rewrite_key = NULL;
    if (status == SQLITE_ERROR || status == SQLITE_CONSTRAINT)
        return fail(why, ERR_INTERNAL, "cannot rewrite rows: %.200s", sqlite3_errmsg(db));
    if (status != SQLITE_OK)
        connection_die(db, statement);
    return OK;
}

enum err op_rewrite_step(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    struct sql *q =
        sql_query(t, "SELECT id, subject, statement, condition, after FROM rewrite ORDER BY id LIMIT 1");

    if (!sql_row(q)) {
        sql_end(q);
        return OK;
    }
    int64_t id = sql_int(q, 0);
    const char *subject = sql_str(q, 1, a), *statement = sql_str(q, 2, a);
    const char *condition = sql_str(q, 3, a), *after = sql_str(q, 4, a);
    sql_end(q);

    int64_t visited = 0;
    do {
        struct row_range range;
        enum err e = row_range_next(t, subject, after, RANGE_ROWS, &range, why);
        if (e != OK)
            return e;
        /* The '+' keeps SQLite from choosing an index for the condition, which each step would read whole. */
        e = rewrite_rows(t, arena_printf(a, "%s WHERE %s AND +(%s)", statement, range.where, condition), why);
        if (e != OK)
            return e;
        after = range.last;
        visited += RANGE_ROWS;
    } while (after && !txn_spent(t));
    *ret_result = json_pack("{s:b}", "more", after != NULL);
    if (!after)
        return sql_run(t, "DELETE FROM rewrite WHERE id = ?", id);
    return sql_run(t, "UPDATE rewrite SET after = ?, visited = visited + ? WHERE id = ?", after, visited, id);
}
