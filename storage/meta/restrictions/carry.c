/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the *restrictions* that a restore would undo, such as a deleted user or a new block, and applies them
 * to the restored copy again.
 *
 * The restored copy of the replica is the main database, and the newest copy is attached as `newest`. Each
 * rule in rules.def has a query that finds restrictions, and the statements that apply one. `undone` collects
 * a sentence for each. A run that only lists makes the same changes and rolls them back, so both kinds of run
 * report the same. */
#include "pantera/base/text.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/migrations.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/accounts/admin.h"
#include "storage/meta/ops.h"
#include "storage/meta/restrictions/copies.h"
#include "storage/meta/restrictions/rights.h"

enum { STATEMENTS_MAX = 5, NO_FORK = -1 };

static const struct restriction_rule {
    const char *table, *find, *apply[STATEMENTS_MAX];
    meta_op *operation;
    bool can_lock_out, across_forks;
} rules[] = {
#define RULE(name, ...) { .table = name, __VA_ARGS__ },
#define NO_RULE(reason, ...)
#include "storage/meta/restrictions/rules.def"
#undef RULE
#undef NO_RULE
};

struct rule_run {
    const struct restriction_rule *rule;
    struct txn *txn;
    sqlite3 *db;
    sqlite3_stmt *found, *apply[STATEMENTS_MAX];
};

enum err comparison_failed(sqlite3 *db, const char *subject, struct why *why)
{
    return fail(why, ERR_IO, "cannot list the later changes that this restore would undo (%s): %.200s",
                subject, sqlite3_errmsg(db));
}

/* --- one restriction --- */

/* CONFLICT: the operation has refused to remove the last administrator. */
static enum err restriction_apply(struct rule_run *run, struct why *why)
{
    if (run->rule->operation) {
        json_t *args = json_pack("{s:s}", "name", sqlite3_column_text(run->found, 1)), *result = NULL;
        enum err e = run->rule->operation(run->txn, args, &result, why);
        json_decref(args);
        json_decref(result);
        return e;
    }
    for (size_t i = 0; i < STATEMENTS_MAX && run->apply[i]; i++) {
        sqlite3_stmt *stmt = run->apply[i];
        for (int n = 1; n <= sqlite3_bind_parameter_count(stmt); n++)
            check(sqlite3_bind_value(stmt, n, sqlite3_column_value(run->found, n)) == SQLITE_OK);
        if (sqlite3_step(stmt) != SQLITE_DONE)
            return comparison_failed(run->db, run->rule->table, why);
        sqlite3_reset(stmt);
    }
    return OK;
}

/* CONFLICT: nothing has changed, because no administrator would be left. */
static enum err restriction_apply_keeping_admin(struct rule_run *run, struct why *why)
{
    bool had_admin = admin_remains(run->txn), could_sign_in = admin_can_sign_in(run->txn);

    connection_exec(run->db, "SAVEPOINT restriction");
    enum err e = restriction_apply(run, why);
    if (e != OK && e != ERR_CONFLICT)
        return e;
    if ((had_admin && !admin_remains(run->txn)) || (could_sign_in && !admin_can_sign_in(run->txn)))
        e = ERR_CONFLICT;
    if (e == ERR_CONFLICT)
        connection_exec(run->db, "ROLLBACK TO restriction");
    connection_exec(run->db, "RELEASE restriction");
    return e;
}

static enum err restriction_carry(struct rule_run *run, json_t *undone, struct why *why)
{
    const struct restriction_rule *rule = run->rule;
    enum err e = rule->can_lock_out ? restriction_apply_keeping_admin(run, why) : restriction_apply(run, why);
    const char *sentence = (const char *)sqlite3_column_text(run->found, 0), *remark = "";

    if (e == ERR_CONFLICT)
        remark = "; this cannot be reapplied, because no administrator would be able to sign in";
    else if (e != OK)
        return e;
    else if (!rule->apply[0] && !rule->operation)
        remark = "; this cannot be reapplied automatically, so make the change again if you still need it";
    if (sentence)
        json_array_append_new(undone, json_sprintf("%s%s", sentence, remark));
    return OK;
}

/* --- one rule --- */

/* The findings are materialized, because the statements change the tables that the query reads. */
static bool rule_prepare(struct rule_run *run)
{
    const char *query = arena_printf(txn_arena(run->txn),
                                     "WITH found AS MATERIALIZED (%s) SELECT * FROM found", run->rule->find);

    for (size_t i = 0; i < STATEMENTS_MAX && run->rule->apply[i]; i++)
        if (sqlite3_prepare_v2(run->db, run->rule->apply[i], -1, &run->apply[i], NULL) != SQLITE_OK)
            return false;
    return sqlite3_prepare_v2(run->db, query, -1, &run->found, NULL) == SQLITE_OK;
}

static bool newest_is_from_newer_release(struct txn *t)
{
    return sql_number(t, "SELECT value FROM newest.local_state WHERE name = 'schema'") > meta_schema_known();
}

static enum err rule_carry(struct txn *t, const struct restriction_rule *rule, json_t *undone,
                           struct why *why)
{
    struct rule_run run = { .rule = rule, .txn = t, .db = t->connection->db };
    int status = rule_prepare(&run) ? sqlite3_step(run.found) : SQLITE_ERROR;
    enum err e = OK;

