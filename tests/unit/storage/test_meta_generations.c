/* SPDX-License-Identifier: Apache-2.0 */
/* A committed change bumps the generations of exactly the users, artifacts and tables that it touched, on the
 * leader and on every follower: caches stand on nothing else. */
#include "pantera/base/gen.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "storage/meta/internal.h"
#include "unit/storage/fx_replicas.h" /* last: cmocka.h has a macro fail() */

static uint64_t gens[GEN_KINDS][GEN_BUCKETS];

static void gens_remember(void)
{
    for (unsigned k = 0; k < GEN_KINDS; k++)
        for (unsigned i = 0; i < GEN_BUCKETS; i++)
            gens[k][i] = gen_get((enum gen_kind)k, i);
}

struct touched {
    enum gen_kind kind;
    uint64_t hash;
};

static void assert_touched(const struct touched *expected, size_t count)
{
    for (unsigned k = 0; k < GEN_KINDS; k++)
        for (unsigned i = 0; i < GEN_BUCKETS; i++) {
            if (k == GEN_COMMIT) /* see a_shared_transaction_sees_every_commit */
                break;
            bool should = false;
            for (size_t n = 0; n < count; n++)
                should |= expected[n].kind == k && expected[n].hash % GEN_BUCKETS == i;
            if ((gen_get((enum gen_kind)k, i) != gens[k][i]) != should)
                fail_msg("generation %u, bucket %u: %s bumped", k, i, should ? "not" : "wrongly");
        }
    gens_remember();
}

/* On the leader at the commit, on the follower when applied, and not before. */
static void step(struct pair *p, const char *op, json_t *args, const struct touched *t, size_t count)
{
    size_t size;
    gens_remember();
    meta_batch_begin(p->leader.meta);
    assert_int_equal(run(p, op, args), OK);
    assert_touched(NULL, 0);
    void *changes = commit(p, &size);
    assert_touched(t, count);
    meta_apply_changeset(p->follower.meta, p->index, changes, size);
    assert_touched(t, count);
    meta_apply_changeset(p->follower.meta, p->index, changes, size); /* skipped */
    assert_touched(NULL, 0);
    free(changes);
}

#define STEP(p, op, args, ...)                                                                               \
    step(p, op, args, (struct touched[]){ __VA_ARGS__ }, COUNT(((struct touched[]){ __VA_ARGS__ })))

static void generations_follow_users_and_policy(void **state)
{
    struct pair *p = *state;
    struct touched alice = { GEN_USER, hash_text("alice") }, bob = { GEN_USER, hash_text("bob") };
    struct touched policy = { GEN_POLICY, 0 };
    STEP(p, "role.put", role("default/local", "read"), policy);
    STEP(p, "role.put", role("anonymous", "read"), policy);
    meta_batch_begin(p->leader.meta);
    assert_int_equal(run(p, "role.put", role("r", "read")), OK);
    commit_both(p);
    STEP(p, "setting.put", setting("s", 1), policy);
    STEP(p, "user.put", user("alice", "r"), alice);
    STEP(p, "user.put", user("bob", NULL), bob);
    STEP(p, "role.put", role("r", "write"), alice); /* only its users */
    STEP(p, "role.enable", json_pack("{s:s, s:b}", "name", "r", "enabled", 0), alice);
    STEP(p, "user.enable", json_pack("{s:s, s:b}", "name", "alice", "enabled", 0), alice);
    STEP(p, "user.revoke", named("bob"), bob);
    STEP(p, "token.add",
         json_pack("{s:s, s:s, s:s, s:I}", "user", "bob", "id", "t1", "type", "api", "epoch_ms",
                   (json_int_t)(1000000 + p->index - 1)),
         bob);
    STEP(p, "role.delete", named("r"), alice); /* its members lose it */
    STEP(p, "user.delete", named("alice"), alice);
    gens_remember();
    meta_batch_begin(p->leader.meta); /* a rollback bumps nothing */
    assert_int_equal(run(p, "user.put", user("carol", NULL)), OK);
    meta_batch_rollback(p->leader.meta);
    assert_touched(NULL, 0);
}

