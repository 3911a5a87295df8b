/* SPDX-License-Identifier: Apache-2.0 */
/* Each migration after 0.3.0 does constant work: as many steps of SQLite on a large replica as on
 * a small one.
 * Two more measures close the gaps of that one. A single step can read a whole table, so pages count too. And
 * a statement can miss the made-up rows, so it must not touch the rows of existing tables at all. */
#include "pantera/meta/migrations.h"
#include "tests/unit/storage/fx_meta.h"

enum { FEW_ROWS = 5, MANY_ROWS = 1000, SPARE_PAGES = 8 };
/* These migrations read only rows that people have made by hand. */
enum { MOVES_EXCEPTIONS = 79, QUEUES_GROUPS = 84 };

struct cost {
    int steps, pages;
    bool touches_rows;
    json_t *old_tables; /* a set of names */
};

static void execute(sqlite3 *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
        assert_string_equal(sqlite3_errmsg(db), sql);
}

static int note_name(void *set, int count, char **values, char **names)
{
    return json_object_set_new(set, values[0], json_string(values[1]));
}

static void table_fill(sqlite3 *db, const char *table, const char *values, int rows)
{
    char *sql = sqlite3_mprintf("WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers "
                                "WHERE n < %d) INSERT OR REPLACE INTO \"%w\" SELECT %s FROM numbers",
                                rows, table, values);

    execute(db, sql);
    assert_int_equal(sqlite3_changes(db), rows);
    sqlite3_free(sql);
}

/* However large the registry is, there is one row for each kind of id, sign-in provider and signing key. */
static bool stays_small(const char *table)
{
    return strcmp(table, "counter") == 0 || strcmp(table, "auth_provider") == 0 ||
           strcmp(table, "signing_key") == 0;
}

static sqlite3 *empty_replica(int schema)
{
    sqlite3 *db;

    assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
    execute(db, "PRAGMA page_size = 512");
    for (int i = 0; i < schema; i++)
        execute(db, migrations[i].sql);
    return db;
}

/* Every table gets rows, without the triggers, which expect real ones. */
static sqlite3 *filled_copy(sqlite3 *empty, int rows, json_t *ret_tables)
{
    sqlite3 *db = empty_replica(0);
    sqlite3_backup *backup = sqlite3_backup_init(db, "main", empty, "main");
    const char *table;
    json_t *values;

    assert_int_equal(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    sqlite3_backup_finish(backup);
    assert_int_equal(
        sqlite3_exec(db,
                     "SELECT t.name, group_concat('n') FROM pragma_table_list t, pragma_table_info(t.name) "
                     "WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite_%' GROUP BY t.name",
                     note_name, ret_tables, NULL),
        SQLITE_OK);
    sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, NULL);
    execute(db, "PRAGMA ignore_check_constraints = ON");
    json_object_foreach (ret_tables, table, values)
        table_fill(db, table, json_string_value(values), stays_small(table) ? FEW_ROWS : rows);
    execute(db, "PRAGMA ignore_check_constraints = OFF");
    sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 1, NULL);
    return db;
}

static int on_step(void *arg)
{
    ((struct cost *)arg)->steps++;
    return 0;
}

static int on_access(void *arg, int action, const char *table, const char *column, const char *db,
                     const char *trigger)
{
    struct cost *cost = arg;
    bool is_row_access = action == SQLITE_READ || action == SQLITE_UPDATE || action == SQLITE_DELETE;

    if (is_row_access && json_object_get(cost->old_tables, table) && !stays_small(table))
        cost->touches_rows = true;
    return SQLITE_OK;
}

static struct cost cost_of(const char *sql, sqlite3 *empty, int rows)
{
    struct cost cost = { .old_tables = json_object() };
    sqlite3 *db = filled_copy(empty, rows, cost.old_tables);
    int ignored;

    sqlite3_db_status(db, SQLITE_DBSTATUS_CACHE_HIT, &cost.pages, &ignored, true);
    sqlite3_progress_handler(db, 1, on_step, &cost);
    sqlite3_set_authorizer(db, on_access, &cost);
    execute(db, sql);
    sqlite3_db_status(db, SQLITE_DBSTATUS_CACHE_HIT, &cost.pages, &ignored, false);
    sqlite3_close(db);
    json_decref(cost.old_tables);
    return cost;
}

static const char *verdict_on(const char *sql, sqlite3 *empty)
{
    struct cost small = cost_of(sql, empty, FEW_ROWS), large = cost_of(sql, empty, MANY_ROWS);

    if (large.steps != small.steps)
        return "more steps";
    if (large.pages > small.pages + small.pages / 10 + SPARE_PAGES) /* trees are deeper */
        return "more pages";
    return large.touches_rows ? "touches rows" : "constant";
}

static void new_migrations_do_constant_work(void **state)
{
    enum { LAST_SLOW_MIGRATION = 41 };
    sqlite3 *empty = empty_replica(LAST_SLOW_MIGRATION);

    for (int schema = LAST_SLOW_MIGRATION; schema < meta_schema_known(); schema++) {
        print_message("%s\n", migrations[schema].name);
        if (migrations[schema].number != MOVES_EXCEPTIONS && migrations[schema].number != QUEUES_GROUPS)
            assert_string_equal(verdict_on(migrations[schema].sql, empty), "constant");
        execute(empty, migrations[schema].sql);
    }
    sqlite3_close(empty);
}

static void growing_work_is_noticed(void **state)
{
    static const char *const cases[][2] = {
        { "CREATE INDEX by_size ON artifact (size)", "more steps" },
        { "ALTER TABLE artifact ADD COLUMN depth INTEGER CHECK (depth > 0)", "more steps" },
        { "DROP TABLE property", "more pages" },
        { "UPDATE block SET key = lower(key) WHERE kind = 'conda'", "touches rows" },
        { "ALTER TABLE artifact ADD COLUMN depth INTEGER; INSERT INTO rewrite (name, subject, statement) "
          "VALUES ('depth', 'artifact', 'UPDATE artifact SET depth = 1')",
          "constant" },
    };
    sqlite3 *empty = empty_replica(SCHEMA_FLOOR);

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(verdict_on(cases[i][0], empty), cases[i][1]);
    sqlite3_close(empty);
}

static void the_releases_end_with_the_floor_and_the_last_migration(void **state)
{
    assert_string_equal(release_for_schema(meta_schema_known()), PANTERA_VERSION);
    assert_null(release_for_schema(meta_schema_known() + 1));
    assert_string_equal(release_for_schema(SCHEMA_FLOOR + 1), PANTERA_VERSION);
    assert_string_not_equal(release_for_schema(SCHEMA_FLOOR), PANTERA_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_migrations_do_constant_work),
        cmocka_unit_test(growing_work_is_noticed),
        cmocka_unit_test(the_releases_end_with_the_floor_and_the_last_migration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
