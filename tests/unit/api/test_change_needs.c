/* SPDX-License-Identifier: Apache-2.0 */
/* The gate finds the mark of each row in the arguments of an operation, and rows with old keys keep their
 * meaning. tests/compat/test_version_marks.py tries the same with older programs. */
#include "unit/storage/fx_meta.h"

#include "pantera/api.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/cooldown.h"

/* Takes args. */
static int needed(const char *op, json_t *args)
{
    struct version_need need = { 0 };

    assert_non_null(args);
    meta_op_needs(op, args, &need);
    api_change_needs(op, args, &need);
    json_decref(args);
    return need.schema;
}

/* {"a": {"b": true}} for "a.b". */
static json_t *with_member(const char *path)
{
    json_t *object = json_object(), *inner = object;

    for (const char *dot; (dot = strchr(path, '.')); path = dot + 1) {
        json_t *next = json_object();
        json_object_setn_new(inner, path, (size_t)(dot - path), next);
        inner = next;
    }
    json_object_set_new(inner, path, json_true());
    return object;
}

/* Reads JSON with single quotes. */
static json_t *parsed(const char *text)
{
    char copy[200];

    snprintf(copy, sizeof copy, "%s", text);
    for (char *quote; (quote = strchr(copy, '\''));)
        *quote = '"';
    return json_loads(copy, 0, NULL);
}

static void operations_and_jobs_have_their_marks(void **state)
{
#define OP(function, name, since, flags) assert_int_equal(needed(name, json_object()), since);
#include "storage/meta/ops.def"
#define JOB(name, since) assert_int_equal(needed("job.start", json_pack("{s:s}", "kind", #name)), since);
#include "src/jobs/jobs.def"
}

static void arguments_have_their_marks(void **state)
{
#define ARGUMENT(op, name, since) assert_int_equal(needed(op, with_member(name)), since);
#define IGNORABLE(op, name, since, why) assert_true(needed(op, with_member(name)) < (since));
#define ITEM(kind, since)                                                                                    \
    assert_int_equal(needed("artifact.commit", json_pack("{s:[{s:s}]}", "items", "do", kind)), since);
#include "storage/meta/arguments.def"
}

static void field_try(const struct field *field, void *arg)
{
    if (!field->help)
        return;
    const char *type = *(const char **)arg;
    json_t *repo = with_member(field->name);
    enum format_caps kind;
    int of_format = format_of_type(type, &kind)->since;

    json_object_set_new(repo, "type", json_string(type));
    assert_int_equal(needed("repo.put", json_pack("{s:s, s:{s:o}}", "type", type, "config", "repo", repo)),
                     field->since > of_format ? field->since : of_format);
}

static void type_try(const char *type, void *arg)
{
    repository_fields(type, field_try, &type);
}

static void keys_of_repositories_have_their_marks(void **state)
{
    format_each_type(type_try, NULL);
}

