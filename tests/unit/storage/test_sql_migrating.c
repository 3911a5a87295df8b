/* SPDX-License-Identifier: Apache-2.0 */
/* A reader prepares statements while the writer applies migrations. */
#include "storage/meta/sql.h"
#include "tests/unit/storage/fx_meta.h"

enum { LAST_SCHEMA = 6 };

/* SQLite calls this for each column that it has found, in each attempt to prepare a statement. */
static int migrate_once_more(void *fixture, int action, const char *table, const char *column,
                             const char *database, const char *trigger)
{
    struct fx_meta *fx = fixture;

    if (action == SQLITE_READ && strcmp(table, "repository") == 0 && meta_schema(fx->meta) < LAST_SCHEMA)
        fx_meta_migrate(fx, meta_schema(fx->meta) + 1);
    return SQLITE_OK;
}

static void a_statement_for_a_later_schema_has_no_rows(void **state)
{
    struct fx_meta fx;

    fx_meta_open_at(&fx, 1);
    sqlite3_set_authorizer(fx.reader->connection.db, migrate_once_more, &fx);
    struct sql *q = sql_query(fx.reader, "SELECT id, column_of_a_later_schema FROM repository");
    assert_false(sql_row(q));
    sql_end(q);
    assert_int_equal(meta_schema(fx.meta), LAST_SCHEMA);
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_statement_for_a_later_schema_has_no_rows) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
