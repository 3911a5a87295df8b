/* SPDX-License-Identifier: Apache-2.0 */
/* Our changesets must have the changes that SQLite's session extension records for the same statements. */
#include "storage/meta/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/migrations.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#define PICK(array) (array)[(size_t)rand() % (sizeof(array) / sizeof *(array))]

static const char *const tables[] = { "by_rowid", "by_text", "by_two", "local_own" };

static sqlite3 *database_new(void)
{
    sqlite3 *db;
    assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
    connection_exec(db, "CREATE TABLE by_rowid (k INTEGER NOT NULL PRIMARY KEY, a, b, u UNIQUE);"
                        "CREATE TABLE by_text (a, k TEXT NOT NULL PRIMARY KEY, b, u UNIQUE);"
                        "CREATE TABLE by_two (a, j BLOB NOT NULL DEFAULT x'0001', b, u UNIQUE,"
                        " k INTEGER NOT NULL, PRIMARY KEY (k, j)) WITHOUT ROWID;"
                        "CREATE TABLE local_own (k INTEGER NOT NULL PRIMARY KEY, a, b, u)");
    return db;
}

static void random_statement(char ret[static 400])
{
    static const char *const values[] = {
        "NULL", "0",   "-1",    "1 << 40",       "1.5",           "''",
        "x''",  "'1'", "x'31'", "zeroblob(127)", "zeroblob(128)", "hex(zeroblob(8192))"
    };
    const char *table = PICK(tables), *a = PICK(values), *b = PICK(values);
    int kind = rand() % 20, k = rand() % 12, other = rand() % 12;

    if (kind < 8)
        snprintf(ret, 400, "INSERT OR %s INTO %s (k, a, b, u) VALUES (%d, %s, %s, %d)",
                 kind % 2 ? "IGNORE" : "REPLACE", table, k, a, b, other);
    else if (kind < 12)
        snprintf(ret, 400, "UPDATE %s SET %s = %s WHERE k <= %d", table, kind % 2 ? "a" : "b", a, k);
    else if (kind < 14)
        snprintf(ret, 400, "UPDATE OR REPLACE %s SET k = %d WHERE k = %d", table, other, k);
    else if (kind < 16)
        snprintf(ret, 400, "DELETE FROM %s WHERE k = %d", table, k);
    else if (kind == 16)
        snprintf(ret, 400, "DELETE FROM %s", table);
    else if (kind == 17) /* more rows than the first hash table has buckets */
        snprintf(ret, 400,
                 "WITH n (k) AS (SELECT 100 UNION SELECT k + 1 FROM n LIMIT 80)"
                 " INSERT OR REPLACE INTO %s (k, a) SELECT k, %d FROM n",
                 table, other);
    else
        snprintf(ret, 400, "%s", kind == 18 ? "ROLLBACK TO op" : "RELEASE op; SAVEPOINT op");
}

static uint64_t with_value(uint64_t hash, sqlite3_value *value)
{
    hash = hash * 1000003 + (uint64_t)(value ? sqlite3_value_type(value) : 0);
    const void *bytes = value ? sqlite3_value_blob(value) : NULL;
    return hash * 1000003 + (bytes ? hash_bytes(bytes, (size_t)sqlite3_value_bytes(value)) : 0);
}

/* A hash of all changes that does not depend on their order. */
static uint64_t changes_hash(void *data, size_t size)
{
    sqlite3_changeset_iter *change;
    uint64_t sum = 0;

    assert_int_equal(sqlite3changeset_start(&change, (int)size, data), SQLITE_OK);
    while (sqlite3changeset_next(change) == SQLITE_ROW) {
        const char *table;
        unsigned char *key;
        int columns, op;
        sqlite3changeset_op(change, &table, &columns, &op, NULL);
        sqlite3changeset_pk(change, &key, NULL);
        uint64_t hash = hash_text(table) + (uint64_t)op;
        for (int i = 0; i < columns; i++) {
            sqlite3_value *old = NULL, *new = NULL;
            sqlite3changeset_old(change, i, &old);
            sqlite3changeset_new(change, i, &new);
            hash = with_value(with_value(hash + (key[i] != 0), old), new);
        }
        sum += hash_bytes(&hash, sizeof hash);
    }
    assert_int_equal(sqlite3changeset_finalize(change), SQLITE_OK);
    return sum;
}

static void on_both(sqlite3 *a, sqlite3 *b, const char *sql)
{
    connection_exec(a, sql);
    connection_exec(b, sql);
}

/* Returns the size of the changeset. */
static int compare_one_batch(struct connection *ours, sqlite3 *theirs)
{
    struct recorder *recorder = recorder_start(ours);
    sqlite3_session *session;
    char sql[400];
    void *expected;
    int size;

    assert_int_equal(sqlite3session_create(theirs, "main", &session), SQLITE_OK);
    for (int i = 0; i < 3; i++)
        sqlite3session_attach(session, tables[i]);
    on_both(ours->db, theirs, "BEGIN; SAVEPOINT op");
    for (int left = rand() % 30; left >= 0; left--) {
        random_statement(sql);
        on_both(ours->db, theirs, sql);
    }
    const struct buf *got = recorder_changeset(recorder);
    assert_int_equal(sqlite3session_changeset(session, &size, &expected), SQLITE_OK);
    assert_int_equal(got->length, size);
    assert_int_equal(changes_hash(got->data, got->length), changes_hash(expected, (size_t)size));
    sqlite3_free(expected);
    sqlite3session_delete(session);
    recorder_stop(recorder);
    on_both(ours->db, theirs, "COMMIT");
    return size;
}

static void random_statements_give_the_changes_of_a_session(void **state)
{
    struct connection ours = { .db = database_new() };
    sqlite3 *theirs = database_new();
    unsigned empty = 0;

    srand(1);
    for (int i = 0; i < 1000; i++)
        empty += compare_one_batch(&ours, theirs) == 0;
    assert_in_range(empty, 1, 200);
    connection_close(&ours);
    sqlite3_close(theirs);
}

/* Debian 12's SQLite reports NULL, not the default, as the old value of a column that is younger than the
 * row. No follower would find such a row. Writing each row once gives it the column. */
static void a_migration_fills_a_new_column_that_has_a_default(void **state)
{
    for (size_t i = 0; i < migrations_count; i++)
        for (const char *at = migrations[i].sql; (at = strstr(at, "ALTER TABLE ")); at++) {
            char table[64], column[64], rest[256], update[160];
            if (sscanf(at, "ALTER TABLE %63s ADD COLUMN %63s %255[^;]", table, column, rest) != 3)
                continue;
            snprintf(update, sizeof update, "UPDATE %s SET %s = ", table, column);
            if (strstr(rest, "DEFAULT") && !strstr(at, update))
                fail_msg("%s needs '%s…'", migrations[i].name, update);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_statements_give_the_changes_of_a_session),
        cmocka_unit_test(a_migration_fills_a_new_column_that_has_a_default),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
