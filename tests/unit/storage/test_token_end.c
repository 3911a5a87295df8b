/* SPDX-License-Identifier: Apache-2.0 */
/* Ending many tokens with one row: what readers see before and after the sweep, and across the upgrade. */
#include "fx_meta.h"

#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/upgrade.h"

enum { LATER_MS = 9000000, OLD_JOBS = 5000 };

static struct fx_meta fx;

static void run(const char *op, json_t *args)
{
    assert_int_equal(fx_run(&fx, op, args, NULL), OK);
}

static json_int_t epoch(void)
{
    struct user user;
    assert_int_equal(user_get(fx.reader, &fx.arena, "ci", &user, NULL), OK);
    return user.epoch_ms;
}

static void rule_put(const char *name, int variant)
{
    run("trust.put",
        json_pack("{s:s, s:s, s:{s:i}}", "name", name, "account", "ci", "config", "variant", variant));
}

static void account_create(void)
{
    run("user.service", json_pack("{s:s, s:b}", "name", "ci", "create", 1));
    rule_put("app", 0);
    rule_put("web", 0);
}

static void job_runs(const char *rule_name, const char *id)
{
    struct trust_rule *rule;
    assert_int_equal(trust_rule_list(fx.reader, &fx.arena, rule_name, NULL, &rule), 1);
    run("trust.exchange", json_pack("{s:s, s:I, s:s, s:s, s:I, s:i, s:s, s:{}}", "rule", rule_name, "version",
                                    (json_int_t)rule->version, "user", "ci", "id", id, "epoch_ms", epoch(),
                                    "expires_ms", LATER_MS, "scope", "", "origin"));
}

static void token_add(const char *id, int expires_ms)
{
    run("token.add", json_pack("{s:s, s:s, s:s, s:i, s:I}", "user", "ci", "id", id, "type", "api",
                               "expires_ms", expires_ms, "epoch_ms", epoch()));
}

/* The ids of the tokens that are not revoked, out of those with one letter. */
static const char *valid_ids(void)
{
    const char *ids = "";
    struct token token;

    for (char id[] = "a"; id[0] <= 'z'; id[0]++)
        if (token_get(fx.reader, &fx.arena, "ci", id, &token, NULL) == OK && !token.revoked)
            ids = arena_printf(&fx.arena, "%s%s", ids, id);
    return ids;
}

static unsigned listed_count(void)
{
    struct token *tokens;
    unsigned count;
    token_list(fx.reader, &fx.arena, "ci", "api", &tokens, &count);
    return count;
}

static json_int_t revoke_all(void)
{
    json_t *result = NULL;
    assert_int_equal(fx_run(&fx, "user.revoke", json_pack("{s:s}", "name", "ci"), &result), OK);
    json_int_t count = json_integer_value(json_object_get(result, "tokens_revoked"));
    json_decref(result);
    return count;
}

static int sweep_all(void)
{
    int steps = 0;
    for (; token_sweep_due(fx.reader, 0); steps++)
        run("token.sweep", json_object());
    return steps;
}

/* The tokens a and b are the account's own, c comes from the rule "app", and d from "web". */
static void account_open(void)
{
    fx_meta_open(&fx);
    account_create();
    token_add("a", 0);
    token_add("b", LATER_MS);
    job_runs("app", "c");
    job_runs("web", "d");
}

/* An end revokes exactly the earlier tokens of its rule or account. */
static void ends_revoke_earlier_tokens(void **state)
{
    account_open();
    assert_string_equal(valid_ids(), "abcd");
    assert_int_equal(listed_count(), 2);
    rule_put("app", 1);
    fx.now_ms = 1; /* the clock does not decide */
    job_runs("app", "e");
    assert_string_equal(valid_ids(), "abde");
    run("trust.delete", json_pack("{s:s}", "name", "web"));
    assert_string_equal(valid_ids(), "abe");

    assert_int_equal(revoke_all(), 3);
    token_add("f", 0);
    job_runs("app", "g");
    for (int swept = 0; swept < 2; swept++) {
        assert_string_equal(valid_ids(), "fg");
        assert_int_equal(listed_count(), 1);
        assert_int_equal(fx_run(&fx, "token.revoke", json_pack("{s:s, s:s}", "user", "ci", "id", "b"), NULL),
                         ERR_NOT_FOUND);
        sweep_all();
    }
    assert_int_equal(fx_int(&fx, "SELECT revoked_ms NOT NULL FROM token WHERE id = 'a'"), 1);
    fx_meta_close(&fx);
}

