/* SPDX-License-Identifier: Apache-2.0 */
/* Folded JSON values behave like parsed ones, and cost no memory for their contents. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/parse/folded.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */

static const char text[] = "{\"z\":[{\"k\":\"}\"},1.5],\"a\\\"b\":{\"y\":{},\"x\":\"\\u0000\"},\"n\":null}";

static void assert_written(json_t *value, size_t flags, const char *expected)
{
    struct buf b;

    buf_init(&b, KIB(1));
    assert_int_equal(folded_write(&b, value, flags), OK);
    assert_string_equal(b.data, expected);
    buf_free(&b);
}

static void only_changed_parts_differ(void **state)
{
    json_t *document = folded_read(text, strlen(text));

    assert_written(document, 0, text);
    assert_int_equal(json_array_remove(folded_open_member(document, "z"), 1), 0);
    assert_int_equal(json_object_set_new(folded_open_member(document, "a\"b"), "w", json_true()), 0);
    assert_null(folded_open_member(document, "missing"));
    assert_written(document, JSON_SORT_KEYS,
                   "{\"a\\\"b\":{\"w\":true,\"x\":\"\\u0000\",\"y\":{}},\"n\":null,\"z\":[{\"k\":\"}\"}]}");
    json_decref(document);
}

static void members_are_read_without_opening(void **state)
{
    struct arena a;

    arena_init(&a);
    json_t *document = json_in(&a, folded_read(text, strlen(text)));
    json_t *folded = json_array_get(folded_open_member(document, "z"), 0);
    json_t *forms[] = { folded, json_in(&a, folded_parse(folded)) };
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        assert_string_equal(folded_get_text(&a, forms[i], "k"), "}");
        assert_true(folded_has(forms[i], "k"));
        assert_false(folded_has(forms[i], "}"));
    }
    assert_string_equal(json_get_text(document, "a\"b"), "");
    assert_null(folded_read("[]", 2));
    assert_null(folded_read(text, strlen(text) - 1));
    arena_release(&a);
}

static void a_dense_value_fits_into_the_smallest_budget(void **state)
{
    struct buf dense;

    json_prepare();
    buf_init(&dense, MIB(4));
    (void)buf_puts(&dense, "{\"dense\":[{}");
    while (dense.length < MIB(2))
        (void)buf_puts(&dense, ",{}");
    (void)buf_puts(&dense, "]}");

    budget_begin(0);
    json_t *document = folded_read(dense.data, dense.length);
    assert_non_null(document);
    assert_false(budget_spent());
    assert_null(folded_parse(json_object_get(document, "dense")));
    assert_int_equal(budget_end(OK, "the text", NULL), ERR_TOO_BIG);
    json_decref(document);
    buf_free(&dense);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_changed_parts_differ),
        cmocka_unit_test(members_are_read_without_opening),
        cmocka_unit_test(a_dense_value_fits_into_the_smallest_budget),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
