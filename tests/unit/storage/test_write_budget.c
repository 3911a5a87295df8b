/* SPDX-License-Identifier: Apache-2.0 */
/* The budget of a write, and the operations that work in steps within it. */
#include "pantera/base/limits.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/index_queue.h"
#include "pantera/meta/batch.h"
#include "pantera/meta/secret.h"
#include "tests/unit/storage/fx_meta.h"

static struct fx_meta fx;

static int setup(void **state)
{
    fx_meta_open(&fx);
    fx_meta_basics(&fx);
    return 0;
}

static int teardown(void **state)
{
    fx_meta_close(&fx);
    return 0;
}

/* Tests write JSON with single quotes. */
static json_t *parsed(const char *text)
{
    char *copy = arena_strdup(&fx.arena, text);

    for (char *at = copy; (at = strchr(at, '\''));)
        *at = '"';
    return json_loads(copy, 0, NULL);
}

static void execute(const char *sql)
{
    connection_exec(fx.meta->connection.db, sql);
}

/* `values` can use the number n. */
static void rows_insert(const char *table, const char *values, int count)
{
    execute(arena_printf(&fx.arena,
                         "WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers "
                         "WHERE n < %d) INSERT INTO %s SELECT %s FROM numbers",
                         count, table, values));
}

static void files_store(const char *prefix, const char *suffix, unsigned count)
{
    for (unsigned i = 1; i <= count; i++)
        assert_int_equal(fx_store(&fx, 1, arena_printf(&fx.arena, "%s%u%s", prefix, i, suffix), i), OK);
}

/* Repeats the operation as its callers do, and returns the number of steps. */
static int steps_to_finish(const char *op, const char *args_text)
{
    json_t *args = parsed(args_text);
    int steps = 0;

    for (bool more = true; more; steps++) {
        json_t *result = NULL;
        assert_true(steps < 1000);
        assert_int_equal(fx_run(&fx, op, json_deep_copy(args), &result), OK);
        more = json_is_true(json_object_get(result, "more"));
        if (more && json_object_get(args, "after"))
            json_object_set(args, "after", json_object_get(result, "after"));
        json_object_set_new(args, "continued", json_true());
        json_decref(result);
    }
    json_decref(args);
    return steps;
}

/* --- batches --- */

static enum err setting_put_in_batch(const char *name, size_t size)
{
    char *value = memset(arena_alloc(&fx.arena, size + 1), 'v', size);
    json_t *result = NULL;

    return meta_batch_run(fx.meta, "setting.put", json_pack("{s:s, s:s}", "name", name, "value", value), 1,
                          &fx.key, &result, &fx.why);
}

/* Returns the size of the log entry. */
static size_t batch_commit(void)
{
    const void *changeset;
    size_t size;

    meta_batch_changeset(fx.meta, &changeset, &size);
    meta_batch_commit(fx.meta, ++fx.index);
    return size;
}

static void an_operation_that_is_too_large_fails_alone(void **state)
{
    meta_batch_begin(fx.meta);
    assert_int_equal(setting_put_in_batch("before", 1), OK);
    assert_int_equal(setting_put_in_batch("huge", LIMIT_ENTRY), ERR_TOO_BIG);
    assert_int_equal(setting_put_in_batch("after", 1), OK);
    assert_in_range(batch_commit(), 1, KIB(4));
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM setting WHERE name IN ('before', 'after')"), 2);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM setting WHERE name = 'huge'"), 0);
}

/* The first operation has no savepoint. */
static void a_failed_first_operation_leaves_nothing(void **state)
{
    json_t *result = NULL;

    files_store("file", "", 1);
    meta_batch_begin(fx.meta);
    json_t *args = parsed("{'repo_id': 1, 'store': 'default', 'items': [{'do': 'delete', 'path': 'file1'}, "
                          "{'do': 'delete', 'path': 'missing'}]}");
    assert_int_equal(meta_batch_run(fx.meta, "artifact.commit", args, 1, &fx.key, &result, &fx.why),
                     ERR_NOT_FOUND);
    assert_int_equal(batch_commit(), 0);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM artifact JOIN blob ON blob.id = blob_id"), 1);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM garbage"), 0);
}

static void rows_bytes_and_time_each_spend_the_budget(void **state)
{
    const struct write_budget budgets[] = { { 1, SIZE_MAX, UINT64_MAX },
                                            { SIZE_MAX, KIB(8), UINT64_MAX },
                                            { SIZE_MAX, SIZE_MAX, 0 } };

    for (size_t i = 0; i < sizeof budgets / sizeof *budgets; i++) {
        fx.meta->budget = (struct write_budget){ SIZE_MAX, SIZE_MAX, UINT64_MAX };
        meta_batch_begin(fx.meta);
        assert_int_equal(setting_put_in_batch("one", KIB(8)), OK);
        assert_false(meta_batch_is_spent(fx.meta));
        fx.meta->budget = budgets[i];
        assert_true(meta_batch_is_spent(fx.meta));
        meta_batch_rollback(fx.meta);
    }
}

