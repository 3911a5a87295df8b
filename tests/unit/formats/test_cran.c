/* SPDX-License-Identifier: Apache-2.0 */
/* Names, versions and paths of R packages, and the entries of PACKAGES. */
#include <string.h>

#include "src/formats/cran/cran.h"

#include "tests/support/fx_arena.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))

static void names_and_versions_follow_the_rules_of_r(void **state)
{
    static const char *const bad_names[] = { "",    "a",   "1a",  ".a",  "a.",
                                             "a-b", "a_b", "a b", "a/b", "gr\xc3\xbcn" };
    static const char *const bad_versions[] = { "",     "1",    "1.",       ".1",  "1..2",
                                                "1.0a", "v1.0", "1.0-rc.1", "1_0", "1.2147483648" };

    assert_true(cran_name_valid("R6") && cran_name_valid("data.table"));
    assert_true(cran_version_valid("0.1") && cran_version_valid("2023.09-18.9000"));
    for (size_t i = 0; i < COUNT(bad_names); i++)
        assert_false(cran_name_valid(bad_names[i]));
    for (size_t i = 0; i < COUNT(bad_versions); i++)
        assert_false(cran_version_valid(bad_versions[i]));
}

static void versions_are_ordered_by_their_numbers(void **state)
{
    static const char *const rising[] = { "0.0",   "0.0.0.9000", "0.9-9", "0.10", "1.0",
                                          "1.0-2", "1.0.10",     "1.1",   "10.0" };

    for (size_t i = 0; i < COUNT(rising); i++)
        for (size_t k = i + 1; k < COUNT(rising); k++)
            assert_true(cran_version_compare(rising[i], rising[k]) < 0 &&
                        cran_version_compare(rising[k], rising[i]) > 0);
    assert_int_equal(cran_version_compare("1.02-0", "1.2"), 0);
    assert_string_equal(cran_version_key(&arena, "1.02-0"), "1.2");
    assert_string_equal(cran_version_key(&arena, "0.0.0"), "0.0");
    assert_string_equal(cran_version_key(&arena, "10-0.00.100"), "10.0.0.100");
    assert_null(cran_version_key(&arena, "latest"));
}

static void every_address_of_a_file_gives_one_stored_path(void **state)
{
    static const char *const paths[][2] = {
        { "src/contrib/lib_1.0-2.tar.gz", "lib/1.0-2/src/contrib/lib_1.0-2.tar.gz" },
        { "src/contrib/Archive/lib/lib_1.0.tar.gz", "lib/1.0/src/contrib/lib_1.0.tar.gz" },
        { "3.21/bioc/src/contrib/src_1.0.tar.gz", "src/1.0/3.21/bioc/src/contrib/src_1.0.tar.gz" },
        { "bin/windows/contrib/4.5/bin_1.0.zip", "bin/1.0/bin/windows/contrib/4.5/bin_1.0.zip" },
        { "bin/macosx/big-sur-arm64/contrib/4.5/R6_2.6.tgz",
          "R6/2.6/bin/macosx/big-sur-arm64/contrib/4.5/R6_2.6.tgz" },
    };
    static const char *const outside[] = { "",
                                           "src/contrib",
                                           "lib_1.0.tar.gz",
                                           "xsrc/contrib/PACKAGES",
                                           ".index/src/contrib/PACKAGES",
                                           "bin/windows/contrib/PACKAGES" };
    struct cran_path p;

    for (size_t i = 0; i < COUNT(paths); i++)
        for (size_t form = 0; form < 2; form++) {
            assert_true(cran_path_read(&arena, paths[i][form], &p));
            assert_string_equal(cran_stored_path(&arena, &p), paths[i][1]);
        }
    for (size_t i = 0; i < COUNT(outside); i++)
        assert_false(cran_path_read(&arena, outside[i], &p));
    assert_true(cran_path_read(&arena, "src/contrib/lib_1.0.zip", &p));
    assert_null(p.package);
}

static void dependencies_are_checked(void **state)
{
    static const char *const good[][2] = { { "", "" },
                                           { "lib", "lib" },
                                           { "R (>= 4.1.0), lib(>1.0-2),", "R (>= 4.1.0), lib (> 1.0-2)" },
                                           { "R ( >=2147483647.0 )", "R (>= 2147483647.0)" },
                                           { "a.b (!= 1)", "a.b (!= 1)" } };
    static const char *const bad[] = {
        "a b",       "R (4.1)",   "R (>= )", "R (>= 4.x)",    "R (>= 4.)",
        "R (= 4.1)", "R (>= 4.1", "a | b",   "R (>= r56550)", "R (>= 4.2147483648)"
    };

    for (size_t i = 0; i < COUNT(good); i++)
        assert_string_equal(cran_dependencies_canonical(&arena, good[i][0]), good[i][1]);
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_null(cran_dependencies_canonical(&arena, bad[i]));
}

static void a_damaged_entry_does_not_hide_the_next_one(void **state)
{
    const char *at = "\nPackage: bad\nno field\n \t\n# comment\n"
                     "Package: lib\nVersion:\n 1.0\nPath: Older\nPublished: 1970-01-01 00:01:00 UTC";
    struct suite_entry e;

    assert_true(cran_entry_next(&arena, "src/contrib", &at, &e));
    assert_non_null(strstr(e.damage, "Package: bad"));
    assert_true(cran_entry_next(&arena, "src/contrib", &at, &e));
    assert_string_equal(e.text, "Package: lib\nVersion:\n 1.0\nPublished: 1970-01-01 00:01:00 UTC\n\n");
    assert_string_equal(e.version, "1.0");
    assert_string_equal(e.downloads->url, "./Older/lib_1.0.tar.gz");
    assert_int_equal(e.released_ms, 60000);
    assert_false(cran_entry_next(&arena, "src/contrib", &at, &e));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(names_and_versions_follow_the_rules_of_r),      TEST(versions_are_ordered_by_their_numbers),
        TEST(every_address_of_a_file_gives_one_stored_path), TEST(dependencies_are_checked),
        TEST(a_damaged_entry_does_not_hide_the_next_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
