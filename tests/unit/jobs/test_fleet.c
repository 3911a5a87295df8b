/* SPDX-License-Identifier: Apache-2.0 */
/* The fleet: what the leader checks at the moment of a commit, and inventories that are written in steps. */
#include "pantera/format.h"

#include "unit/storage/fx_meta.h"

#include "pantera/meta/artifacts/eviction.h"

enum { HOSTED = 2, OFFLINE_AFTER_MS = 1000 };

static json_t *report(json_t *more)
{
    json_t *args = json_pack("{s:s, s:s, s:i, s:i}", "uuid", "a", "account", "agents", "stale_after_ms",
                             OFFLINE_AFTER_MS, "offline_after_ms", OFFLINE_AFTER_MS);

    json_object_update_new(args, more);
    return args;
}

/* One step that adds a workload. `hash` NULL: further steps follow. */
static enum err step(struct fx_meta *fx, int revision, const char *image, const char *hash)
{
    return fx_run(fx, "agent.inventory",
                  report(json_pack("{s:i, s:[[s, s, s, s, s, b]], s:s*}", "revision", revision, "changes",
                                   "shop", "Pod", "web", image, "", true, "hash", hash)),
                  NULL);
}

static enum err heartbeat(struct fx_meta *fx, const char *hash)
{
    return fx_run(fx, "agent.heartbeat", report(json_pack("{s:{}, s:s}", "load", "hash", hash)), NULL);
}

static enum err cleanup(struct fx_meta *fx, const char *path)
{
    return fx_run(fx, "artifact.commit",
                  json_pack("{s:i, s:s, s:[{s:s, s:s, s:b}]}", "repo_id", HOSTED, "store", "", "items", "do",
                            "delete", "path", path, "unless_needed", true),
                  NULL);
}

static int setup(void **state)
{
    struct fx_meta *fx = *state = calloc(1, sizeof *fx);

    fx_meta_open(fx);
    fx_meta_basics(fx);
    assert_int_equal(
        fx_repo(fx, "prod", json_pack("{s:{s:s, s:s}}", "repo", "type", "docker", "storage", "default")), OK);
    assert_int_equal(
        fx_run(fx, "agent.register", report(json_pack("{s:s, s:[]}", "hostname", "eu", "tags")), NULL), OK);
    return 0;
}

static int teardown(void **state)
{
    fx_meta_close(*state);
    free(*state);
    return 0;
}

/* A workload can appear, or its agent fall silent, after retention has decided. */
static void the_leader_asks_again_at_the_commit(void **state)
{
    struct fx_meta *fx = *state;

    assert_int_equal(fx_store(fx, HOSTED, "app/_tags/1", 1), OK);
    assert_int_equal(fx_store(fx, HOSTED, "app/_tags/2", 2), OK);
    assert_int_equal(step(fx, 0, "host.example/prod/app:1", "h"), OK);
    assert_int_equal(cleanup(fx, "app/_tags/1"), ERR_PRECONDITION);
    fx->now_ms += OFFLINE_AFTER_MS;
    assert_int_equal(cleanup(fx, "app/_tags/2"), ERR_PRECONDITION);
    assert_int_equal(heartbeat(fx, "another"), OK);
    assert_int_equal(cleanup(fx, "app/_tags/2"), ERR_PRECONDITION);
    assert_int_equal(heartbeat(fx, "h"), OK);
    assert_int_equal(cleanup(fx, "app/_tags/2"), OK);
}

/* Eviction goes on while the agent is offline. It gets past a page that has only images in use. */
static void eviction_obeys_the_last_inventory(void **state)
{
    struct fx_meta *fx = *state;
    json_t *copies = json_array();
    unsigned count;

    for (unsigned tag = 1; tag <= 2; tag++) {
        const char *path = arena_printf(&fx->arena, "app/_tags/%u", tag);
        assert_int_equal(fx_store(fx, HOSTED, path, tag), OK);
        json_array_append_new(copies, json_pack("{s:i, s:s, s:I}", "repo_id", HOSTED, "path", path, "used_ms",
                                                (json_int_t)INT64_MAX));
    }
    connection_exec(fx->meta->connection.db, "UPDATE repository SET type = 'docker-proxy' WHERE id = 2");
    assert_int_equal(step(fx, 0, "app:1", "h"), OK);
    fx->now_ms += OFFLINE_AFTER_MS;
    const struct eviction_scope scope = { .repo_ids = "[2]" };
    const struct cache_copy *first = eviction_candidates(fx->reader, &fx->arena, &scope, 1, &count);
    assert_int_equal(count, 1);
    assert_string_equal(first->path, "app/_tags/2");
    assert_int_equal(fx_run(fx, "cache.evict", json_pack("{s:o}", "copies", copies), NULL), OK);
    assert_int_equal(fx_int(fx, "SELECT count(*) = 1 AND path = 'app/_tags/1' FROM artifact"), 1);
}

/* The old hash would let a cluster that returns to its old list confirm a mixture. */
static void an_interrupted_report_confirms_nothing(void **state)
{
    struct fx_meta *fx = *state;

    assert_int_equal(step(fx, 0, "app:1", "old"), OK);
    int64_t confirmed_ms = fx_int(fx, "SELECT confirmed_ms FROM agent");
    assert_int_equal(step(fx, 1, "app:2", NULL), OK);
    assert_int_equal(heartbeat(fx, "old"), OK);
    assert_int_equal(fx_int(fx, "SELECT confirmed_ms FROM agent"), confirmed_ms);
    assert_int_equal(step(fx, 1, "app:3", "of a second report"), ERR_CONFLICT);
    assert_int_equal(fx_int(fx, "SELECT count(*) FROM workload"), 2);
}

static void an_unchanged_heartbeat_changes_one_row(void **state)
{
    struct fx_meta *fx = *state;
    json_t *args = report(json_pack("{s:{s:i}, s:s}", "load", "uptime", 5, "hash", "h")), *result = NULL;
    sqlite3_changeset_iter *change;
    const void *changeset;
    unsigned rows = 0;
    size_t size;

    assert_int_equal(step(fx, 0, "app:1", "h"), OK);
    meta_batch_begin(fx->meta);
    assert_int_equal(meta_batch_run(fx->meta, "agent.heartbeat", args, ++fx->now_ms, &fx->key, &result, NULL),
                     OK);
    meta_batch_changeset(fx->meta, &changeset, &size);
    assert_int_equal(sqlite3changeset_start(&change, (int)size, (void *)changeset), SQLITE_OK);
    while (sqlite3changeset_next(change) == SQLITE_ROW)
        rows++;
    sqlite3changeset_finalize(change);
    meta_batch_commit(fx->meta, ++fx->index);
    json_decref(result);
    assert_int_equal(rows, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_leader_asks_again_at_the_commit, setup, teardown),
        cmocka_unit_test_setup_teardown(eviction_obeys_the_last_inventory, setup, teardown),
        cmocka_unit_test_setup_teardown(an_interrupted_report_confirms_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(an_unchanged_heartbeat_changes_one_row, setup, teardown),
    };

    meta_set_formats(format_rules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
