/* SPDX-License-Identifier: Apache-2.0 */
/* What meta_restrictions_carry takes from the newest replica into an older one. */
#include "pantera/auth/loss.h"
#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/backup.h"

#include "tests/unit/storage/fx_meta.h"

enum { NOW_MS = 5000 };

static const char moment[] =
    "INSERT INTO user (name, password, email, created_ms, updated_ms) VALUES ('root', 'r', NULL, 1, 1), "
    "('ann', 'a', 'a@x', 1, 1);"
    "INSERT INTO role VALUES ('admin', json_object('*', json_array('*')), 1, 1, 1),"
    " ('dev', json_object('libs', json_array('*')), 1, 1, 1), ('view', json_object('libs', json_array('r')), "
    "1, 1, 1),"
    " ('project/libs/operator', '{}', 1, 1, 1), ('project/libs/viewer', '{}', 1, 1, 1);"
    "INSERT INTO user_role VALUES ('root', 'admin'), ('ann', 'dev'), ('ann', 'project/libs/operator');"
    "INSERT INTO token (user, id, type, family, created_ms, expires_ms) VALUES ('ann', 'ci', 'api', NULL, 1, "
    "NULL),"
    " ('ann', 'old', 'api', NULL, 1, 2), ('ann', 'r1', 'refresh', 'f', 1, 9000);"
    "INSERT INTO user_mfa VALUES ('ann', 's', 1, 1, 1); INSERT INTO user_mfa_code VALUES ('ann', 'c1'), "
    "('ann', 'c2');"
    "INSERT INTO auth_provider VALUES (7, 'oidc', 1, '{}', 1, 1, 1);"
    "INSERT INTO user_link (issuer, subject, user, provider, created_ms) VALUES ('i', 's', 'ann', 'oidc', 1);"
    "INSERT INTO signing_key VALUES ('k1', '', '', "
    "1, 1);"
    "INSERT INTO repository (id, name, type, config, created_ms, updated_ms) VALUES"
    " (1, 'libs', 'npm-proxy', '{\"repo\":{\"remotes\":[{\"url\":\"u\"}]}}', 1, 1),"
    " (2, 'all', 'npm-group', '{\"repo\":{\"members\":[\"libs\"],\"allow_upstream\":[\"a\",\"b\"]}}', 1, 1);"
    "INSERT INTO repo_key VALUES (1, 'K1', '', '', '', 1, NULL);"
    "INSERT INTO counter VALUES ('block', 1), ('repository', 2);"
    "INSERT INTO block (kind, key, id, package, versions, reason, exempt, until_ms, created_ms, created_by)"
    " VALUES ('npm', 'bad', 1, 'bad', '*', 'why', ',1,2,', 9000, 1, 'root');"
    "INSERT INTO setting VALUES ('components', '{\"core\":{\"visibility\":\"public\"}}', 1, NULL),"
    " ('old_server', '{\"until_ms\":9000}', 1, NULL);";

#define EXCEPTIONS                                                                                           \
    "INSERT INTO exception (kind, id, repo_id, subject, version, until_ms, created_ms) VALUES"               \
    " ('package', 1, 1, 'p', '*', 0, 1), ('package', 2, 0, 'ended', '*', 2, 1),"                             \
    " ('version', 0, 1, 'p', '1', 0, 1), ('advisory', 1, 0, 'CVE-1', '*', 0, 1)"
#define A_WEBHOOK                                                                                            \
    "INSERT INTO webhook (id, name, url, events, repositories, enabled, secret, position, created_ms)"       \
    " VALUES (1, 'hook', 'u', '[]', '[]', 1, 's', 0, 1);"
#define ROLES_OF_ANN "SELECT group_concat(role) FROM user_role WHERE user = 'ann'"
#define REVOKED "SELECT group_concat(id) FROM token WHERE revoked_ms"
#define LOCKS_OUT "; this cannot be reapplied, because no administrator would be able to sign in"
#define ONLY_LISTED "; this cannot be reapplied automatically, so make the change again if you still need it"
#define NEW_TOKEN "INSERT INTO token (user, id, type, family, created_ms, expires_ms, revoked_ms) VALUES "

