/* SPDX-License-Identifier: Apache-2.0 */
/* New input has a low limit of nesting, and an index is pruned without moving any byte. */
#include "pantera/base/json_depth.h"

#include <string.h>

#include "pantera/base/json.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static void levels_are_counted_as_in_the_tree(void **state)
{
    static const struct {
        const char *text;
        unsigned levels;
    } cases[] = {
        { "[]", 1 },
        { "[{}, [], {\"a\": [1]}]", 3 },
        { "[\"[[[[\"]", 1 },
        { "[\"\\\"[[[[\"]", 1 },
        { "[\"\\\\\", [[]]]", 3 },
        { "{\"]]]\": {\"}\": []}}", 3 },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = cases[i].text;
        json_t *tree = json_read(text, strlen(text), 0, NULL);
        assert_false(json_text_is_deeper(text, strlen(text), cases[i].levels));
        assert_true(json_text_is_deeper(text, strlen(text), cases[i].levels - 1));
        assert_false(json_is_deeper(tree, cases[i].levels));
        assert_true(json_is_deeper(tree, cases[i].levels - 1));
        json_decref(tree);
    }
}

static void pruning_empties_only_what_is_too_deep(void **state)
{
    static const char *const cases[][2] = {
        { "[[1],[2,[3]],{\"a\":{}},4]", "[[1],[     ],{      },4]" },
        { "[[\"[[\"],[\"]\",[]]]", "[[\"[[\"],[      ]]" },
        { "[[[]],[[1", "[[  ],[[1" },
        { "[[1],[2]]", "[[1],[2]]" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[64] = "";
        size_t size = strlen(cases[i][0]);
        memcpy(text, cases[i][0], size + 1);
        assert_int_equal(json_prune(text, size, 2), strcmp(cases[i][0], cases[i][1]) != 0);
        assert_string_equal(text, cases[i][1]);
    }
}

static bool reads(json_t *(*read)(const char *, size_t, size_t, json_error_t *), size_t levels)
{
    static char text[4 * JSON_DEPTH_STORED];

    memset(text, '[', levels);
    memset(text + levels, ']', levels);
    json_t *tree = read(text, 2 * levels, 0, NULL);
    bool is_read = tree != NULL;
    json_decref(tree);
    return is_read;
}

static void only_new_input_has_the_low_limit(void **state)
{
    struct why why;

    json_input_begin();
    assert_true(reads(json_read, JSON_DEPTH_INPUT));
    assert_int_equal(json_input_end(OK, "the upload", &why), OK);
    json_input_begin();
    assert_false(reads(json_read, JSON_DEPTH_INPUT + 1));
    assert_false(reads(json_read_foreign, JSON_DEPTH_STORED + 1));
    assert_int_equal(json_input_end(OK, "the upload", &why), ERR_BAD_REQUEST);
    assert_true(reads(json_read, JSON_DEPTH_STORED));
    assert_true(reads(json_read_foreign, JSON_DEPTH_STORED + 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(levels_are_counted_as_in_the_tree),
        cmocka_unit_test(pruning_empties_only_what_is_too_deep),
        cmocka_unit_test(only_new_input_has_the_low_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
