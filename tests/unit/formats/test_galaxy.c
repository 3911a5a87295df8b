/* SPDX-License-Identifier: Apache-2.0 */
/* The names of Ansible collections and of their archives. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "src/formats/galaxy/galaxy.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static void an_archive_name_gives_collection_and_version(void **state)
{
    struct galaxy_release release;
    struct arena a;

    arena_init(&a);
    assert_true(galaxy_archive_name_parse(&a, "my_team-lib2-1.0.0-rc-1+b.tar.gz", &release));
    assert_string_equal(release.package, "my_team.lib2");
    assert_string_equal(release.version, "1.0.0-rc-1+b");
    assert_string_equal(galaxy_archive_path(&a, release.package, release.version),
                        "my_team.lib2/1.0.0-rc-1+b/my_team-lib2-1.0.0-rc-1+b.tar.gz");
    arena_release(&a);
}

static void other_file_names_are_rejected(void **state)
{
    static const char *const names[] = { "",
                                         "a-b-1.0.0.zip",
                                         "a.tar.gz",
                                         "a-1.0.0.tar.gz",
                                         "a-b-1.0.tar.gz",
                                         "-b-1.0.0.tar.gz",
                                         "a.x-b-1.0.0.tar.gz",
                                         "2a-b-1.0.0.tar.gz",
                                         "a-b-c-1.0.0.tar.gz" };
    struct galaxy_release release;
    struct arena a;

    arena_init(&a);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_false(galaxy_archive_name_parse(&a, names[i], &release));
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_archive_name_gives_collection_and_version),
        cmocka_unit_test(other_file_names_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