static const struct example {
    const char *later;          /* what happened after the moment */
    const char *sentences;      /* joined by '|' */
    const char *query, *answer; /* about the restored copy */
    const char *earlier;        /* in both copies, if they have the present schema */
} examples[] = {
    { "", "", REVOKED, "", NULL },
    /* users */
    { "UPDATE user SET created_ms = 2 WHERE name = 'ann'", "user 'ann' was deleted",
      "SELECT count(*) FROM token", "0", NULL },
    { "UPDATE user SET enabled = 0, epoch_ms = 3 WHERE name = 'ann'", "user 'ann' was disabled", REVOKED,
      "ci,old,r1", NULL },
    { "UPDATE user SET password = 'b', version = 2, email = 'b@x', epoch_ms = 3 WHERE name = 'ann'",
      "the password of 'ann' was changed|the mail address of 'ann' was changed|all tokens and sessions of "
      "'ann' were ended",
      "SELECT password || email || epoch_ms FROM user WHERE name = 'ann'", "bb@x3", NULL },
    { "UPDATE user SET must_change = name = 'ann'", "'ann' was told to change the password",
      "SELECT name FROM user WHERE must_change", "ann", NULL },
    { "UPDATE user_mfa SET secret = 't', created_ms = 2", "'ann' set up a new second factor",
      "SELECT secret FROM user_mfa", "t", NULL },
    { "UPDATE user_mfa SET secret = 'resealed', last_step = 2", "",
      "SELECT secret || last_step FROM user_mfa", "s2", NULL },
    { "DELETE FROM user_mfa; DELETE FROM user_mfa_code", "the second factor of 'ann' was removed" ONLY_LISTED,
      "SELECT count(*) FROM user_mfa_code", "2", NULL },
    { "DELETE FROM user_mfa_code WHERE hash = 'c1'", "backup codes of 'ann' were used or replaced",
      "SELECT hash FROM user_mfa_code", "c2", NULL },
    /* the last administrator */
    { "DELETE FROM user WHERE name = 'root'",
      "user 'root' was deleted" LOCKS_OUT "|all tokens and sessions of 'root' were ended",
      "SELECT epoch_ms FROM user JOIN user_role ON user = name WHERE role = 'admin'", "5000", NULL },
    { "UPDATE user_role SET user = 'ann' WHERE role = 'admin'", "'root' lost the role 'admin'" LOCKS_OUT,
      "SELECT group_concat(user) FROM user_role WHERE role = 'admin'", "root", NULL },
    { "DELETE FROM auth_provider WHERE id = 7", "the sign-in provider 'oidc' was removed" LOCKS_OUT,
      "SELECT max(id) FROM auth_provider", "7",
      "UPDATE user SET password = NULL, provider = 'oidc'; UPDATE user_link SET user = 'root'" },
    /* ways to sign in */
    { "DELETE FROM auth_provider WHERE id = 7", "the sign-in provider 'oidc' was removed",
      "SELECT id FROM auth_provider WHERE id = 7", "", NULL },
    { "UPDATE auth_provider SET enabled = id <> 7", "the sign-in provider 'oidc' was disabled",
      "SELECT enabled FROM auth_provider WHERE id = 7", "0", NULL },
    { "DELETE FROM user_link", "the identity of 'ann' at 'oidc' was unlinked", "SELECT user FROM user_link",
      "", NULL },
    { "UPDATE user_link SET state = '{\"refused\":true}'", "the sign-in provider 'oidc' refused 'ann'",
      "SELECT state ->> 'refused' FROM user_link", "1", "" },
    { "UPDATE trust_rule SET config = '[]'",
      "the trust rule 'ci' was changed, which counts as removed: save it again",
      "SELECT name FROM trust_rule", "", "INSERT INTO trust_rule VALUES ('ci', 1, 'bot', '{}', 1)" },
    /* roles */
    { "UPDATE user_role SET role = 'view' WHERE role = 'dev'", "'ann' lost the role 'dev'", ROLES_OF_ANN,
      "project/libs/operator,view", NULL },
    { "UPDATE user_role SET role = replace(replace(role, 'dev', 'admin'), 'operator', 'admin')", "",
      ROLES_OF_ANN, "dev,project/libs/operator", NULL },
    { "UPDATE repository SET name = 'new' WHERE id = 1; UPDATE user_role SET role = replace(role, "
      "'libs/operator', 'new/viewer')",
      "'ann' lost the role 'project/libs/operator'", ROLES_OF_ANN, "dev,project/libs/viewer", NULL },
    { "DELETE FROM role WHERE name = 'view'; UPDATE role SET enabled = 0 WHERE name = 'dev'",
      "the role 'view' was deleted|the role 'dev' was disabled",
      "SELECT group_concat(name || enabled) FROM role WHERE name IN ('dev', 'view')", "dev0", NULL },
    { "UPDATE role SET permissions = "
      "'{\"*\":[\"read\"],\"libs/a/**\":[\"write\"],\"api_user_permissions\":[\"*\"]}' WHERE name IN ('dev', "
      "'view')",
      "the role 'dev' lost rights", "SELECT permissions FROM role WHERE name = 'dev'",
      "{\"libs/a/**\":[\"write\",\"read\"],\"libs\":[\"read\"]}", NULL },
    /* tokens and keys */
    { "DELETE FROM token WHERE type = 'api'", "the token 'ci' of 'ann' was revoked", REVOKED, "ci", NULL },
    { "UPDATE token SET expires_ms = 7 WHERE id = 'ci'", "the token 'ci' of 'ann' was replaced",
      "SELECT expires_ms FROM token WHERE id = 'ci'", "7", NULL },
    { "UPDATE token SET revoked_ms = 2 WHERE id = 'r1'", "a session of 'ann' was ended", REVOKED, "r1",
      NULL },
    { "UPDATE token SET revoked_ms = 2 WHERE id = 'r1';" NEW_TOKEN
      "('ann', 'r2', 'refresh', 'f', 2, 9000, NULL)",
      "", REVOKED " OR id = 'r2'", "r1", NULL },
    { NEW_TOKEN "('ann', 'a', 'access', NULL, 2, 9000, 2), ('ann', 'g1', 'refresh', 'g', 2, 9000, 3)",
      "an access token of 'ann' was revoked", REVOKED, "a,g1", NULL },
    { "INSERT INTO token_end VALUES ('ann', 'trust/r', 1, 2, 0, false)", "", REVOKED, "job",
      NEW_TOKEN "('ann', 'job', 'api', 'trust/r', 1, 9000, NULL)" },
    { "UPDATE signing_key SET kid = 'k2'", "the key that signs tokens was replaced",
      "SELECT group_concat(kid) FROM signing_key", "k2", NULL },
    { "UPDATE repo_key SET id = 'K2'", "the signing key K1 of 'libs' was deleted",
      "SELECT group_concat(id) FROM repo_key", "K2", NULL },
    /* webhooks and settings */
    { "DELETE FROM webhook", "the webhook 'hook' was deleted", "SELECT id FROM webhook", "", A_WEBHOOK },
    { "UPDATE webhook SET enabled = 0, secret = 't'", "the webhook 'hook' was disabled",
      "SELECT secret || enabled FROM webhook", "t0", A_WEBHOOK },
    { "UPDATE setting SET value = '{}' WHERE name = 'components'", "the component 'core' was deleted",
      "SELECT value FROM setting WHERE name = 'components'", "{}", NULL },
    { "UPDATE setting SET value = replace(replace(value, 'public', 'private'), '9000', '3')",
      "the component 'core' was made private|signing in with passwords of the old server was ended earlier",
      "SELECT group_concat(value) FROM setting WHERE updated_ms = 1",
      "{\"core\":{\"visibility\":\"private\"}},{\"until_ms\":3}", NULL },
    { "UPDATE repository SET config = "
      "'{\"repo\":{\"deny_upstream\":[\"d\"],\"allow_upstream\":[\"b\",\"c\"]}}' WHERE id = 2",
      "'d' was added to deny_upstream of 'all'|'a' was removed from allow_upstream of 'all'|the member "
      "'libs' was removed from 'all'" ONLY_LISTED,
      "SELECT config -> 'repo' FROM repository WHERE id = 2",
      "{\"members\":[\"libs\"],\"allow_upstream\":[\"b\"],\"deny_upstream\":[\"d\"]}", NULL },
    { "UPDATE repository SET config = '{\"repo\":{\"cooldown\":{}}}' WHERE id = 1",
      "the key 'cooldown' of 'libs' was changed" ONLY_LISTED
      "|an upstream was removed from 'libs'" ONLY_LISTED,
      REVOKED, "", NULL },
    /* the policy */
    { "DELETE FROM exception WHERE kind = 'package'", "the exception for p * in 'libs' was removed",
      "SELECT group_concat(subject) FROM exception WHERE kind = 'package'", "ended", EXCEPTIONS },
    { "DELETE FROM exception WHERE kind = 'version'", "the exception for p 1 in 'libs' was removed",
      "SELECT subject FROM exception WHERE kind = 'version'", "", EXCEPTIONS },
    { "UPDATE exception SET id = 2, subject = 'cve-1', until_ms = 7000 WHERE kind = 'advisory'",
      "the exception for CVE-1 in every proxy was shortened",
      "SELECT until_ms FROM exception WHERE kind = 'advisory'", "7000", EXCEPTIONS },
    { "UPDATE block SET exempt = ',2,3,', until_ms = 8000", "the block of npm bad was widened",
      "SELECT exempt || until_ms FROM block", ",2,9000", NULL },
    { "UPDATE block SET versions = '1'", "npm bad 1 was blocked: why",
      "SELECT group_concat(id || versions) FROM block", "1*,21", NULL },
    { "UPDATE block SET campaign = 'second'", "", "SELECT count(DISTINCT campaign) FROM campaign_member", "2",
      "UPDATE block SET campaign = 'first'" },
    { "UPDATE block SET id = 2, key = 'ended', until_ms = 3", "", "SELECT group_concat(key) FROM block",
      "bad", NULL },
    { "UPDATE counter SET value = 3", "", "SELECT value FROM counter WHERE name = 'repository'", "3", NULL },
    { "INSERT INTO indicator VALUES (1, 'npm', 'x', 'x', '*', 'x', 'malware', '', 'reported', 1, 9, 2, 2, "
      "NULL);"
      "INSERT INTO threat_report VALUES (1, 'ann', 9, '', 2, NULL)",
      "x was reported as a threat", "SELECT reporter FROM threat_report JOIN indicator ON id = indicator",
      "ann", NULL },
    /* all that goes with a repository */
    { "DELETE FROM repository WHERE id = 1; INSERT INTO audit VALUES (1, 2, '', '', '', 'project.member', "
      "'', 'libs/ann', NULL, NULL, '', '')",
      "before its repository was deleted, the audit log had project.member of 'libs/ann'" ONLY_LISTED,
      REVOKED, "", NULL },
    { "DELETE FROM repository WHERE id = 1; DELETE FROM repo_key; DELETE FROM exception WHERE repo_id = 1;"
      "DELETE FROM role WHERE name GLOB 'project/*'; DELETE FROM user_role WHERE role GLOB 'project/*';"
      "UPDATE block SET exempt = ',2,'; UPDATE repository SET config = json_remove(config, "
      "'$.repo.members[0]')",
      "", ROLES_OF_ANN, "dev,project/libs/operator", EXCEPTIONS },
};

