/* SPDX-License-Identifier: Apache-2.0 */
/* Durations, sizes and words as people type them. */
#include "pantera/base/typed.h"

#include <string.h>

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define MINUTE 60000LL
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)

static void durations_are_read_and_stored_for_every_release(void **state)
{
    static const struct {
        const char *text;
        int64_t ms;
        const char *stored; /* NULL: the text */
    } cases[] = {
        { "7d", 7 * DAY, NULL },
        { "7D", 7 * DAY, NULL },
        { "30m", 30 * MINUTE, NULL },
        { "500ms", 500, NULL },
        { "2w", 14 * DAY, NULL },
        { "1h30m", 90 * MINUTE, NULL },
        { "1H30M", 90 * MINUTE, NULL },
        { "5M30S", 330000, NULL },
        { "0s", 0, NULL },
        { "P7D", 7 * DAY, NULL },
        { "PT2M", 2 * MINUTE, NULL },
        { "P1DT12H", 36 * HOUR, NULL },
        { "P2W", 14 * DAY, NULL },
        { "PT1H1M1S", 3661000, NULL },
        { "7 days", 7 * DAY, "7d" },
        { " 7d\r\n", 7 * DAY, "7d" },
        { "1 Day, 12 Hours", 36 * HOUR, "36h" },
        { "1.5h", 90 * MINUTE, "90m" },
        { "PT0.25S", 250, "250ms" },
        { "p7d", 7 * DAY, "7d" },
        { "1y", 365 * DAY, "365d" },
        { "P1Y", 365 * DAY, "365d" },
        { "6 months", 180 * DAY, "180d" },
        { "6mo", 180 * DAY, "180d" },
        { "P6M", 180 * DAY, "180d" },
        { "P1MT1M", 30 * DAY + MINUTE, "43201m" },
        { "6 MIN", 6 * MINUTE, "6m" },
    };
    char room[TYPED_DURATION_ROOM];

    for (size_t i = 0; i < COUNT(cases); i++) {
        int64_t ms = 1;
        if (typed_duration(cases[i].text, &ms) != TYPED_GOOD || ms != cases[i].ms)
            fail_msg("'%s' gave %lld", cases[i].text, (long long)ms);
        assert_string_equal(typed_duration_stored(cases[i].text, room),
                            cases[i].stored ? cases[i].stored : cases[i].text);
    }
}

static void other_texts_are_no_durations(void **state)
{
    static const char *const bad[] = { "",
                                       " ",
                                       "7",
                                       "d",
                                       "7x",
                                       "-7d",
                                       "+7d",
                                       "1,5h",
                                       "1.5ms",
                                       "1.0001s",
                                       "P",
                                       "PT",
                                       "7D7",
                                       "PT7",
                                       "0x10s",
                                       "7 days ago",
                                       "7dT1h",
                                       "99999999999999999999s",
                                       "1099511627776w",
                                       "9007199254740992s",
                                       NULL };

    for (size_t i = 0; i < COUNT(bad); i++) {
        int64_t ms = 42;
        if (typed_duration(bad[i], &ms) != TYPED_BAD || ms != 42)
            fail_msg("accepted: '%s'", bad[i]);
    }
}

static void a_capital_m_is_refused_with_both_meanings(void **state)
{
    static const char *const doubtful[] = { "6M", "6 M", "1y6M", "1.5M" };
    struct why why;
    int64_t ms;

    for (size_t i = 0; i < COUNT(doubtful); i++) {
        assert_int_equal(typed_duration_check("age", doubtful[i], 0, INT64_MAX, &ms, &why), ERR_BAD_REQUEST);
        assert_non_null(strstr(why.text, "months or minutes"));
    }
    assert_int_equal(typed_duration("6M", &ms), TYPED_AMBIGUOUS);
    assert_int_equal(ms, 6 * MINUTE);
    assert_int_equal(typed_duration_check("age", "2y", MINUTE, 366 * DAY, &ms, &why), ERR_BAD_REQUEST);
    assert_string_equal(why.text, "'age' must be a duration from 1m to 366d");
}

static void sizes_have_decimal_and_binary_units(void **state)
{
    static const struct {
        const char *text;
        int64_t bytes;
    } cases[] = { { "1024", 1024 },    { "10GB", 10000000000 }, { "10 gb ", 10000000000 },
                  { "1.5 KiB", 1536 }, { "10Gi", 10LL << 30 },  { "3 bytes", 3 } };
    static const char *const bad[] = {
        "", "GB", "-1", "1.5", "1,000", "10 GB of space", "9999999999TB", NULL
    };
    int64_t bytes;

    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(typed_size(cases[i].text, &bytes), TYPED_GOOD);
        assert_int_equal(bytes, cases[i].bytes);
    }
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_int_equal(typed_size(bad[i], &bytes), TYPED_BAD);
    assert_int_equal(typed_size("10G", &bytes), TYPED_AMBIGUOUS);
}

static void words_have_no_case_and_no_margin(void **state)
{
    struct arena a;
    bool on = false;

    assert_true(typed_switch("TRUE\r\n", &on) == TYPED_GOOD && on);
    assert_true(typed_switch("False", &on) == TYPED_GOOD && !on);
    assert_int_equal(typed_switch("", &on), TYPED_BAD);
    assert_int_equal(typed_switch("yes", &on), TYPED_BAD);
    arena_init(&a);
    assert_string_equal(typed_word(&a, "\xef\xbb\xbf NPM\r\n"), "npm");
    assert_string_equal(typed_trim(&a, " \n"), "");
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(durations_are_read_and_stored_for_every_release),
        cmocka_unit_test(other_texts_are_no_durations),
        cmocka_unit_test(a_capital_m_is_refused_with_both_meanings),
        cmocka_unit_test(sizes_have_decimal_and_binary_units),
        cmocka_unit_test(words_have_no_case_and_no_margin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
