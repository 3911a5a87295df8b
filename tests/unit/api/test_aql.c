/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of AQL: what the parser understands and refuses, and which items and paths a query selects. */
#include <string.h>

#include "api/dialects/artifactory/aql.h"
#include "pantera/base/json.h"

#include "support/fx_arena.h"

#define DAY_MS 86400000LL
#define NOW_MS (400 * DAY_MS)

static struct aql_query query_parse(const char *text)
{
    struct aql_query query;
    struct why why = { "" };

    if (aql_parse(&arena, text, NOW_MS, &query, &why) != OK)
        fail_msg("%s: %s", text, why.text);
    return query;
}

/* The cases are written with ' for ". */
static const char *query_text(const char *criteria, const char *rest)
{
    char *text = arena_printf(&arena, "items.find({%s})%s", criteria, rest);

    for (char *quote = strchr(text, '\''); quote; quote = strchr(quote, '\''))
        *quote = '"';
    return text;
}

static void assert_refused(const char *text, const char *reason)
{
    struct aql_query query;
    struct why why = { "" };

    if (aql_parse(&arena, text, NOW_MS, &query, &why) != ERR_BAD_REQUEST || !strstr(why.text, reason))
        fail_msg("%s: expected '%s', got '%s'", text, reason, why.text);
}

