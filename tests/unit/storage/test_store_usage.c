/* SPDX-License-Identifier: Apache-2.0 */
/* The counts of a store and of its packages stay exact while files come, change and go. */
#include "pantera/meta/repositories/store_usage.h"
#include "tests/unit/storage/fx_meta.h"

enum { PATHS = 300 };

static void files_change(struct fx_meta *fx, unsigned round)
{
    for (unsigned i = 0; i < PATHS; i++) {
        const char *path = arena_printf(&fx->arena, "it's, '%u'", i);
        if (round % 2 && i % 3 == round % 3)
            assert_int_equal(
                fx_run(fx, "artifact.delete", json_pack("{s:i, s:s}", "repo_id", 1, "path", path), NULL), OK);
        else
            assert_int_equal(fx_store(fx, 1, path, 1 + round + i % 100), OK);
    }
}

static void the_counts_follow_the_files(void **state)
{
    struct fx_meta fx;

    fx_meta_open(&fx);
    fx_meta_basics(&fx);
    for (unsigned round = 0; round < 6; round++)
        files_change(&fx, round);

#define FILES "(SELECT size FROM artifact UNION ALL SELECT size FROM deleted_artifact)"
    struct store_usage usage = store_usage_get(fx.reader, "default");
    assert_int_equal(usage.files, fx_int(&fx, "SELECT count(*) FROM " FILES));
    assert_int_equal(usage.bytes, fx_int(&fx, "SELECT sum(size) FROM " FILES));
    int64_t files = fx_int(&fx, "SELECT count(*) FROM artifact");
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM package_usage"), files);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM package_usage u JOIN artifact ON path = u.name "
                                 "WHERE files = 1 AND bytes = size AND updated_ms = created_ms"),
                     files);
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(the_counts_follow_the_files) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
