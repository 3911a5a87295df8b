/* SPDX-License-Identifier: Apache-2.0 */
/* The queue of packages that the indexes do not show yet: who waits for a change is told when the
 * indexes contain it, also if the package changes again meanwhile. */
#include "pantera/meta/artifacts/index_queue.h"

#include "fx_meta.h"

static void item(struct fx_meta *fx, const char *what, const char *package, int64_t serial)
{
    json_t *items = json_pack("[{s:s, s:s, s:I}]", "do", what, "path", package, "serial", (json_int_t)serial);

    assert_int_equal(fx_run(fx, "artifact.commit",
                            json_pack("{s:i, s:s, s:o}", "repo_id", 1, "store", "default", "items", items),
                            NULL),
                     OK);
}

static bool done(struct fx_meta *fx, const char *package, int64_t serial)
{
    return index_queue_done(fx->reader, 1, package, serial);
}

static void a_change_is_done_when_it_is_indexed(void **state)
{
    struct index_queue_row rows[4];
    struct index_queue_repo repo;
    struct fx_meta fx;

    fx_meta_open(&fx);
    fx_meta_basics(&fx);
    assert_false(index_queue_next(fx.reader, &fx.arena, 0, &repo));
    item(&fx, "queue", "a", 0);
    item(&fx, "queue", "b", 0);
    int64_t first = index_queue_serial(fx.reader, 1, "a");
    assert_true(index_queue_next(fx.reader, &fx.arena, 0, &repo));
    assert_string_equal(repo.name, "files");
    assert_int_equal(repo.serial, first);
    assert_false(index_queue_next(fx.reader, &fx.arena, repo.id, &repo));
    item(&fx, "queue", "a", 0); /* again, while the indexes are written */
    int64_t second = index_queue_serial(fx.reader, 1, "a");
    assert_true(second > first);
    assert_false(done(&fx, "a", first));
    item(&fx, "indexed", "a", first);
    assert_true(done(&fx, "a", first));
    assert_false(done(&fx, "a", second));
    assert_int_equal(index_queue_list(fx.reader, &fx.arena, 1, 4, rows), 2);
    assert_string_equal(rows[0].package, "b"); /* has waited longer */
    assert_string_equal(rows[1].package, "a");
    item(&fx, "indexed", "a", second);
    assert_true(done(&fx, "a", second));
    assert_int_equal(index_queue_serial(fx.reader, 1, "a"), 0);
    item(&fx, "queue", "a", 0);
    assert_true(done(&fx, "a", second)); /* who looks late is not held up by others */
    assert_false(done(&fx, "a", index_queue_serial(fx.reader, 1, "a")));
    assert_int_equal(fx_run(&fx, "repo.delete", json_pack("{s:s}", "name", "files"), NULL), OK);
    assert_false(index_queue_next(fx.reader, &fx.arena, 0, &repo));
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_is_done_when_it_is_indexed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
