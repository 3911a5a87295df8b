/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of cgroups are found in a folder that imitates /proc and /sys. */
#include "pantera/base/resources.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "pantera/base/limits.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static int entry_remove(const char *path, const struct stat *info, int type, struct FTW *place)
{
    return remove(path);
}

/* `files` has pairs of path and text, and ends with NULL. */
static struct resources detected(const char *const *files)
{
    char root[] = "/tmp/pantera-cgroups-XXXXXX", path[256];

    assert_non_null(mkdtemp(root));
    for (; *files; files += 2) {
        snprintf(path, sizeof path, "%s/%s", root, files[0]);
        for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/'));) {
            *slash = 0;
            mkdir(path, 0700);
            *slash = '/';
        }
        FILE *file = fopen(path, "we");
        check(file != NULL);
        fprintf(file, "%s\n", files[1]);
        fclose(file);
    }
    struct resources found = resources_detect(root);
    assert_int_equal(nftw(root, entry_remove, 8, FTW_DEPTH | FTW_PHYS), 0);
    return found;
}

static void version_2_has_the_least_limit_of_all_parents(void **state)
{
    struct resources r =
        detected((const char *[]){ "proc/self/cgroup", "0::/pod/node", "sys/fs/cgroup/pod/node/memory.max",
                                   "536870912", "sys/fs/cgroup/pod/memory.max", "268435456",
                                   "sys/fs/cgroup/pod/node/cpu.max", "25000 100000", NULL });

    assert_true(r.memory_limited);
    assert_int_equal(r.memory_bytes, MIB(256));
    assert_int_equal(r.cores, 1);
}

static void version_1_is_found_under_a_path_of_the_host(void **state)
{
    struct resources r =
        detected((const char *[]){ "proc/self/cgroup", "4:memory:/docker/a\n2:cpu,cpuacct:/docker/a",
                                   "sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912",
                                   "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "100000",
                                   "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000", NULL });

    assert_int_equal(r.memory_bytes, MIB(512));
    assert_int_equal(r.cores, 1);
}

static void without_limits_the_machine_counts(void **state)
{
    struct resources machine = detected((const char *[]){ NULL });
    struct resources r = detected((const char *[]){ "proc/self/cgroup", "4:memory:/\n0::/",
                                                    "sys/fs/cgroup/memory/memory.limit_in_bytes",
                                                    "9223372036854771712", "sys/fs/cgroup/memory.max", "max",
                                                    "sys/fs/cgroup/cpu.max", "max 100000", NULL });

    assert_false(r.memory_limited);
    assert_int_equal(r.memory_bytes, machine.memory_bytes);
    assert_int_equal(r.cores, machine.cores);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(version_2_has_the_least_limit_of_all_parents),
        cmocka_unit_test(version_1_is_found_under_a_path_of_the_host),
        cmocka_unit_test(without_limits_the_machine_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