/* A new account with the name of a deleted one inherits no token, and loses none to the sweep. */
static void a_deleted_account_leaves_nothing(void **state)
{
    struct token token;

    account_open();
    run("user.delete", json_pack("{s:s}", "name", "ci"));
    assert_int_equal(token_get(fx.reader, &fx.arena, "ci", "a", &token, NULL), ERR_NOT_FOUND);
    account_create();
    job_runs("app", "e");
    assert_string_equal(valid_ids(), "e");
    assert_int_equal(listed_count(), 0);
    run("token.revoke", json_pack("{s:s, s:s, s:s, s:i}", "user", "ci", "id", "signed-out", "type", "access",
                                  "expires_ms", LATER_MS));
    sweep_all();
    assert_string_equal(valid_ids(), "e");
    assert_int_equal(token_get(fx.reader, &fx.arena, "ci", "signed-out", &token, NULL), OK);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM token"), 2);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM token_end"), 0);
    fx_meta_close(&fx);
}

static void old_jobs_add(void)
{
    const char *statement =
        arena_printf(&fx.arena,
                     "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) "
                     "INSERT INTO token (user, id, type, family, created_ms, expires_ms, origin, generation) "
                     "SELECT 'ci', 'old ' || i, 'api', 'trust/app', 1, 2, '{}', 0 FROM n",
                     OLD_JOBS);
    connection_exec(fx.meta->connection.db, statement);
}

static int count_step(void *steps)
{
    ++*(int *)steps;
    return 0;
}

/* SQLite's steps, of the writer and of a reader, for everything that once visited expired tokens. */
static int steps_of_a_day(bool has_old_jobs)
{
    int steps = 0;

    account_open();
    if (has_old_jobs)
        old_jobs_add();
    sqlite3_progress_handler(fx.meta->connection.db, 1, count_step, &steps);
    sqlite3_progress_handler(fx.reader->connection.db, 1, count_step, &steps);
    job_runs("app", "e");
    token_add("f", 0);
    assert_int_equal(listed_count(), 3);
    assert_false(token_sweep_due(fx.reader, 0));
    rule_put("app", 1);
    revoke_all();
    run("user.delete", json_pack("{s:s}", "name", "ci"));
    int before_sweep = steps;

    assert_true(sweep_all() > (has_old_jobs ? 1 : 0));
    assert_int_equal(fx_int(&fx, "SELECT (SELECT count(*) FROM token) + count(*) FROM local_unrevoked_token"),
                     0);
    fx_meta_close(&fx);
    return before_sweep;
}

static void expired_tokens_cost_nothing(void **state)
{
    int young = steps_of_a_day(false);

    assert_in_range(steps_of_a_day(true), 1, young + 100);
}

/* A revoked permanent token explains a failing job for 30 days, and then goes. */
static void revoked_permanent_tokens_are_swept(void **state)
{
    const int64_t day_ms = 24LL * 3600 * 1000;

    account_open();
    token_add("e", 0);
    run("token.revoke", json_pack("{s:s, s:s}", "user", "ci", "id", "e"));
    fx.now_ms = 31 * day_ms;
    revoke_all();
    run("time.settle", json_pack("{s:i}", "elapsed_ms", 0));
    run("token.sweep", json_object());
    assert_int_equal(fx_int(&fx, "SELECT group_concat(id) = 'a' FROM token"), 1);
    assert_false(token_sweep_due(fx.reader, 60 * day_ms));
    assert_true(token_sweep_due(fx.reader, 62 * day_ms));
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ends_revoke_earlier_tokens),
        cmocka_unit_test(a_deleted_account_leaves_nothing),
        cmocka_unit_test(expired_tokens_cost_nothing),
        cmocka_unit_test(revoked_permanent_tokens_are_swept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
