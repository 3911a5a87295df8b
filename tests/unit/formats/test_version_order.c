/* SPDX-License-Identifier: Apache-2.0 */
/* The order of versions in each format that has one. */
#include <string.h>

#include "pantera/format.h"

#include "tests/support/fx_arena.h"

static int sign(int n)
{
    return (n > 0) - (n < 0);
}

/* Each list rises; versions after a '=' are equal to the one before. */
static void versions_rise(void **state)
{
    static const char *const lists[][16] = {
        { "apk", "1.09", "1.2_alpha", "1.2_rc1", "1.2_rc10", "1.2", "1.2-r9", "=1.2-r09", "1.2-r10",
          "1.2~af-r0", "1.2_git1", "1.2_p1", "1.2a", "1.2.0", "1.10" },
        { "cargo", "1.0.0-alpha", "1.0.0-alpha.1", "1.0.0-beta", "1.0.0", "=1.0.0+build", "=1", "1.0.10",
          "2.0.0" },
        { "conda", "0.4", "=0.4.0", "0.4.1.rc", "=0.4.1.RC", "0.4.1", "0.5a1", "0.5b3", "0.5", "0.9.6",
          "1.1dev1", "1.1a1", "1.1.0", "1.1.post1", "1!0.4.1" },
        { "deb", "1.0~rc1-1", "1.0~rc1-1+b1", "1.0", "=1.0-0", "1.0-1", "1.0a", "1.0+dfsg", "1.0.1", "1.2",
          "1.10", "1:0.1" },
        { "gem", "1.0.a", "=1.a", "1.0.0.b1", "1.b2", "1.0", "=1.0.0", "1.0.1", "1.10" },
        { "go", "v1.0.0-rc.1", "v1.0.0", "v1.2.0", "v1.10.0", "v2.0.0", "=v2.0.0+incompatible" },
        { "gradle", "1.0-alpha-1", "1.0-SNAPSHOT", "1.0", "=1", "1.0-sp-1", "1.0.1", "1.10" },
        { "helm", "1.0.0-rc.1", "1.0.0", "=v1.0", "=1.0.0+b7", "1.2.0", "1.10.0" },
        { "npm", "1.0.0-rc.1", "1.0.0", "1.2.0", "1.10.0" },
        { "nuget", "1.0.0-beta", "1.0.0", "=1.0", "=1.0.0.0", "1.0.0.1", "1.10" },
        { "php", "1.0-dev", "1.0-alpha", "1.0-beta1", "1.0-beta2", "1.0-RC1", "1.0", "=v1.0.0", "1.0-p1",
          "1.0.1", "1.10" },
        { "php", "1.0-beta2-dev", "1.0-beta2", "1.0-beta2.1", "1.0-beta2.10", "1.0-beta3" },
        { "pypi", "1.0.dev1", "1.0a1", "1.0rc1", "1.0", "=1.0.0", "1.0.post1", "1.10", "1!0.1" },
        { "rpm", "1.0~rc1", "1.0", "1.0^git1", "1.0a", "1.0.1-2.el9", "1.0.1-10.el9", "1.10", "1:0.1" },
        { "terraform", "1.0.0-rc1", "1.0.0", "=v1.0.0", "1.10.0" },
    };

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const struct meta_format *rules = format_rules(lists[i][0]);
        for (size_t x = 1; lists[i][x]; x++)
            for (size_t y = 1, rank_x = 0, rank_y = 0; lists[i][y]; y++) {
                const char *a = lists[i][x], *b = lists[i][y];
                for (size_t n = rank_x = 0; n <= x; n++)
                    rank_x += *lists[i][n] != '=';
                for (size_t n = rank_y = 0; n <= y; n++)
                    rank_y += *lists[i][n] != '=';
                int order = rules->version_compare(a + (*a == '='), b + (*b == '='));
                if (sign(order) != (rank_x > rank_y) - (rank_x < rank_y))
                    fail_msg("%s: '%s' and '%s' give %d", lists[i][0], a, b, order);
            }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(versions_rise),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