static json_t *artifact(const char *path, const char *key, char digit)
{
    char sha[65];
    memset(sha, digit, 64);
    sha[64] = 0;
    return json_pack("{s:I, s:s, s:s, s:s, s:I, s:s}", "repo_id", (json_int_t)1, "path", path, "store",
                     "default", "key", key, "size", (json_int_t)10, "sha256", sha);
}

static void generations_follow_artifacts(void **state)
{
    struct pair *p = *state;
    struct touched repo = { GEN_REPO, 0 }, x = { GEN_ARTIFACT, gen_artifact_hash(1, "x") },
                   y = { GEN_ARTIFACT, gen_artifact_hash(1, "d/y") }, blobs = { GEN_BLOB, 0 };
    struct touched folder = { GEN_FOLDER, gen_artifact_hash(1, "d") };
    struct touched packages = { GEN_PACKAGE, gen_package_hash(1, "") };
    struct touched name_x = { GEN_PACKAGE, gen_package_hash(1, "x") };
    struct touched name_y = { GEN_PACKAGE, gen_package_hash(1, "y") };
    char sha[65];
    memset(sha, 'b', 64);
    sha[64] = 0;
    step(p, "node.started", json_pack("{s:i, s:s, s:s}", "node", 1, "incarnation", "i", "version", "v"), NULL,
         0);
    STEP(p, "alias.put",
         json_pack("{s:s, s:{s:s, s:s}}", "name", "default", "config", "type", "fs", "path", "/tmp"), repo);
    STEP(p, "repo.put",
         json_pack("{s:s, s:s, s:s, s:{s:{s:s, s:s}}, s:s}", "name", "files", "type", "file", "storage",
                   "default", "config", "repo", "type", "file", "storage", "default", "expect", "create"),
         repo);
    step(p, "upload.reserve",
         json_pack("{s:i, s:s, s:s, s:[s,s,s,s]}", "node", 1, "incarnation", "i", "store", "default", "keys",
                   "k1", "k2", "k3", "k4"),
         NULL, 0);
    STEP(p, "artifact.put", artifact("x", "k1", 'a'), x, packages, name_x);
    STEP(p, "artifact.put", artifact("d/y", "k2", 'a'), y, folder, packages,
         name_y); /* equal bytes: one more reference */
    STEP(p, "artifact.put", artifact("x", "k3", 'b'), x, packages, name_x);
    /* A deletion also retires the name and the folder. */
    STEP(p, "artifact.delete", json_pack("{s:i, s:s}", "repo_id", 1, "path", "d/y"), y, folder, packages,
         name_y, { GEN_FOLDER, gen_artifact_hash(1, "y") }, { GEN_FOLDER, gen_artifact_hash(1, "/d/") });
    /* Caches that hold the key of x's bytes have to read it again. */
    STEP(p, "blob.replace",
         json_pack("{s:s, s:s, s:s, s:s}", "store", "default", "key", "k4", "sha256", sha, "replaces", "k3"),
         blobs);
    assert_same(p);
}

/* A new table needs a row in change.c. So somebody has to decide which caches depend on it. */
static void every_table_of_the_schema_is_known(void **state)
{
    struct pair *p = *state;
    sqlite3_stmt *tables;
    size_t in_schema = 0, known = 0;
    assert_int_equal(sqlite3_prepare_v2(p->leader.meta->connection.db,
                                        "SELECT name FROM sqlite_schema WHERE type = 'table' AND "
                                        "name NOT GLOB 'local_*' AND name NOT GLOB 'sqlite_*'",
                                        -1, &tables, NULL),
                     SQLITE_OK);
    for (; sqlite3_step(tables) == SQLITE_ROW; in_schema++) {
        const char *name = (const char *)sqlite3_column_text(tables, 0);
        size_t i = 0;
        while (change_table(i) && strcmp(change_table(i), name) != 0)
            i++;
        if (!change_table(i))
            fail_msg("add the table '%s' to `watched` in storage/meta/change.c", name);
    }
    sqlite3_finalize(tables);
    while (change_table(known))
        known++;
    assert_int_equal(known, in_schema);
}