static int answer_keep(void *answer, int count, char **values, char **names)
{
    strbuf_printf(answer, "%s", values[0] ? values[0] : "");
    return 0;
}

static const char *file_query(struct fx_meta *fx, const char *path, const char *statements)
{
    struct strbuf answer = strbuf_in(&fx->arena);
    sqlite3 *db;

    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    sqlite3_exec(db, arena_printf(&fx->arena, "PRAGMA synchronous = OFF; %s", statements), answer_keep,
                 &answer, NULL);
    assert_string_equal(sqlite3_errmsg(db), "not an error");
    sqlite3_close(db);
    return answer.text;
}

static const char *replica_path(struct fx_meta *fx)
{
    return arena_printf(&fx->arena, "%s/" META_FILE, fx->dir);
}

/* Copies pages, which is much faster than VACUUM INTO, because that creates every table again. */
static void replica_copy(struct fx_meta *fx, const char *path)
{
    sqlite3 *from, *to;

    unlink(path);
    assert_int_equal(sqlite3_open(replica_path(fx), &from), SQLITE_OK);
    assert_int_equal(sqlite3_open(path, &to), SQLITE_OK);
    sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
    assert_int_equal(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    sqlite3_backup_finish(backup);
    sqlite3_close(to);
    sqlite3_close(from);
}

static const char *copy_make(struct fx_meta *fx, const char *earlier, const char *later)
{
    const char *path = arena_printf(&fx->arena, "%s/copy", fx->dir);

    replica_copy(fx, path);
    file_query(fx, path,
               arena_printf(&fx->arena, "PRAGMA journal_mode = WAL; %s %s; %s", moment,
                            earlier ? earlier : "", later));
    return path;
}

static const char *sentences_of_carry(struct fx_meta *fx, const char *path, const char *newest, bool applies)
{
    struct strbuf all = strbuf_in(&fx->arena);
    json_t *undone = json_in(&fx->arena, json_array()), *sentence;
    size_t i;

    if (meta_restrictions_carry(path, newest, applies, NOW_MS, undone, &fx->why) != OK)
        return fx->why.text;
    json_array_foreach (undone, i, sentence)
        strbuf_printf(&all, "%s%s", i ? "|" : "", json_string_value(sentence));
    return all.text;
}

static void examples_check(int schema)
{
    struct fx_meta older, newer;

    fx_meta_open_at(&older, schema);
    fx_meta_open(&newer);
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        const struct example *e = &examples[i];
        if (e->earlier && schema < meta_schema_known())
            continue;
        const char *path = copy_make(&older, e->earlier, ""),
                   *newest = copy_make(&newer, e->earlier, e->later);
        const char *untouched = file_query(&older, path, e->query);
        assert_string_equal(sentences_of_carry(&older, path, newest, false), e->sentences);
        assert_string_equal(file_query(&older, path, e->query), untouched);
        assert_string_equal(sentences_of_carry(&older, path, newest, true), e->sentences);
        assert_string_equal(file_query(&older, path, e->query), e->answer);
    }
    fx_meta_close(&older);
    fx_meta_close(&newer);
}

