/* SPDX-License-Identifier: Apache-2.0 */
/* Today's statements on the previous release's schema. */
#include "tests/unit/storage/fx_meta.h"

#define COLUMNS_OF "SELECT group_concat(name) FROM pragma_table_info(?)"
#define STAND_INS "SELECT count(*) FROM temp.sqlite_master"

static void each_table_and_view_has_todays_columns(void **state)
{
    struct fx_meta held, today;

    fx_meta_open(&today);
    for (int schema = SCHEMA_FLOOR; schema < meta_schema_known(); schema++) {
        fx_meta_open_at(&held, schema);
        struct txn writer = { .connection = &held.meta->connection };
        struct sql *q =
            sql_query(today.reader, "SELECT name FROM sqlite_master WHERE type IN ('table', 'view')");
        while (sql_row(q)) {
            const char *name = sql_str(q, 0, &held.arena);
            const char *columns = sql_text(today.reader, &held.arena, COLUMNS_OF, name);
            assert_string_equal(sql_text(held.reader, &held.arena, COLUMNS_OF, name), columns);
            assert_string_equal(sql_text(&writer, &held.arena, COLUMNS_OF, name), columns);
        }
        sql_end(q);
        fx_meta_close(&held);
    }
    fx_meta_close(&today);
}

static void a_reader_keeps_its_stand_ins_until_its_last_query_has_ended(void **state)
{
    struct fx_meta fx;

    fx_meta_open_at(&fx, SCHEMA_FLOOR);
    struct sql *open = sql_query(fx.reader, "SELECT 1");
    fx_meta_migrate(&fx, meta_schema_known());
    assert_int_equal(meta_reader_schema(fx.reader), SCHEMA_FLOOR);
    assert_true(fx_int(&fx, STAND_INS) > 0);
    sql_end(open);

    assert_int_equal(fx_int(&fx, STAND_INS), 0);
    assert_int_equal(meta_reader_schema(fx.reader), meta_schema_known());
    assert_int_equal(sql_number(&(struct txn){ .connection = &fx.meta->connection }, STAND_INS), 0);
    fx_meta_close(&fx);
}

static enum err setting_put(struct fx_meta *fx, const char *name)
{
    json_t *result = NULL;
    enum err e = meta_batch_run(fx->meta, "setting.put", json_pack("{s:s, s:i}", "name", name, "value", 1),
                                fx->now_ms, &fx->key, &result, &fx->why);

    json_decref(result);
    return e;
}

/* The trigger plays an operation that writes to an old table and to a new one. */
static void a_write_to_a_stand_in_is_rolled_back_whole(void **state)
{
    struct fx_meta fx;

    fx_meta_open_at(&fx, SCHEMA_FLOOR);
    connection_exec(fx.meta->connection.db,
                    "CREATE TEMP TABLE novel (name TEXT PRIMARY KEY);"
                    "CREATE TEMP TRIGGER also AFTER INSERT ON setting WHEN new.name GLOB 'new*' "
                    "BEGIN INSERT INTO novel VALUES (new.name); END");
    meta_batch_begin(fx.meta);
    assert_int_equal(setting_put(&fx, "new first"), ERR_UNAVAILABLE);
    assert_int_equal(setting_put(&fx, "old"), OK);
    assert_int_equal(setting_put(&fx, "new later"), ERR_UNAVAILABLE);
    assert_non_null(strstr(fx.why.text, "needs cluster version"));
    assert_int_equal(setting_put(&fx, "old too"), OK);
    meta_batch_commit(fx.meta, ++fx.index);

    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM setting WHERE name GLOB 'old*'"), 2);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM setting WHERE name GLOB 'new*'"), 0);
    struct txn writer = { .connection = &fx.meta->connection };
    assert_false(sql_exists(&writer, "SELECT 1 FROM novel"));
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_table_and_view_has_todays_columns),
        cmocka_unit_test(a_reader_keeps_its_stand_ins_until_its_last_query_has_ended),
        cmocka_unit_test(a_write_to_a_stand_in_is_rolled_back_whole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