static void an_unknown_table_invalidates_every_cache(void **state)
{
    /* A changeset that inserts the number 1 into the table "new", whose only column is its key. */
    static const unsigned char changeset[] = {
        'T', 1, 1, 'n', 'e', 'w', 0, SQLITE_INSERT, 0, SQLITE_INTEGER, 0, 0, 0, 0, 0, 0, 0, 1
    };
    struct pair *p = *state;
    gens_remember();
    change_hold_generations(p->leader.meta, changeset, sizeof changeset);
    gen_release(&p->leader.meta->held);
    for (unsigned k = 0; k < GEN_KINDS; k++)
        for (unsigned i = 0; i < GEN_BUCKETS; i++)
            assert_int_not_equal(gen_get((enum gen_kind)k, i), gens[k][i]);
}

static void user_commit(struct pair *p, const char *name)
{
    meta_batch_begin(p->leader.meta);
    assert_int_equal(run(p, "user.put", user(name, NULL)), OK);
    commit_both(p);
}

static int64_t users_count(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT count(*) FROM user");

    assert_true(sql_row(q));
    int64_t count = sql_int(q, 0);
    sql_end(q);
    return count;
}

static void a_shared_transaction_sees_every_commit(void **state)
{
    struct pair *p = *state;
    struct meta_reader *r = meta_reader_open(p->follower.dir, NULL);

    meta_reader_share(r, true);
    assert_int_equal(users_count(r), 0);
    assert_int_equal(sqlite3_txn_state(r->connection.db, NULL), SQLITE_TXN_READ);
    user_commit(p, "alice");
    assert_int_equal(users_count(r), 1);

    struct sql *outer = sql_read(r, "SELECT name FROM user");
    assert_true(sql_row(outer));
    user_commit(p, "bob");
    assert_int_equal(users_count(r), 1); /* the outer query holds its state */
    sql_end(outer);
    assert_int_equal(users_count(r), 2);

    sql_snapshot_begin(r);
    user_commit(p, "carol");
    assert_int_equal(users_count(r), 3); /* a snapshot begins with its first query */
    sql_snapshot_begin(r);
    user_commit(p, "dave");
    sql_snapshot_end(r);
    assert_int_equal(users_count(r), 3);
    sql_snapshot_end(r);
    assert_int_equal(users_count(r), 4);
    assert_int_equal(sqlite3_txn_state(r->connection.db, NULL), SQLITE_TXN_READ); /* it is still shared */

    meta_reader_share(r, false);
    assert_int_equal(sqlite3_txn_state(r->connection.db, NULL), SQLITE_TXN_NONE);
    meta_reader_close(r);
}

static void a_retired_folder_concerns_the_folders_above_it(void **state)
{
    /* The deletion of the row (7, "/a/b/"). */
    static const char changeset[] = "T\2\1\1retired_name\0\11\0\1\0\0\0\0\0\0\0\7\3\5/a/b/";
    const struct touched folders[] = { { GEN_FOLDER, gen_artifact_hash(7, "/a/b/") },
                                       { GEN_FOLDER, gen_artifact_hash(7, "a/b") },
                                       { GEN_FOLDER, gen_artifact_hash(7, "a") } };
    struct pair *p = *state;

    gens_remember();
    change_hold_generations(p->leader.meta, changeset, sizeof changeset - 1);
    gen_release(&p->leader.meta->held);
    assert_touched(folders, COUNT(folders));
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, pair_up, pair_down)
    const struct CMUnitTest tests[] = {
        T(every_table_of_the_schema_is_known),     T(an_unknown_table_invalidates_every_cache),
        T(generations_follow_users_and_policy),    T(generations_follow_artifacts),
        T(a_shared_transaction_sees_every_commit), T(a_retired_folder_concerns_the_folders_above_it),
    };
    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
