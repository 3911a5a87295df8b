/* SPDX-License-Identifier: Apache-2.0 */
/* A file in the middle of a JSON object (src/packages/publish/json_file.c), however the network cuts it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/packages/publish/json_file.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */

static enum err collect(const void *data, size_t size, void *arg, struct why *why)
{
    return buf_add(arg, data, size);
}

/* In pieces of `step` bytes. */
static enum err scan(const char *text, size_t step, size_t limit, struct buf *bytes, char *ret_kept)
{
    struct json_file s;
    struct why why = { "" };
    enum err e = OK;

    json_file_init(&s, "_attachments *.tgz data", limit, collect, bytes);
    for (size_t i = 0, n = strlen(text); i < n && !e; i += step)
        e = json_file_feed(&s, text + i, step < n - i ? step : n - i, &why);
    if (!e)
        e = json_file_finish(&s, &why);
    if (!e && ret_kept)
        memcpy(ret_kept, s.kept.data, s.kept.length + 1);
    json_file_free(&s);
    return e;
}

static void files_are_taken_out(void **state)
{
    static const struct {
        const char *text, *kept, *bytes;
    } rows[] = {
        { "{\"_attachments\":{\"a-1.tgz\":{\"type\":\"x\",\"data\":\"aGVsbG8=\",\"length\":5}}}",
          "{\"_attachments\":{\"a-1.tgz\":{\"type\":\"x\",\"data\":\"\",\"length\":5}}}", "hello" },
        { "{\"versions\":{\"1\":{\"data\":\"aGVsbG8=\"}},\"_attachments\" : { \"a.tgz\" : { \"data\" : "
          "\"aGk\" } } }",
          "{\"versions\":{\"1\":{\"data\":\"aGVsbG8=\"}},\"_attachments\" : { \"a.tgz\" : { \"data\" : \"\" "
          "} } }",
          "hi" },
        { "{\"_attachments\":{\"a.sigstore\":{\"data\":\"{\\\"a\\\":1}\"},\"a.tgz\":{\"data\":\"\\u002b\\/"
          "8=\"}}}",
          "{\"_attachments\":{\"a.sigstore\":{\"data\":\"{\\\"a\\\":1}\"},\"a.tgz\":{\"data\":\"\"}}}",
          "\xfb\xff" },
        /* The same keys elsewhere are none of ours. */
        { "{\"x\":{\"_attachments\":{\"a.tgz\":{\"data\":\"!\"}}},\"s\":\"\\\"_attachments\\\\\"}", NULL,
          "" },
        { "[{\"_attachments\":{\"a.tgz\":{\"data\":\"!\"}}}]", NULL, "" },
        { "{\"_attachments\":{\"a.tgz\":[{\"data\":\"!\"}],\"b.tgz\":{\"c\":{\"data\":\"!\"}}}}", NULL, "" },
        { "{\"_attachments\":{\"a.tgz\":{\"data\":\"\"}}}", NULL, "" },
    };

    for (unsigned i = 0; i < sizeof rows / sizeof *rows; i++)
        for (size_t step = 1; step < 300; step += step < 9 ? 1 : 97) {
            struct buf bytes;
            char kept[512];
            buf_init(&bytes, 1024);
            assert_int_equal(scan(rows[i].text, step, 400, &bytes, kept), OK);
            assert_string_equal(kept, rows[i].kept ? rows[i].kept : rows[i].text);
            assert_int_equal(bytes.length, strlen(rows[i].bytes));
            assert_memory_equal(bytes.length ? bytes.data : "", rows[i].bytes, bytes.length);
            buf_free(&bytes);
        }
}

static void bad_bodies_are_refused(void **state)
{
#define DATA(text) "{\"_attachments\":{\"a.tgz\":{\"data\":\"" text "\"}}}"
    static const char *const rows[] = {
        DATA("aGVsb G8="),
        DATA("aGVsbG8=="),
        DATA("aGVsbG8=a"),
        DATA("a"),
        DATA("aG=="
             "aG=="),
        DATA("aGVsbG9"),
        DATA("a\\nGk"),
        DATA("\\u00e4"),
        DATA("===="),
        "{",
        "{\"a\":\"",
        "}",
        "",
        "{\"_attachments\":{\"a.tgz\":{\"data\":\"aGk=\"},\"b.tgz\":{\"data\":\"aGk=\"}}}",
    };

    for (unsigned i = 0; i < sizeof rows / sizeof *rows; i++)
        for (size_t step = 1; step < 100; step += 33) {
            struct buf bytes;
            buf_init(&bytes, 1024);
            if (scan(rows[i], step, 400, &bytes, NULL) != ERR_BAD_REQUEST)
                fail_msg("accepted: %s", rows[i]);
            buf_free(&bytes);
        }
}

static void what_is_kept_is_bounded(void **state)
{
    char text[700] = "{\"readme\":\"";
    struct buf bytes;

    memset(text + 11, 'x', 600);
    memcpy(text + 611, "\"}", 3);
    buf_init(&bytes, 10);
    assert_int_equal(scan(text, 100, 400, &bytes, NULL), ERR_TOO_BIG);
    assert_int_equal(scan(text, 100, 700, &bytes, NULL), OK);
    buf_free(&bytes);
}

/* A megabyte, in pieces of odd sizes. */
static void large_ones_pass(void **state)
{
    enum { SIZE = 1 << 20 };
    unsigned char *bytes = malloc(SIZE);
    struct arena a;
    struct buf got;
    char *text;

    arena_init(&a);
    for (int i = 0; i < SIZE; i++)
        bytes[i] = (unsigned char)(i * 2654435761u >> 13);
    text = arena_printf(&a, DATA("%s"), base64_encode(&a, bytes, SIZE));
    for (size_t step = 4093; step < 200000; step = step * 3 + 1) {
        buf_init(&got, SIZE);
        assert_int_equal(scan(text, step, 400, &got, NULL), OK);
        assert_int_equal(got.length, SIZE);
        assert_memory_equal(got.data, bytes, SIZE);
        buf_free(&got);
    }
    arena_release(&a);
    free(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_are_taken_out),
        cmocka_unit_test(bad_bodies_are_refused),
        cmocka_unit_test(what_is_kept_is_bounded),
        cmocka_unit_test(large_ones_pass),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