static void restrictions_are_listed_and_carried(void **state)
{
    examples_check(meta_schema_known());
}

static void the_restored_copy_may_have_the_previous_schema(void **state)
{
    examples_check(SCHEMA_FLOOR);
}

static void exceptions_are_carried_during_a_hold(void **state)
{
    struct fx_meta older, newer;

    fx_meta_open_at(&older, SCHEMA_FLOOR);
    fx_meta_open(&newer);
    const char *path =
        copy_make(&older, NULL,
                  "INSERT INTO waiver VALUES (1, 'CVE-1', 0, '', 0, 1, NULL);"
                  "INSERT INTO cooldown_exemption VALUES (1, 1, 'p', '*', '', 0, 1, NULL);"
                  "INSERT INTO cooldown_decision VALUES (1, 'p', '1', 'allow', 1, NULL, NULL, NULL)");
    const char *newest = copy_make(
        &newer, EXCEPTIONS,
        "DELETE FROM exception WHERE kind = 'package'; UPDATE exception SET reason = '', until_ms = 7000");
    assert_non_null(strstr(sentences_of_carry(&older, path, newest, true), "p * in 'libs' was removed"));
    assert_string_equal(
        file_query(
            &older, path,
            "SELECT 'a' || until_ms FROM waiver UNION ALL "
            "SELECT 'p' FROM cooldown_exemption UNION ALL SELECT 'v' || until_ms FROM cooldown_decision"),
        "a7000v7000");
    fx_meta_close(&older);
    fx_meta_close(&newer);
}