static void criteria_select_a_file(void **state)
{
    static const struct {
        const char *fits, *misses;
    } cases[] = {
        { "", "'repo': 'other'" },
        { "'path': 'a/b', 'name': 'c\\u002ejar'", "'path': 'a', 'name': 'c.jar'" },
        { "'name': {'$match': '?.j*'}", "'name': '?.j*'" },
        { "'name': {'$nmatch': '*.zip'}", "'name': {'$ne': 'c.jar'}" },
        { "'size': {'$gte': 10, '$lte': '10'}", "'size': {'$gt': 10, '$lt': 20}" },
        { "'depth': 3", "'depth': 2, 'depth': 3" },
        { "'$or': [{'size': 1}, {'size': 10}]", "'$and': [{'size': 1}, {'size': 10}]" },
        { "'$or': {'size': 1, 'depth': 3}", "'$or': {'size': {'$gt': 1, '$lt': 10}}" },
        { "'created': {'$before': '4w'}", "'created': {'$before': '1 month'}" },
        { "'created': {'$last': '720h'}", "'created': {'$last': '43199 minutes'}" },
        { "'created': {'$gt': '1971'}", "'created': {'$gt': '1971-02'}" },
        { "'created': '1971-01-06T02:00:00+02:00'", "'created': {'$before': '99999999y'}" },
        { "'type': 'any'", "'type': 'folder'" },
        { "'@team': 'red', '@te*': 'blue'", "'@team': {'$ne': 'red'}" },
        { "'@team': '*', '@none': {'$ne': 'x'}", "'@none': '*'" },
    };
    const struct shelf shelf = { .name = "libs" };
    const struct artifact_row row = { .size = 10, .created_ms = NOW_MS - 30 * DAY_MS };
    const struct catalog_item file = { .shelf = &shelf, .path = "a/b/c.jar", .row = &row, .scratch = &arena };
    struct aql_item item = { .item = &file };

    item.properties = json_in(&arena, json_pack("{s:[s, s]}", "team", "red", "blue"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (!aql_holds(query_parse(query_text(cases[i].fits, "")).criteria, &item))
            fail_msg("%s misses the file", cases[i].fits);
        if (aql_holds(query_parse(query_text(cases[i].misses, "")).criteria, &item))
            fail_msg("%s finds the file", cases[i].misses);
    }
}

static void criteria_narrow_the_paths_to_read(void **state)
{
    static const char *const cases[][2] = {
        { "'path': 'a/b', 'name': {'$match': 'c*.jar'}", "a/b/c" },
        { "'path': {'$eq': '.'}, 'name': 'top'", "top" },
        { "'path': {'$match': 'a/?'}, 'name': 'c'", "a/" },
        { "'path': {'$ne': 'a'}", "" },
        { "'$or': [{'path': 'a/b'}, {'path': 'a/c'}, {'repo': 'other'}]", "a/" },
        { "'$or': [{'path': 'a'}, {'size': 1}]", "" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct aql_query query = query_parse(query_text(cases[i][0], ""));
        assert_string_equal(aql_start(&arena, query.criteria, "libs"), cases[i][1]);
    }
    assert_null(aql_start(&arena, query_parse(query_text("'repo': 'other'", "")).criteria, "libs"));
}

static void folders_are_found_only_on_request(void **state)
{
    assert_false(query_parse("items.find()").has_folders);
    assert_true(query_parse(query_text("'type': 'folder'", "")).has_folders);
    assert_true(query_parse(query_text("'type': 'any'", "")).has_folders);
    assert_false(query_parse(query_text("'type': 'any', 'name': {'$nmatch': 'keep*'}", "")).has_folders);
}

static void modifiers_shape_the_results(void **state)
{
    struct aql_query plain = query_parse("items.find()");
    struct aql_query query = query_parse(
        query_text("", ".include('name', '@team')\n.sort({'$desc': ['size', 'name']}).offset(2).limit(0)"));

    assert_int_equal(query.fields, 1U << AQL_NAME);
    assert_int_equal(query.property_count, 1);
    assert_string_equal(query.properties[0], "team");
    assert_true(query.descending && query.sort_count == 2 && query.sort[0] == AQL_SIZE);
    assert_true(query.offset == 2 && query.limit == 0);
    assert_true(plain.offset == 0 && plain.limit == -1);
    assert_int_equal(query_parse(query_text("", ".include('property')")).fields, plain.fields);
}

static void a_refusal_has_its_reason(void **state)
{
    static const char *const cases[][3] = {
        { "'colour': 'red'", "", "unknown field 'colour'" },
        { "'name': {'$like': 'a'}", "", "unknown operator '$like'" },
        { "'name': {}", "", "has no comparison" },
        { "'name': null", "", "at byte 20: expected a string" },
        { "'name': 'a\\u0000b'", "", "invalid JSON string" },
        { "'name': 'a' 'size': 1", "", "expected a comma" },
        { "'$or': [{}]", "", "$or has no condition" },
        { "'size': -1", "", "non-negative integer" },
        { "'size': 9999999999999999999", "", "non-negative integer" },
        { "'size': {'$match': '1*'}", "", "does not apply to size" },
        { "'@age': {'$last': '1d'}", "", "does not apply to a property" },
        { "'created': {'$before': '3m'}", "", "expected a period" },
        { "'created': {'$before': '999999999y'}", "", "expected a period" },
        { "'created': '2026-13'", "", "expected a time" },
        { "'created': '2026-02-30'", "", "expected a time" },
        { "'type': 'link'", "", "file, folder or any" },
        { "", ".limit(1).offset(1)", "in that order" },
        { "", ".sort({'$up': ['name']})", "$asc" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_refused(query_text(cases[i][0], cases[i][1]), cases[i][2]);
    assert_refused("builds.find()", "other domains are not supported");
}

/* The beginning of a query would find more than the whole query. */
static void cut_criteria_are_refused(void **state)
{
    const char *text = query_text("'$or': [{'name': 'a\\\\'}, {'size': {'$gt': 12}}], '@k': 'v'", "");

    assert_non_null(query_parse(text).criteria->first);
    for (size_t length = 0; length < strlen(text); length++)
        assert_refused(arena_strndup(&arena, text, length), "AQL, at byte");
}

static void nesting_has_a_limit(void **state)
{
    const char *criteria = "'size': 1";

    for (int depth = 0; depth <= 32; depth++) {
        assert_non_null(query_parse(query_text(criteria, "")).criteria->first);
        criteria = arena_printf(&arena, "'$and': [{%s}]", criteria);
    }
    assert_refused(query_text(criteria, ""), "nested more than 32 levels deep");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(criteria_select_a_file),
        TEST(criteria_narrow_the_paths_to_read),
        TEST(folders_are_found_only_on_request),
        TEST(modifiers_shape_the_results),
        TEST(a_refusal_has_its_reason),
        TEST(cut_criteria_are_refused),
        TEST(nesting_has_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
