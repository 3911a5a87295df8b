/* SPDX-License-Identifier: Apache-2.0 */
/* Sign-ins of devices without a browser. */
#include "fx_meta.h"

#include "pantera/meta/accounts/device.h"

static struct fx_meta fx;

static int open_it(void **state)
{
    fx_meta_open(&fx);
    return fx_run(&fx, "user.put", json_pack("{s:s, s:b}", "name", "ann", "create", 1), NULL) != OK;
}

static int close_it(void **state)
{
    fx_meta_close(&fx);
    return 0;
}

static enum err begin(const char *code, const char *device)
{
    return fx_run(&fx, "device.begin",
                  json_pack("{s:s, s:s, s:s}", "code", code, "device", device, "client", "c"), NULL);
}

static enum err answer(const char *code, bool allow)
{
    return fx_run(&fx, "device.answer",
                  json_pack("{s:s, s:s, s:b}", "code", code, "user", "ann", "allow", allow), NULL);
}

static enum err take(const char *device)
{
    return fx_run(&fx, "device.take", json_pack("{s:s}", "device", device), NULL);
}

static void an_answer_counts_once(void **state)
{
    struct device_row row;
    assert_int_equal(begin("A", "a"), OK);
    assert_int_equal(take("a"), ERR_NOT_FOUND);
    assert_int_equal(device_get(fx.reader, &fx.arena, "A", NULL, &row), OK);
    assert_null(row.user);
    assert_int_equal(answer("A", true), OK);
    assert_int_equal(answer("A", false), ERR_NOT_FOUND);
    assert_int_equal(device_get(fx.reader, &fx.arena, NULL, "a", &row), OK);
    assert_string_equal(row.user, "ann");
    assert_int_equal(take("a"), OK);
    assert_int_equal(take("a"), ERR_NOT_FOUND);
}

static void codes_expire(void **state)
{
    assert_int_equal(begin("A", "a"), OK);
    assert_int_equal(begin("B", "b"), OK);
    assert_int_equal(answer("B", true), OK);
    fx.now_ms += 601 * 1000;
    assert_int_equal(answer("A", true), ERR_NOT_FOUND);
    assert_int_equal(take("b"), ERR_NOT_FOUND);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, open_it, close_it)

int main(void)
{
    const struct CMUnitTest tests[] = { CASE(an_answer_counts_once), CASE(codes_expire) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