#define SETTING_PUT(seq, name)                                                                               \
    "INSERT INTO audit VALUES (" #seq ", 2, '', '', '', 'setting.put', 'setting', '" name                    \
    "', NULL, NULL, '', '" name "');"

static void the_settings_of_an_earlier_restore_are_no_restrictions(void **state)
{
    struct fx_meta older, newer;

    fx_meta_open(&older);
    fx_meta_open(&newer);
    const char *path = copy_make(&older, SETTING_PUT(1, "shared"), SETTING_PUT(2, "undone"));
    const char *newest = copy_make(&newer, SETTING_PUT(1, "shared"),
                                   SETTING_PUT(3, "deletions_held") SETTING_PUT(4, "predecessors")
                                       SETTING_PUT(5, "takeover") SETTING_PUT(6, "cooldown"));
    assert_string_equal(sentences_of_carry(&older, path, newest, false),
                        "after an earlier restore, the audit log had setting.put of 'cooldown'" ONLY_LISTED);
    fx_meta_close(&older);
    fx_meta_close(&newer);
}

static void every_table_has_a_rule_or_a_reason(void **state)
{
    static const char *const classified[] = {
#define RULE(table, ...) table,
#define NO_RULE(reason, ...) __VA_ARGS__,
#include "storage/meta/restrictions/rules.def"
    };
    struct fx_meta fx;

    fx_meta_open(&fx);
    struct strbuf others = strbuf_in(&fx.arena);
    strbuf_printf(
        &others,
        "SELECT group_concat(name) FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'local_*'");
    for (size_t i = 0; i < sizeof classified / sizeof *classified; i++) {
        assert_true(sql_exists(fx.reader, "SELECT 1 FROM sqlite_schema WHERE name = ?", classified[i]));
        strbuf_printf(&others, " AND name <> '%s'", classified[i]);
    }
    assert_string_equal(file_query(&fx, replica_path(&fx), others.text), "");
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restrictions_are_listed_and_carried),
        cmocka_unit_test(the_restored_copy_may_have_the_previous_schema),
        cmocka_unit_test(exceptions_are_carried_during_a_hold),
        cmocka_unit_test(the_settings_of_an_earlier_restore_are_no_restrictions),
        cmocka_unit_test(every_table_has_a_rule_or_a_reason),
    };

    meta_set_rights_lost(grants_are_lost);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
