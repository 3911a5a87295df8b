/* SPDX-License-Identifier: Apache-2.0 */
/* The gate finds the mark of each row in the arguments of an operation.
 * tests/compat/test_version_marks.py tries the same with older programs. */
#include "unit/storage/fx_meta.h"

#include "pantera/api.h"
#include "pantera/format.h"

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
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        print_message("%s %s\n", cases[i].op, cases[i].args);
        assert_int_equal(needed(cases[i].op, parsed(cases[i].args)), cases[i].since);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_and_jobs_have_their_marks),
        cmocka_unit_test(arguments_have_their_marks),
        cmocka_unit_test(keys_of_repositories_have_their_marks),
        cmocka_unit_test(contents_have_their_marks),
    };

    meta_set_formats(format_rules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