static bool frees_space(const char *op, const char *args_text)
{
    json_t *args = parsed(args_text);
    unsigned flags = meta_op_flags(op, args);

    json_decref(args);
    return (flags & OP_FREES_SPACE) != 0;
}

static void deletions_run_on_a_full_disk(void **state)
{
    const char *const deletions[] = { "artifact.delete", "artifact.delete_tree", "upstream.purge",
                                      "cache.evict",     "repo.delete",          "repo.sweep",
                                      "deleted.sweep",   "garbage.done",         "deleted.purge",
                                      "deletion.purge",  "deletion.give_way" };

    for (size_t i = 0; i < sizeof deletions / sizeof *deletions; i++)
        assert_true(frees_space(deletions[i], "{}"));
    assert_true(
        frees_space("artifact.commit", "{'items': [{'do': 'delete'}, {'do': 'put', 'hidden': true}]}"));
    assert_false(frees_space("artifact.commit", "{'items': [{'do': 'delete'}, {'do': 'put'}]}"));
    assert_false(frees_space("artifact.commit", "{'items': [{'do': 'put', 'hidden': true}]}"));
    assert_false(frees_space("artifact.put", "{}"));
}

/* --- steps --- */

static void a_step_does_one_item_even_without_a_budget(void **state)
{
    files_store("tree/", "", 5);
    fx.meta->budget.time_us = 0;
    assert_int_equal(
        steps_to_finish("artifact.delete_tree", "{'repo_id': 1, 'path': 'tree', '_audit': {'actor': 'ann'}}"),
        5);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM artifact"), 0);
    assert_int_equal(fx_int(&fx, "SELECT artifact_count + bytes FROM repository_stats"), 0);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM audit WHERE action = 'artifact.delete_tree'"), 1);
}

static void keep_nothing(void)
{
    json_t *config = fx_file_repo("default");

    json_object_set_new(json_object_get(config, "repo"), "keep_deleted", json_string("0s"));
    assert_int_equal(fx_repo(&fx, "files", config), OK);
}

static void a_purge_takes_the_rows_of_evicted_files_in_steps(void **state)
{
    keep_nothing(); /* as a proxy does */
    files_store("org/", ".jar", 3);
    rows_insert("upstream (repo_id, path, remote, released_ms, checked_ms)", "1, 'org/' || n, '', 1, 1", 50);
    rows_insert("upstream (repo_id, path, remote, released_ms, checked_ms)", "1, 'org0' || n, '', 1, 1", 2);
    fx.meta->budget.rows = 10;
    assert_in_range(steps_to_finish("upstream.purge", "{'repo_id': 1, 'path': 'org', 'tree': true}"), 6, 8);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM artifact"), 0);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM upstream"), 2);
}

static void properties_that_do_not_fit_into_a_commit_go_later(void **state)
{
    keep_nothing();
    files_store("file", "", 3);
    rows_insert("property", "1, 'file' || (1 + n % 3), 'key' || n, 'old'", 30);
    fx.meta->budget.rows = 10;
    assert_int_equal(
        fx_run(&fx, "artifact.commit",
               parsed("{'repo_id': 1, 'store': 'default', 'items': [{'do': 'delete', 'path': 'file1'}, "
                      "{'do': 'delete', 'path': 'file2'}, {'do': 'delete', 'path': 'file3'}]}"),
               NULL),
        OK);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM property"), 20);
    assert_true(deleted_sweep_due(fx.reader, 0));

    assert_int_equal(fx_store(&fx, 1, "file3", 9), OK);
    assert_int_equal(fx_run(&fx, "property.change",
                            parsed("{'repo_id': 1, 'path': 'file3', 'set': {'key': ['new']}}"), NULL),
                     OK);
    steps_to_finish("deleted.sweep", "{}");
    assert_false(deleted_sweep_due(fx.reader, 0));
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM property"), 1);
    assert_int_equal(fx_int(&fx, "SELECT value = 'new' FROM property"), 1);
}

static void queue_all(void)
{
    fx.meta->budget.rows = 4;
    assert_int_equal(fx_run(&fx, "artifact.commit",
                            parsed("{'repo_id': 1, 'store': 'default', 'items': "
                                   "[{'do': 'queue_all', 'path': '.packages/', 'suffix': '.json'}]}"),
                            NULL),
                     OK);
}

static void every_package_passes_the_queue_although_few_fit_at_once(void **state)
{
    json_t *indexed = json_object();
    struct index_queue_row row;

    files_store(".packages/", ".json", 20);
    queue_all();
    assert_in_range(fx_int(&fx, "SELECT count(*) FROM index_queue"), 1, 4);
    fx.meta->budget.time_us = 0;
    while (index_queue_list(fx.reader, &fx.arena, 1, 1, &row) > 0) {
        assert_null(json_object_get(indexed, row.package));
        json_object_set_new(indexed, row.package, json_true());
        assert_int_equal(
            fx_run(&fx, "artifact.commit",
                   json_pack("{s:i, s:s, s:[{s:s, s:s, s:I}]}", "repo_id", 1, "store", "default", "items",
                             "do", "indexed", "path", row.package, "serial", (json_int_t)row.serial),
                   NULL),
            OK);
    }
    assert_int_equal(json_object_size(indexed), 20);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM index_queue_cursor"), 0);
    json_decref(indexed);
}

