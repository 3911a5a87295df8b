/* SPDX-License-Identifier: Apache-2.0 */
/* Names, versions and version constraints of Dart packages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "src/formats/pub/pub.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

#define COUNT(list) (sizeof(list) / sizeof *(list))

static void names_are_identifiers(void **state)
{
    static const char *const good[] = { "a", "_fe_analyzer_shared", "OldLib2" };
    static const char *const bad[] = { "", "2d", "my-lib", "a.b", "a/b", "grün" };

    for (size_t i = 0; i < COUNT(good); i++)
        assert_true(pub_name_valid(good[i]));
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_false(pub_name_valid(bad[i]));
}

static void builds_count_in_the_order(void **state)
{
    static const char *const rising[] = { "0.9.0",       "1.0.0-2", "1.0.0-010", "1.0.0-dev",
                                          "1.0.0-dev+1", "1.0.0",   "1.0.0+2",   "1.0.0+10",
                                          "1.0.0+10.1",  "1.0.0+a", "1.0.01",    "1.0.2" };

    for (size_t i = 0; i < COUNT(rising); i++)
        for (size_t k = 0; k < COUNT(rising); k++) {
            int order = pub_version_compare(rising[i], rising[k]);
            assert_int_equal((order > 0) - (order < 0), (i > k) - (i < k));
        }
}

static void keys_drop_leading_zeros_of_numbers(void **state)
{
    struct arena a;

    arena_init(&a);
    assert_string_equal(pub_version_key(&a, "01.00.3-007.0a.00-1+00"), "1.0.3-7.0a.00-1+0");
    assert_null(pub_version_key(&a, "1.0"));
    assert_null(pub_version_key(&a, "1.0.0+"));
    assert_null(pub_version_key(&a, "1.0.0/x"));
    arena_release(&a);
}

static void constraints_need_whole_versions(void **state)
{
    static const char *const good[] = { "any", " ^1.2.3 ", "1.2.3+4", ">=1.2.3 <2.0.0-0", ">= 1.0.0<=2.0.0" };
    static const char *const bad[] = { "",        "*", "^1.2", "~1.2.3", "^1.2.3 <2.0.0", ">=1.0.0, <2.0.0",
                                       "anything" };

    for (size_t i = 0; i < COUNT(good); i++)
        assert_true(pub_constraint_valid(good[i]));
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_false(pub_constraint_valid(bad[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_identifiers),
        cmocka_unit_test(builds_count_in_the_order),
        cmocka_unit_test(keys_drop_leading_zeros_of_numbers),
        cmocka_unit_test(constraints_need_whole_versions),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
