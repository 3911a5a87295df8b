/* SPDX-License-Identifier: Apache-2.0 */
/* Which writes a row of additions.def matches. */
#include "tests/unit/storage/fx_meta.h"

#include "pantera/meta/addition.h"

static const struct addition operation = { "scrub.step", NULL, NULL };
static const struct addition key = { "repo.*", "retention.novel", NULL };
static const struct addition format = { "repo.*", "repo.type", "vsx*" };
static const struct addition action = { "role.put", "permissions.api", "scrub" };

static const struct example {
    const struct addition *addition;
    const char *op, *args;
    bool is_used;
} examples[] = {
    { &operation, "scrub.step", "{}", true },
    { &operation, "scrub.steps", "{}", false },
    { &key, "repo.put", "{'config': {'repo': {'retention': [{}, {'novel': false}]}}}", true },
    { &key, "repo.quickstart", "{'puts': [{'config': {'repo': {'retention': [{'novel': []}]}}}]}", true },
    { &key, "repo.put", "{'config': {'repo': {'retention': [{'novel': null}], 'novel': 1}}}", false },
    { &key, "repo.put", "{'retention': 'novel'}", false },
    { &key, "role.put", "{'retention': {'novel': 1}}", false },
    { &format, "repo.put", "{'config': {'repo': {'type': 'vsx-proxy'}}}", true },
    { &format, "repo.put", "{'config': {'repo': {'type': 'npm', 'name': 'vsx'}}}", false },
    { &format, "repo.put", "{'config': {'repo': {'type': 5}}}", false },
    { &action, "role.put", "{'permissions': {'api': ['read', 'scrub']}}", true },
    { &action, "role.put", "{'permissions': {'api': ['read', '*']}}", false },
};

static void a_row_matches_at_any_depth_and_through_arrays(void **state)
{
    for (const struct example *e = examples; e < examples + sizeof examples / sizeof *examples; e++) {
        char *text = strdup(e->args);
        assert_non_null(text);
        for (char *quote; (quote = strchr(text, '\''));)
            *quote = '"';
        json_t *args = json_loads(text, 0, NULL);
        assert_non_null(args);
        if (addition_is_used(e->addition, e->op, args) != e->is_used)
            print_error("%s %s\n", e->op, e->args);
        assert_int_equal(addition_is_used(e->addition, e->op, args), e->is_used);
        json_decref(args);
        free(text);
    }
}

static void a_row_has_a_text_for_people(void **state)
{
    char text[ADDITION_TEXT_BYTES];

    assert_string_equal(addition_text(&operation, text), "the operation 'scrub.step'");
    assert_string_equal(addition_text(&key, text), "the key 'novel'");
    assert_string_equal(addition_text(&format, text), "'vsx*' as 'type'");
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_row_matches_at_any_depth_and_through_arrays),
                                        cmocka_unit_test(a_row_has_a_text_for_people) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
