/* SPDX-License-Identifier: Apache-2.0 */
/* The names, versions and paths of apk packages. test_version_order.c has the order of versions. */
#include "src/formats/apk/apk.h"

#include "tests/support/fx_arena.h"

static void versions_follow_the_grammar(void **state)
{
    static const char *const valid[] = { "1", "1.2.3-r0", "1.1.1w-r10", "2_rc1_p2-r1", "0_git2024~af09-r0" };
    static const char *const invalid[] = { "",      "v1",     "1.",    "1.0-1",   "1.0-r",    "1.0ab", "1a.2",
                                           "1_dev", "1-r0.1", "1~xyz", "1.0-rc1", "1-r0_rc1", "1/2" };

    for (size_t i = 0; i < sizeof valid / sizeof *valid; i++)
        assert_true(apk_version_valid(valid[i]));
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        if (apk_version_valid(invalid[i]))
            fail_msg("'%s' is accepted", invalid[i]);
}

/* The requested path and the stored path of a file give each other. */
static void paths_are_translated(void **state)
{
    static const char *const pairs[][2] = {
        { "x86_64/lib-1.0-r0.apk", "lib/1.0-r0/x86_64/lib-1.0-r0.apk" },
        { "v3.22/main/noarch/font-100dpi-1-r2.apk",
          "font-100dpi/1-r2/v3.22/main/noarch/font-100dpi-1-r2.apk" },
        { "armv7/libstdc++-14.2_p1.apk", "libstdc++/14.2_p1/armv7/libstdc++-14.2_p1.apk" },
    };
    struct apk_path p;

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        for (size_t side = 0; side < 2; side++) {
            assert_true(apk_path_read(&arena, pairs[i][side], &p));
            assert_string_equal(apk_client_path(&arena, &p), pairs[i][0]);
            assert_string_equal(apk_stored_path(&arena, &p), pairs[i][1]);
        }
}

static void other_paths_name_no_package(void **state)
{
    static const char *const paths[] = { "lib-1.0-r0.apk",          "x86_64/lib.apk",  "x86_64/-1.apk",
                                         ".index/x86_64/lib-1.apk", "x86/a b-1.0.apk", "x86/lib-1.0.tar" };
    struct apk_path p;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        assert_false(apk_path_read(&arena, paths[i], &p) && p.package);
}

int main(void)
{
    const struct CMUnitTest tests[] = { TEST(versions_follow_the_grammar), TEST(paths_are_translated),
                                        TEST(other_paths_name_no_package) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
