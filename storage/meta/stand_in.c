/* SPDX-License-Identifier: Apache-2.0 */
/* Lets today's statements run on the previous release's schema, which the replica keeps until an upgrade is
 * finalized (migrations/README.md).
 *
 * A connection gets a temporary *stand-in* for each table and view that a pending migration will create.
 * SQLite looks for a name among the temporary tables first, and never writes them to the replica's file. A
 * stand-in is empty, unless the migration's file in migrations/stand_ins defines it otherwise. meta.c rolls
 * back every operation that has written to one. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/meta/migrations.h"
#include "storage/meta/internal.h"

#define IS_NEW "tbl_name NOT IN temp.earlier AND tbl_name NOT GLOB 'sqlite_*'"

/* An index of a temporary table is temporary by itself. */
#define CREATING_SCRIPT                                                                                      \
    "SELECT group_concat(iif(type = 'index', sql, 'CREATE TEMP' || substr(sql, 7)) || char(10, 59), '') "    \
    "FROM (SELECT type, sql FROM main.sqlite_master WHERE " IS_NEW " ORDER BY rowid)"

/* Each row is a statement that drops one stand-in, whether it has remained a table or has become a view. */
#define DROPPING_SCRIPT                                                                                      \
    "SELECT group_concat(printf('DROP %s temp.\"%w\";', type, name), '') FROM temp.sqlite_master "           \
    "WHERE type IN ('table', 'view') AND name NOT GLOB 'local_*' AND name NOT GLOB 'sqlite_*'"

/* By the position in `migrations`: the statements that create the empty stand-ins, or NULL. */
static char **creating_scripts;

/* Returns the text that `query` selects, from malloc, or NULL. */
static char *script_select(sqlite3 *db, const char *query)
{
    sqlite3_stmt *stmt;
    char *script = NULL;

    if (sqlite3_prepare_v2(db, query, -1, &stmt, NULL) != SQLITE_OK || sqlite3_step(stmt) != SQLITE_ROW)
        connection_die(db, query);
    if (sqlite3_column_type(stmt, 0) != SQLITE_NULL) {
        script = strdup((const char *)sqlite3_column_text(stmt, 0));
        check(script != NULL);
    }
    sqlite3_finalize(stmt);
    return script;
}

/* Skips the statements that concern something of the previous release, which `db` lacks. */
static void script_run_partly(sqlite3 *db, const char *script)
{
    for (const char *end = script; (end = strchr(end, ';'));) {
        char *statement = strndup(script, (size_t)(++end - script));
        check(statement != NULL);
        if (sqlite3_complete(statement)) {
            if (sqlite3_exec(db, statement, NULL, NULL, NULL) != SQLITE_OK &&
                strncmp(sqlite3_errmsg(db), "no such ", strlen("no such ")) != 0)
                connection_die(db, statement);
            script = end;
        }
        free(statement);
    }
}

/* Runs the migrations after the floor on an empty database, and notes what each has added. Running the
 * earlier ones too would delay the node's start. */
static void creating_scripts_make(void)
{
    sqlite3 *db;

    creating_scripts = calloc(migrations_count, sizeof *creating_scripts);
    check(creating_scripts != NULL && sqlite3_open(":memory:", &db) == SQLITE_OK);
    connection_exec(db, "PRAGMA temp_store = MEMORY; BEGIN; " CREATE_LOCAL_STATE);
    for (size_t i = 0; i < migrations_count; i++) {
        if (migrations[i].number <= SCHEMA_FLOOR)
            continue;
        connection_exec(db, "CREATE TEMP TABLE earlier AS SELECT name FROM main.sqlite_master");
        script_run_partly(db, migrations[i].sql);
        creating_scripts[i] = script_select(db, CREATING_SCRIPT);
        connection_exec(db, "DROP TABLE temp.earlier");
    }
    sqlite3_close(db);
}

void stand_ins_drop(struct connection *c)
{
    if (!c->has_stand_ins)
        return;
    char *script = script_select(c->db, DROPPING_SCRIPT);
    if (script)
        connection_exec(c->db, script);
    free(script);
    c->has_stand_ins = false;
}

void stand_ins_renew(struct connection *c, int schema)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    stand_ins_drop(c);
    c->schema = schema;
    if (schema < SCHEMA_FLOOR || schema >= migrations[migrations_count - 1].number)
        return;
    pthread_once(&once, creating_scripts_make);
    for (size_t i = 0; i < migrations_count; i++) {
        if (migrations[i].number <= schema)
            continue;
        if (creating_scripts[i])
            connection_exec(c->db, creating_scripts[i]);
        if (migrations[i].stand_ins)
            connection_exec(c->db, migrations[i].stand_ins);
    }
    c->has_stand_ins = true;
}
