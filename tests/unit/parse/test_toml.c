/* SPDX-License-Identifier: Apache-2.0 */
/* TOML to JSON: what cargo writes into manifests, and the examples of the specification. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/parse/toml.h"

#include <cmocka.h>

static void reads_as(const char *text, const char *expected)
{
    struct why why = { "" };
    json_t *got = NULL, *want = json_loads(expected, 0, NULL);

    assert_non_null(want);
    if (toml_to_json(text, strlen(text), &got, &why))
        fail_msg("%s: %s", text, why.text);
    if (!json_equal(got, want)) {
        char *wrong = json_dumps(got, 0);
        fail_msg("%s: read as %s", text, wrong);
    }
    json_decref(got);
    json_decref(want);
}

static void refuses(const char *text, const char *reason)
{
    struct why why = { "" };
    json_t *got;

    if (toml_to_json(text, strlen(text), &got, &why) != ERR_BAD_REQUEST)
        fail_msg("accepted: %s", text);
    if (!strstr(why.text, reason))
        fail_msg("%s: %s", text, why.text);
}

static void a_manifest_of_a_crate_is_read(void **state)
{
    (void)state;
    reads_as(
        "# made by cargo\n[package]\nname = \"a\"\nversion = \"1.10\" # a text\nautobins = false\n\n"
        "[dependencies.serde]\nversion = \"1\"\nfeatures = [\n    \"derive\",\n    \"std\",\n]\n"
        "[target.'cfg(unix)'.dependencies]\nlibc = { version = \"0.2\", optional = true }\n"
        "[[bin]]\nname = \"x\"\n[bin.more]\nk = 1\n[[bin]]\nname = \"y\"\n",
        "{\"package\":{\"name\":\"a\",\"version\":\"1.10\",\"autobins\":false},"
        "\"dependencies\":{\"serde\":{\"version\":\"1\",\"features\":[\"derive\",\"std\"]}},"
        "\"target\":{\"cfg(unix)\":{\"dependencies\":{\"libc\":{\"version\":\"0.2\",\"optional\":true}}}},"
        "\"bin\":[{\"name\":\"x\",\"more\":{\"k\":\"1\"}},{\"name\":\"y\"}]}");
}

static void keys_can_be_quoted_and_dotted(void **state)
{
    (void)state;
    reads_as("a.b . 'c d' = 1\na.\"\\u00e9\".x = 2\n\"\" = 3",
             "{\"a\":{\"b\":{\"c d\":\"1\"},\"é\":{\"x\":\"2\"}},\"\":\"3\"}");
}

static void strings_have_four_forms(void **state)
{
    (void)state;
    reads_as(
        "a = \"x\\t\\\"\\U0001F600\\x41\"\nb = 'C:\\new'\nc = \"\"\"\none \\\n   two\n\"\"quoted\"\"\"\"\"\n"
        "d = '''\r\nI'm\nraw\\'''",
        "{\"a\":\"x\\t\\\"😀A\",\"b\":\"C:\\\\new\",\"c\":\"one two\\n\\\"\\\"quoted\\\"\\\"\","
        "\"d\":\"I'm\\nraw\\\\\"}");
}

static void other_values_stay_as_written(void **state)
{
    (void)state;
    reads_as(
        "a = [1_000, 0xFF, -1.5e3, +inf, nan]\nb = 1979-05-27 07:32:00.5\nc = 1979-05-27T07:32:00-07:00\n"
        "d = [[], {}, [{ x.y = true, }]]",
        "{\"a\":[\"1_000\",\"0xFF\",\"-1.5e3\",\"+inf\",\"nan\"],\"b\":\"1979-05-27 07:32:00.5\","
        "\"c\":\"1979-05-27T07:32:00-07:00\",\"d\":[[],{},[{\"x\":{\"y\":true}}]]}");
}

static void mistakes_are_refused_with_their_line(void **state)
{
    char deep[600] = "a = ";

    (void)state;
    refuses("a = 1\na = 2", "duplicate key (line 2)");
    refuses("a = 1\na.b = 2", "duplicate key");
    refuses("[a]\nb = 1\n[a.b]", "duplicate key (line 3)");
    refuses("a = 1 b = 2", "expected a line break");
    refuses("a = \"x\ny\"", "unterminated string");
    refuses("a = '''x''", "unterminated string");
    refuses("a = \"\\q\"", "unknown escape");
    refuses("a = \"\\ud800\"", "not a valid character");
    refuses("a = \"\\u0000\"", "not a valid character");
    refuses("a = \"\\u12\"", "unknown escape");
    refuses("a", "expected '='");
    refuses("a =", "expected a value");
    refuses("a = yes", "expected a value");
    refuses("a = [1 2]", "','");
    refuses("a = {b = 1", "','");
    refuses("[[a]\nb = 1", "expected ']'");
    refuses("a = \"\x01\"", "control character");
    refuses("a = \"\xff\"", "invalid UTF-8");
    memset(deep + 4, '[', 500);
    refuses(deep, "too deeply");
    for (size_t i = 0; i < 500; i += 2)
        memcpy(deep + i, "a.", 2);
    refuses(deep, "too deeply");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_manifest_of_a_crate_is_read),
        cmocka_unit_test(keys_can_be_quoted_and_dotted),
        cmocka_unit_test(strings_have_four_forms),
        cmocka_unit_test(other_values_stay_as_written),
        cmocka_unit_test(mistakes_are_refused_with_their_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
