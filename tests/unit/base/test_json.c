/* SPDX-License-Identifier: Apache-2.0 */
/* Rule: what is no text in somebody else's JSON is replaced; the rest stays as it is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "pantera/base/json.h"

#include <cmocka.h>

#define R "\xef\xbf\xbd"

static void what_is_no_text_is_replaced(void **state)
{
    static const char *const rows[][2] = {
        { "[\"plain \\u00e4 \xc3\xa4 \\\" \\\\\"]", "plain \xc3\xa4 \xc3\xa4 \" \\" },
        { "[\"\\ud83d\\ude00\"]", "\xf0\x9f\x98\x80" },
        { "[\"a\\u0000b\"]", "a" R "b" },
        { "[\"cut \\ud83d\"]", "cut " R },
        { "[\"\\ude00\\ud83d\\ud83d\\ude00\"]", R R "\xf0\x9f\x98\x80" },
        { "[\"\\ud83d\\n\\ud83dx\"]", R "\n" R "x" },
        { "[\"\\\\u0000 \\\\\\u0000\"]", "\\u0000 \\" R }, /* an escaped backslash, then letters */
        { "[\"M\xfcller \xed\xa0\x80\"]", "M" R "ller " R R R },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        json_t *read = json_read_foreign(rows[i][0], strlen(rows[i][0]), 0, NULL);
        assert_non_null(read);
        assert_string_equal(json_string_value(json_array_get(read, 0)), rows[i][1]);
        json_decref(read);
    }
}

static void what_is_no_json_is_refused(void **state)
{
    static const char *const bad[] = { "",           "[",         "[\"\\u00\"]", "[\"\\", "[\"\\u",
                                       "[\"\\ud83d", "[\\u0000]", "[\"\\x\"]",   "\xff" };
    json_error_t error;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_null(json_read_foreign(bad[i], strlen(bad[i]), 0, &error));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_no_text_is_replaced),
        cmocka_unit_test(what_is_no_json_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
