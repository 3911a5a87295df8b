/* SPDX-License-Identifier: Apache-2.0 */
/* Digests rows, and runs SQLite's check of a file. Nodes of different releases and processors compare the
 * digests, so their definition and ROWS_OF_A_STEP never change. */
#include "pantera/meta/scrub.h"

#include <string.h>

#include "pantera/base/text.h"
#include "storage/meta/row_range.h"

enum { ROWS_OF_A_STEP = 256, ASK_EVERY_INSTRUCTIONS = 20000 };

#define SCHEMA_TABLE "sqlite_schema"

const char *scrub_table(bool urgent, size_t i)
{
    static const char *const urgent_tables[] = { "user",     "user_role",  "role",          "token",
                                                 "user_mfa", "trust_rule", "auth_provider", "signing_key",
                                                 "setting",  "repository", "block",         "token_end",
                                                 NULL };

    if (i == 0)
        return SCHEMA_TABLE;
    return urgent ? urgent_tables[i - 1] : change_table(i - 1);
}

bool scrub_has_table(struct meta_reader *r, const char *table)
{
    return strcmp(table, SCHEMA_TABLE) == 0 ||
           sql_exists(r, "SELECT 1 FROM main.sqlite_master WHERE name = ?", table);
}

static uint64_t value_digest(sqlite3_value *value)
{
    int type = sqlite3_value_type(value);
    uint64_t content = 0;

    if (type == SQLITE_INTEGER) {
        content = (uint64_t)sqlite3_value_int64(value);
    } else if (type == SQLITE_FLOAT) {
        double number = sqlite3_value_double(value);
        memcpy(&content, &number, sizeof content);
    } else if (type != SQLITE_NULL) {
        const void *bytes = sqlite3_value_blob(value);
        content = hash_bytes(bytes, (size_t)sqlite3_value_bytes(value));
    }
    return digest_mix(digest_mix(content) + (uint64_t)type);
}

uint64_t row_digest(sqlite3_stmt *row)
{
    uint64_t digest = 0;

    for (int i = 0; i < sqlite3_column_count(row); i++)
        digest = digest_mix(digest + value_digest(sqlite3_column_value(row, i)));
    return digest;
}

/* A sum, because SQLite chooses the order of the rows. */
static void rows_digest(sqlite3 *db, const char *query, struct scrub_digest *sum)
{
    sqlite3_stmt *stmt;

    if (sqlite3_prepare_v2(db, query, -1, &stmt, NULL) != SQLITE_OK)
        connection_die(db, query);
    while (sqlite3_step(stmt) == SQLITE_ROW) {
        sum->digest += row_digest(stmt);
        sum->rows++;
    }
    if (sqlite3_finalize(stmt) != SQLITE_OK)
        connection_die(db, query);
}

struct scrub_digest scrub_rows(struct meta_reader *r, struct arena *a, const char *table, const char *after)
{
    struct txn t = { .connection = &r->connection };
    struct scrub_digest sum = { .digest = 0 };
    struct row_range range;
    sqlite3 *db = r->connection.db;

    arena_init(&t.arena);
    if (strcmp(table, SCHEMA_TABLE) == 0) {
        rows_digest(
            db,
            "SELECT name, sql FROM sqlite_schema WHERE tbl_name NOT GLOB 'local_*' AND tbl_name NOT GLOB "
            "'sqlite_*' UNION ALL SELECT name, value FROM local_state WHERE name = 'schema'",
            &sum);
    } else if (row_range_next(&t, table, after, ROWS_OF_A_STEP, &range, NULL) == OK) {
        rows_digest(db, arena_printf(&t.arena, "SELECT * FROM \"%s\" WHERE %s", table, range.where), &sum);
        sum.last = range.last ? arena_strdup(a, range.last) : NULL;
    }
    arena_release(&t.arena);
    sqlite3_db_release_memory(db); /* cached pages would hide a change of the file */
    return sum;
}

/* --- SQLite's check --- */

struct inspection_watch {
    bool (*goes_on)(void *arg);
    void *arg;
};

static int on_progress(void *arg)
{
    const struct inspection_watch *watch = arg;

    return !watch->goes_on(watch->arg);
}

/* SQLite's report can have several lines, and bytes of the damaged file. */
static enum err damage_found(const char *report, struct why *why)
{
    fail(why, ERR_DIGEST_MISMATCH, "the replica is damaged: %.150s", report);
    for (char *at = why->text; *at; at++)
        if (*at < ' ' || *at > '~')
            *at = ' ';
    return ERR_DIGEST_MISMATCH;
}

enum err meta_inspect(struct meta_reader *r, bool (*goes_on)(void *arg), void *arg, struct why *why)
{
    struct inspection_watch watch = { .goes_on = goes_on, .arg = arg };
    sqlite3 *db = r->connection.db;
    sqlite3_stmt *stmt = NULL;
    const char *report = NULL;
    enum err e = OK;

    sqlite3_progress_handler(db, ASK_EVERY_INSTRUCTIONS, on_progress, &watch);
    if (sqlite3_prepare_v2(db, "PRAGMA integrity_check(1)", -1, &stmt, NULL) == SQLITE_OK &&
        sqlite3_step(stmt) == SQLITE_ROW)
        report = (const char *)sqlite3_column_text(stmt, 0);
    if (report && strcmp(report, "ok") != 0)
        e = damage_found(report, why);
    else if (!report && (connection_is_damaged(db) || sqlite3_errcode(db) == SQLITE_ERROR))
        e = damage_found(sqlite3_errmsg(db), why);
    else if (!report)
        e = fail(why, ERR_CANCELED, "cannot read part of the database replica: %s", sqlite3_errmsg(db));
    sqlite3_finalize(stmt);
    sqlite3_progress_handler(db, 0, NULL, NULL);
    return e;
}
