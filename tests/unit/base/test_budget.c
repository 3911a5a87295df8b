/* SPDX-License-Identifier: Apache-2.0 */
/* A budget counts what arenas and JSON values hold, and the processor time of its thread. */
#include "pantera/base/budget.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

/* True if a budget for that much input allows that much memory. */
static bool allows(size_t input_bytes, size_t memory_bytes)
{
    budget_begin(input_bytes);
    budget_take(memory_bytes);
    bool spent = budget_spent();
    assert_int_equal(budget_end(OK, "the input", NULL), spent ? ERR_TOO_BIG : OK);
    return !spent;
}

static void memory_grows_with_the_input_up_to_a_cap(void **state)
{
    assert_true(allows(0, MIB(64)));
    assert_false(allows(0, MIB(64) + 1));
    assert_true(allows(MIB(2), MIB(128)));
    assert_false(allows(MIB(2), MIB(128) + 1));
    assert_true(allows(SIZE_MAX, MIB(768)));
    assert_false(allows(SIZE_MAX, MIB(768) + 1));
    assert_false(budget_spent()); /* there is no budget now */
}

static void an_arena_counts_until_it_is_released(void **state)
{
    struct why why;
    struct arena a;

    arena_init(&a);
    budget_begin(0);
    budget_take(MIB(62));
    for (unsigned i = 0; i < 10; i++) {
        (void)arena_alloc(&a, MIB(1));
        arena_reset(&a);
    }
    assert_false(budget_spent());
    (void)arena_alloc(&a, MIB(3));
    assert_true(budget_spent());
    arena_release(&a);
    assert_int_equal(budget_end(ERR_NOT_FOUND, "the index", &why), ERR_TOO_BIG); /* the work was cut */
    assert_string_equal(
        why.text, "the index needs too much memory to read; the limit for an input of this size is 64 MiB");
}

static void an_inner_budget_adds_nothing_and_fails_the_outer_one(void **state)
{
    budget_begin(0);
    budget_add_unpacked(MIB(100));
    assert_false(allows(MIB(100), MIB(65)));
    assert_int_equal(budget_end(OK, "the upload", NULL), ERR_TOO_BIG);
}

static void waiting_is_free_and_computing_is_not(void **state)
{
    struct why why;

    budget_begin(0);
    usleep(550000);
    assert_false(budget_spent());
    while (!budget_spent())
        ;
    assert_int_equal(budget_end(OK, "the archive", &why), ERR_TOO_BIG);
    assert_string_equal(
        why.text,
        "the archive takes too much CPU time to read; the limit for an input of this size is 0.5 s");
}

static void dense_json_is_refused_without_a_budget_of_the_caller(void **state)
{
    json_error_t error;
    struct buf text;

    buf_init(&text, MIB(4));
    (void)buf_puts(&text, "[");
    while (text.length < MIB(2))
        (void)buf_puts(&text, "{},");
    (void)buf_puts(&text, "{}]");
    assert_null(json_read(text.data, text.length, 0, &error));
    assert_non_null(strstr(error.text, "the limit for an input of this size"));
    buf_free(&text);
}

static void missing_json_reaches_no_assertion(void **state)
{
    struct arena a;

    arena_init(&a);
    assert_null(json_read(NULL, 0, 0, NULL));
    assert_string_equal(json_text(&a, json_pack("{s:s}", "name", "\xff")), "null");
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(memory_grows_with_the_input_up_to_a_cap),
        cmocka_unit_test(an_arena_counts_until_it_is_released),
        cmocka_unit_test(an_inner_budget_adds_nothing_and_fails_the_outer_one),
        cmocka_unit_test(waiting_is_free_and_computing_is_not),
        cmocka_unit_test(dense_json_is_refused_without_a_budget_of_the_caller),
        cmocka_unit_test(missing_json_reaches_no_assertion),
    };

    json_prepare();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