static void contents_have_their_marks(void **state)
{
    static const struct {
        int since;
        const char *op, *args;
    } cases[] = {
        { V0_3, "repo.put",
          "{'type': 'npm-proxy', 'config': {'repo': {'remotes': [{'refuses_unknown': 1}]}}}" },
        { V0_2, "repo.put", "{'type': 'file', 'config': {'repo': {'keep_deleted': '1d'}}}" },
        { V0_8, "repo.put", "{'type': 'file', 'config': {'repo': {'keep_deleted': '0'}}}" },
        { V0_1, "alias.put", "{'config': {'type': 's3', 'bucket': 'b'}}" },
        { V0_3, "alias.put", "{'config': {'type': 's3', 'encryption': {}}}" },
        { V0_3, "alias.put", "{'config': {'type': 's3', 'credentials': {'type': 'container'}}}" },
        { V0_3, "provider.create", "{'type': 'ldap'}" },
        { V0_1, "provider.config", "{'config': {'url': 'u', 'groups-claim': 'https://a.example/groups'}}" },
        { V0_3, "provider.config", "{'config': {'userinfo': true}}" },
        { V0_2, "role.put", "{'permissions': {'api_threat_permissions': ['report']}}" },
        { V0_3, "role.put", "{'permissions': {'adapter_basic_permissions': {'npm/a*': ['read']}}}" },
        { V0_2, "setting.merge", "{'name': 'password', 'patch': {'min_length': 9}}" },
        { V0_2, "setting.merge", "{'name': 'components'}" },
        { V0_1, "setting.put", "{'name': 'upgrade'}" },
        { V0_2, "block.add", "{'format': 'npm', 'package': 'a', 'versions': '1.0.0'}" },
        { V0_3, "block.add", "{'format': 'npm', 'package': 'a@1.0.0'}" },
        { V0_1, "cooldown.exempt", "{'package': '@scope/*', 'version': '1.*'}" },
        { V0_3, "cooldown.exempt", "{'package': 'a', 'version': '^1'}" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        print_message("%s %s\n", cases[i].op, cases[i].args);
        assert_int_equal(needed(cases[i].op, parsed(cases[i].args)), cases[i].since);
    }
}

/* --- old keys --- */

static void block_count(const struct block *block, void *count)
{
    assert_string_equal(block->key, "acme/lib");
    ++*(int *)count;
}

static void row_count(const struct cooldown_row_of *row, void *count)
{
    ++*(int *)count;
}

static void seen_count(const char *version, int64_t seen_ms, void *count)
{
    ++*(int *)count;
}

static int rows_found(struct meta_reader *r, const char *key)
{
    int count = artifact_retired(r, 2, key);

    blocks_of(r, "php", key, block_count, &count);
    cooldown_rows(r, 2, key, row_count, &count);
    cooldown_seen(r, 2, key, seen_count, &count);
    return count;
}

static void old_keys_mean_the_same_before_and_after_the_migration(void **state)
{
    static const char *const changes[][2] = {
        { "artifact.delete", "{'repo_id': 2, 'path': 'Acme/Lib/1.0/a.zip'}" },
        { "block.add", "{'format': 'php', 'package': 'Acme/Lib', 'reason': 'bad'}" },
        { "cooldown.block", "{'repo_id': 2, 'package': 'Acme/Lib', 'version': '1.0.0', 'reason': 'bad'}" },
        { "cooldown.unblock", "{'repo': 'php', 'package': 'Acme/Lib', 'version': '2.0.0'}" },
        { "cooldown.seen", "{'repo_id': 2, 'package': 'Acme/Lib', 'versions': ['3.0.0']}" },
    };
    const int count = sizeof changes / sizeof *changes;
    json_t *put = fx_put_args(2, "Acme/Lib/1.0/a.zip", "default", "blobs/aa/1", 1);
    struct fx_meta fx;

    fx_meta_open_at(&fx, V0_2);
    fx_meta_basics(&fx);
    assert_int_equal(fx_repo(&fx, "php", parsed("{'repo': {'type': 'php', 'storage': 'default'}}")), OK);
    json_object_set_new(put, "name", json_string("Acme/Lib"));
    assert_int_equal(fx_reserve(&fx, "a", "default", "blobs/aa/1"), OK);
    assert_int_equal(fx_run(&fx, "artifact.put", put, NULL), OK);
    for (int i = 0; i < count; i++)
        assert_int_equal(fx_run(&fx, changes[i][0], parsed(changes[i][1]), NULL), OK);
    assert_int_equal(rows_found(fx.reader, "acme/lib"), count);
    assert_int_equal(rows_found(fx.reader, "me/lib"), 0);
    fx_meta_migrate(&fx, V0_3);
    assert_int_equal(rows_found(fx.reader, "acme/lib"), count);
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_and_jobs_have_their_marks),
        cmocka_unit_test(arguments_have_their_marks),
        cmocka_unit_test(keys_of_repositories_have_their_marks),
        cmocka_unit_test(contents_have_their_marks),
        cmocka_unit_test(old_keys_mean_the_same_before_and_after_the_migration),
    };

    meta_set_formats(format_rules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
