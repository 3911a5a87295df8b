/* SPDX-License-Identifier: Apache-2.0 */
/* The counts of a store stay exact while an upgrade counts the existing files. */
#include "pantera/meta/artifacts/package_usage.h"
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

static void writes_between_the_steps_count_once(void **state)
{
    struct store_usage usage;
    struct fx_meta fx;
    unsigned round = 0;

    fx_meta_open_at(&fx, V0_4);
    fx_meta_basics(&fx);
    json_t *config = fx_file_repo("default");
    json_object_set_new(json_object_get(config, "repo"), "keep_deleted", json_string("7d"));
    assert_int_equal(fx_repo(&fx, "files", config), OK);
    files_change(&fx, round++);
    files_change(&fx, round++);
    assert_false(store_usage_get(fx.reader, "default", &usage));

    fx_meta_migrate(&fx, meta_schema_known());
    while (!store_usage_get(fx.reader, "default", &usage)) {
        if (round < 14)
            files_change(&fx, round);
        round++;
        fx.meta->budget.time_us = 0; /* Each step counts one range of rows. */
        assert_int_equal(fx_run(&fx, "rewrite.step", json_object(), NULL), OK);
        fx.meta->budget.time_us = UINT64_MAX;
    }
    assert_true(round > 14);
#define FILES "(SELECT size FROM artifact UNION ALL SELECT size FROM deleted_artifact)"
    assert_int_equal(usage.files, fx_int(&fx, "SELECT count(*) FROM " FILES));
    assert_int_equal(usage.bytes, fx_int(&fx, "SELECT sum(size) FROM " FILES));
    fx_meta_close(&fx);
}

static void packages_count_once_too(void **state)
{
    struct fx_meta fx;
    unsigned round = 0;

    fx_meta_open_at(&fx, V0_7);
    fx_meta_basics(&fx);
    files_change(&fx, round++);
    fx_meta_migrate(&fx, meta_schema_known());
    while (!packages_are_counted(fx.reader)) {
        files_change(&fx, round++);
        fx.meta->budget.time_us = 0;
        assert_int_equal(fx_run(&fx, "rewrite.step", json_object(), NULL), OK);
        fx.meta->budget.time_us = UINT64_MAX;
    }
    assert_true(round > 4);
    int64_t files = fx_int(&fx, "SELECT count(*) FROM artifact");
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM package_usage"), files);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM package_usage u JOIN artifact ON path = u.name "
                                 "WHERE files = 1 AND bytes = size AND updated_ms = created_ms"),
                     files);
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(writes_between_the_steps_count_once),
                                        cmocka_unit_test(packages_count_once_too) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