    if (!run.found && newest_is_from_newer_release(t)) {
        json_array_append_new(undone, json_sprintf("any change to the table '%s'; this cannot be reapplied, "
                                                   "because a newer release has changed that table",
                                                   rule->table));
        status = SQLITE_DONE;
    }
    for (; status == SQLITE_ROW && e == OK; status = sqlite3_step(run.found))
        e = restriction_carry(&run, undone, why);
    if (e == OK && status != SQLITE_DONE)
        e = comparison_failed(run.db, rule->table, why);
    sqlite3_finalize(run.found);
    for (size_t i = 0; i < STATEMENTS_MAX; i++)
        sqlite3_finalize(run.apply[i]);
    return e;
}

/* --- the two copies --- */

static void sql_now_ms(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_result_int64(context, txn_now(sqlite3_user_data(context)));
}

static void sql_fork_ms(sqlite3_context *context, int count, sqlite3_value **values)
{
    const int64_t *fork_ms = sqlite3_user_data(context);

    if (*fork_ms != NO_FORK)
        sqlite3_result_int64(context, *fork_ms);
}

static void sql_stores_signatures(sqlite3_context *context, int count, sqlite3_value **values)
{
    const char *type = (const char *)sqlite3_value_text(values[0]);
    const struct meta_format *format = type_rules(type);
    bool is_hosted = !type[type_format_length(type)];

    sqlite3_result_int(context, is_hosted && format && format->whole_indexes);
}

/* The time of the last audit row that both copies have, if the restored copy has later ones. */
static int64_t fork_time(struct txn *t)
{
    struct sql *q = sql_query(t, "SELECT o.time_ms, o.seq < (SELECT max(seq) FROM audit) FROM audit o "
                                 "CROSS JOIN newest.audit n USING (seq, hash) ORDER BY o.seq DESC LIMIT 1");
    int64_t fork_ms = sql_row(q) && sql_int(q, 1) ? sql_int(q, 0) : NO_FORK;

    sql_end(q);
    return fork_ms;
}

enum err copies_open(struct txn *t, const char *path, const char *newest_path, struct why *why)
{
    struct arena *a = txn_arena(t);
    const char *attach = arena_printf(a, "ATTACH 'file:%s?immutable=1&mode=ro' AS newest",
                                      percent_encode(a, newest_path, true));
    int status = sqlite3_open_v2(path, &t->connection->db,
                                 SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI, NULL);
    sqlite3 *db = t->connection->db;

    if (status != SQLITE_OK || sqlite3_exec(db, attach, NULL, NULL, NULL) != SQLITE_OK)
        return comparison_failed(db, "opening", why);
    connection_exec(db, "PRAGMA temp_store = MEMORY");
    check(sqlite3_create_function(db, "now_ms", 0, SQLITE_UTF8, t, sql_now_ms, NULL, NULL) == SQLITE_OK);
    check(sqlite3_create_function(db, "stores_signatures", 1, SQLITE_UTF8, NULL, sql_stores_signatures, NULL,
                                  NULL) == SQLITE_OK);
    rights_functions_add(db);
    stand_ins_renew(t->connection, connection_schema(db));
    return OK;
}

enum err copies_commit(sqlite3 *db, struct why *why)
{
    if (sqlite3_exec(db, "COMMIT", NULL, NULL, NULL) != SQLITE_OK ||
        sqlite3_wal_checkpoint_v2(db, "main", SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL) != SQLITE_OK)
        return comparison_failed(db, "writing", why);
    return OK;
}

static enum err rules_carry(struct txn *t, bool applies, json_t *undone, struct why *why)
{
    sqlite3 *db = t->connection->db;
    int64_t fork_ms = fork_time(t);
    enum err e = OK;

    check(sqlite3_create_function(db, "fork_ms", 0, SQLITE_UTF8, &fork_ms, sql_fork_ms, NULL, NULL) ==
          SQLITE_OK);
    connection_exec(db, "BEGIN");
    for (size_t i = 0; e == OK && i < sizeof rules / sizeof *rules; i++)
        if (fork_ms == NO_FORK || rules[i].across_forks)
            e = rule_carry(t, &rules[i], undone, why);
    if (e != OK || !applies)
        return e; /* closing the connection rolls back */
    return copies_commit(db, why);
}

enum err meta_restrictions_carry(const char *path, const char *newest_path, bool applies, int64_t now_ms,
                                 json_t *undone, struct why *why)
{
    struct connection c = { .db = NULL };
    struct txn t = { .connection = &c, .now_ms = now_ms };

    arena_init(&t.arena);
    enum err e = copies_open(&t, path, newest_path, why);
    if (e == OK)
        e = rules_carry(&t, applies, undone, why);
    arena_release(&t.arena);
    connection_close(&c);
    return e;
}

bool meta_copies_have_forked(const char *path, const char *newest_path)
{
    struct connection c = { .db = NULL };
    struct txn t = { .connection = &c };

    arena_init(&t.arena);
    bool have_forked = copies_open(&t, path, newest_path, NULL) == OK && fork_time(&t) != NO_FORK;
    arena_release(&t.arena);
    connection_close(&c);
    return have_forked;
}