static void a_review_ends_when_each_step_has_one_row(void **state)
{
    assert_int_equal(fx_repo(&fx, "npmjs", parsed("{'repo': {'type': 'npm-proxy', 'storage': 'default'}}")),
                     OK);
    rows_insert("cooldown_block",
                "2, 'key' || n, '1', 'name', iif(n % 4, 'TOO_YOUNG', 'MALICIOUS'), 5, 5, 5, NULL", 100);
    fx.meta->budget.time_us = 0;
    assert_int_equal(
        steps_to_finish("cooldown.config",
                        "{'patch': {'enabled': true, 'minimum_allowed_age': '1h'}, 'after': {}}"),
        101);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM cooldown_block WHERE until_ms = 3600005"), 75);
}

static void each_secret_is_sealed_again_once(void **state)
{
    for (int i = 0; i < 5; i++)
        assert_int_equal(fx_run(&fx, "webhook.put",
                                parsed(arena_printf(&fx.arena,
                                                    "{'name': 'hook%d', 'url': 'http://x', 'secret': 's', "
                                                    "'events': [], 'repositories': []}",
                                                    i)),
                                NULL),
                         OK);
    execute("CREATE TEMP TABLE old AS SELECT secret FROM webhook");
    fx.meta->budget.time_us = 0;
    assert_int_equal(steps_to_finish("secrets.reseal", "{'after': {}}"),
                     14); /* also 5 URLs, 3 configurations and the end */
    execute("DELETE FROM webhook WHERE secret IN old");
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM webhook"), 5);
}

static void a_restart_gives_up_its_keys_in_steps(void **state)
{
    rows_insert("upload", "'key' || n, 'default', 1, 'a', 1", 20);
    fx.meta->budget.rows = 10;
    assert_in_range(steps_to_finish("node.started", "{'node': 1, 'incarnation': 'b', 'version': '0'}"), 4, 6);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM garbage"), 20);
}

static void matches_count_as_seen_only_when_all_are_stored(void **state)
{
    const char *args = "{'revision': 7, 'matches': ["
                       "{'repo_id': 1, 'name': 'a', 'data': {'advisory': 'A', 'package': 'a', 'malware': "
                       "false, 'versions': ['1']}},"
                       "{'repo_id': 1, 'name': 'b', 'data': {'advisory': 'A', 'package': 'b', 'malware': "
                       "false, 'versions': ['1']}}]}";

    fx.meta->budget.time_us = 0;
    assert_int_equal(fx_run(&fx, "advisory.match", parsed(args), NULL), OK);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM counter WHERE name = 'matched_advisory'"), 0);
    assert_int_equal(steps_to_finish("advisory.match", args), 2);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM advisory_match"), 2);
    assert_int_equal(fx_int(&fx, "SELECT value FROM counter WHERE name = 'matched_advisory'"), 7);
}

static void an_eviction_says_how_far_it_got(void **state)
{
    json_t *result = NULL;

    assert_int_equal(fx_repo(&fx, "npmjs", parsed("{'repo': {'type': 'npm-proxy', 'storage': 'default'}}")),
                     OK);
    assert_int_equal(fx_store(&fx, 2, "a", 1), OK);
    assert_int_equal(fx_store(&fx, 2, "b", 2), OK);
    fx.meta->budget.time_us = 0;
    json_t *args = parsed("{'copies': [{'repo_id': 2, 'path': 'a', 'used_ms': 9999}, "
                          "{'repo_id': 2, 'path': 'b', 'used_ms': 9999}]}");
    assert_int_equal(fx_run(&fx, "cache.evict", args, &result), OK);
    json_t *expected = parsed("{'done': [true], 'more': true}");
    assert_true(json_equal(result, expected));
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM artifact"), 1);
    json_decref(expected);
    json_decref(result);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_operation_that_is_too_large_fails_alone),
        TEST(a_failed_first_operation_leaves_nothing),
        TEST(rows_bytes_and_time_each_spend_the_budget),
        TEST(deletions_run_on_a_full_disk),
        TEST(a_step_does_one_item_even_without_a_budget),
        TEST(a_purge_takes_the_rows_of_evicted_files_in_steps),
        TEST(properties_that_do_not_fit_into_a_commit_go_later),
        TEST(every_package_passes_the_queue_although_few_fit_at_once),
        TEST(a_review_ends_when_each_step_has_one_row),
        TEST(each_secret_is_sealed_again_once),
        TEST(a_restart_gives_up_its_keys_in_steps),
        TEST(an_eviction_says_how_far_it_got),
        TEST(matches_count_as_seen_only_when_all_are_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
