/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites visit each row once, in steps of equal cost, whatever the keys look like. */
#include "pantera/meta/upgrade.h"
#include "storage/meta/internal.h"
#include "tests/unit/storage/fx_meta.h"

/* The columns of the key are not in the table's order, and the keys need quoting. */
static void begin(struct fx_meta *fx, int rows, const char *statement, const char *condition)
{
    fx_meta_open(fx);
    char *sql = sqlite3_mprintf(
        "CREATE TABLE thing (name, owner INTEGER, visits INTEGER, PRIMARY KEY (owner, name)) WITHOUT ROWID;"
        "CREATE INDEX thing_by_visits ON thing (visits);"
        "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < %d) "
        "INSERT INTO thing SELECT iif(n %% 3, 'it''s \"ü\",);--' || n, CAST(n AS BLOB)), n %% 2, 0 FROM "
        "numbers;"
        "INSERT INTO rewrite (name, subject, statement, condition) VALUES ('things', 'thing', %Q, %Q)",
        rows, statement, condition);
    connection_exec(fx->meta->connection.db, sql);
    sqlite3_free(sql);
    fx->meta->budget.rows = 250;
}

static int on_step(void *steps)
{
    ++*(int *)steps;
    return 0;
}

/* Returns how many steps of SQLite the most expensive operation took. */
static int finish(struct fx_meta *fx)
{
    struct rewrite rewrite;
    int most = 0;

    while (rewrite_oldest(fx->reader, &fx->arena, &rewrite) == OK) {
        int steps = 0;
        sqlite3_progress_handler(fx->meta->connection.db, 1, on_step, &steps);
        assert_int_equal(fx_run(fx, "rewrite.step", json_object(), NULL), OK);
        sqlite3_progress_handler(fx->meta->connection.db, 0, NULL, NULL);
        most = steps > most ? steps : most;
    }
    return most;
}

static void each_row_is_visited_once(void **state)
{
    static const int sizes[] = { 1, 250, 251, 1777 };
    struct fx_meta fx;

    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        begin(&fx, sizes[i], "UPDATE thing SET visits = visits + 1", "true");
        finish(&fx);
        assert_int_equal(fx_run(&fx, "rewrite.step", json_object(), NULL), OK); /* a repeated last step */
        assert_int_equal(fx_int(&fx, "SELECT count(*) FROM thing WHERE visits = 1"), sizes[i]);
        fx_meta_close(&fx);
    }
}

static int cost_of_a_step(int rows)
{
    struct fx_meta fx;

    begin(&fx, rows, "DELETE FROM thing", "visits = 0 AND owner = 1");
    fx.meta->budget.time_us = 0; /* only time bounds the ranges that change nothing */
    int steps = finish(&fx);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM thing"), rows / 2);
    fx_meta_close(&fx);
    return steps;
}

static void a_step_costs_the_same_in_a_large_table(void **state)
{
    assert_in_range(cost_of_a_step(10000), 1, cost_of_a_step(1000) * 11 / 10);
}

static void a_failed_step_changes_nothing(void **state)
{
    struct fx_meta fx;

    begin(&fx, 600, "UPDATE thing SET visits = iif(owner, json('{'), 1)", "true");
    assert_int_equal(fx_run(&fx, "rewrite.step", json_object(), NULL), OK);
    assert_int_equal(fx_run(&fx, "rewrite.step", json_object(), NULL), ERR_INTERNAL);
    assert_int_equal(fx_int(&fx, "SELECT sum(visits) FROM thing"),
                     fx_int(&fx, "SELECT visited FROM rewrite"));
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_row_is_visited_once),
        cmocka_unit_test(a_step_costs_the_same_in_a_large_table),
        cmocka_unit_test(a_failed_step_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
