/* SPDX-License-Identifier: Apache-2.0 */
/* Indexes can name any number of servers. What the process remembers of them must stay bounded. */
#include "src/upstream/internal.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/metrics.h"
#include "pantera/upstream.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static void old_servers_are_forgotten_unless_they_are_in_use(void **state)
{
    struct standing *held = standing_get("http://held");
    char name[32];
    struct arena a;
    struct buf b;

    for (int i = 0; i < 2000; i++) {
        snprintf(name, sizeof name, "http://server-%d", i);
        standing_put(standing_get(name));
    }
    buf_init(&b, 16 << 20);
    arena_init(&a);
    struct scrape *scrape = scrape_new(&a, true);
    upstream_metrics(scrape);
    assert_int_equal(scrape_write(scrape, &b), OK);
    arena_release(&a);
    assert_null(strstr(b.data, "\"http://server-0\""));
    assert_non_null(strstr(b.data, "\"http://server-1900\""));
    assert_non_null(strstr(b.data, "\"http://held\""));
    buf_free(&b);
    standing_put(held);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(old_servers_are_forgotten_unless_they_are_in_use),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
