/* SPDX-License-Identifier: Apache-2.0 */
/* The arguments of a statement keep their types. */
#include "storage/meta/sql.h"
#include "tests/unit/storage/fx_meta.h"

static void values_must_fit_their_kinds(void **state)
{
    const unsigned char digest[4] = { 0 };

    assert_true(sql_values_fit("", SQL_VALUES()));
    assert_true(sql_values_fit("ssnbid", SQL_VALUES("a", NULL, digest, sizeof digest, 1, 0.5)));
    assert_false(sql_values_fit("si", SQL_VALUES(1, "a")));
    assert_false(sql_values_fit("ss", SQL_VALUES("a")));
    assert_false(sql_values_fit("s", SQL_VALUES(digest)));
    assert_false(sql_values_fit("bs", SQL_VALUES(digest, "a")));
}

static void a_value_is_evaluated_once_and_widened(void **state)
{
    int number = -1;
    const struct sql_value *values = SQL_VALUES(number++);

    assert_true(values[0].integer == INT64_C(-1));
    assert_int_equal(number, 0);
}

static void each_value_reaches_sqlite_with_its_type(void **state)
{
    const unsigned char bytes[] = { 'a', 0, 'b' };
    struct fx_meta fx;

    fx_meta_open(&fx);
    assert_string_equal(sql_text(fx.reader, &fx.arena,
                                 "SELECT printf('%s %s %s %s %s %s', quote(?), quote(?), quote(?), quote(?), "
                                 "quote(?), quote(?))",
                                 true, 0.5, "text", NULL, sql_bytes(bytes, sizeof bytes),
                                 sql_bytes(NULL, 32)),
                        "1 0.5 'text' NULL X'610062' NULL");
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_must_fit_their_kinds),
        cmocka_unit_test(a_value_is_evaluated_once_and_widened),
        cmocka_unit_test(each_value_reaches_sqlite_with_its_type),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
