/* SPDX-License-Identifier: Apache-2.0 */
/* multipart/form-data (src/packages/publish/multipart.c), however the network cuts it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/packages/multipart.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static struct buf seen;

static enum err on_begin(const struct multipart_part *part, void *arg, struct why *why)
{
    return buf_printf(&seen, "<%s%s%s>", part->name, part->has_file_name ? ":" : "", part->file_name);
}

static enum err on_data(const void *data, size_t size, void *arg, struct why *why)
{
    return buf_add(&seen, data, size);
}

static enum err on_end(void *arg, struct why *why)
{
    return buf_puts(&seen, "|");
}

static const struct multipart_calls calls = { on_begin, on_data, on_end };

static enum err parse(const char *type, const char *body, size_t size, size_t piece)
{
    struct multipart m;
    struct why why = { "" };
    enum err e = multipart_init(&m, type, &calls, NULL, &why);

    buf_init(&seen, 1 << 20);
    for (size_t at = 0; !e && at < size; at += piece) {
        char copy[4096]; /* of the right size, for the sanitizers */
        size_t n = size - at < piece ? size - at : piece;
        memcpy(copy, body + at, n);
        e = multipart_feed(&m, copy, n, &why);
    }
    if (!e)
        e = multipart_finish(&m, &why);
    assert_true(!e || why.text[0]);
    multipart_free(&m);
    return e;
}

static void body_is_read_however_it_is_cut(void **state)
{
    static const char body[] =
        "preamble\r\n--x-y\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\none\r\n"
        "--x-y \r\ncontent-disposition: form-data; filename=\"f \\\"q\\\".txt\"; name=b\r\nX: "
        "y\r\n\r\n"
        "\r\r\n--x-\r\n--x\r\n\r\n--x-y\r\nContent-Disposition: form-data; "
        "name=\"\"\r\n\r\n\r\n--x-y--\r\nmore";

    for (size_t piece = 1; piece < sizeof body; piece++) {
        assert_int_equal(
            parse("multipart/form-data; charset=utf-8; boundary=\"x-y\"", body, sizeof body - 1, piece), OK);
        assert_string_equal(seen.data, "<a>one|<b:f \"q\".txt>\r\r\n--x-\r\n--x\r\n|<>|");
        buf_free(&seen);
    }
}

static void bad_bodies_are_refused(void **state)
{
    static const struct {
        const char *type, *body;
        enum err e;
    } rows[] = {
        { NULL, "", ERR_MEDIA_TYPE },
        { "application/json", "", ERR_MEDIA_TYPE },
        { "multipart/form-data", "", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=", "", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=\"a b\"", "", ERR_BAD_REQUEST },
        { "multipart/form-data; "
          "boundary=aaaaaaaaaabbbbbbbbbbaaaaaaaaaabbbbbbbbbbaaaaaaaaaabbbbbbbbbbaaaaaaaaaab",
          "", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\n", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--xy\r\n", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\n\r\nA\r\n--x--", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\nX: y\r\n\r\nA\r\n--x--", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\nX: y\n\n", ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\nContent-Disposition: form-data\r\n\r\nA\r\n--x--",
          ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\nContent-Disposition: file; name=a\r\n\r\nA\r\n--x--",
          ERR_BAD_REQUEST },
        { "multipart/form-data; boundary=x", "--x\r\nContent-Disposition: form-data; name=a\r\n\r\nA\r\n--x-",
          ERR_BAD_REQUEST },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_int_equal(parse(rows[i].type, rows[i].body, strlen(rows[i].body), 7), rows[i].e);
        buf_free(&seen);
    }
}

static void heads_and_parts_have_limits(void **state)
{
    static char body[1 << 20];
    size_t n = (size_t)sprintf(body, "--x\r\nX: ");

    memset(body + n, 'a', MULTIPART_HEAD);
    assert_int_equal(parse("multipart/form-data; boundary=x", body, n + MULTIPART_HEAD, 4096), ERR_TOO_BIG);
    buf_free(&seen);
    n = 0;
    for (unsigned i = 0; i <= MULTIPART_PARTS; i++)
        n += (size_t)sprintf(body + n, "--x\r\nContent-Disposition: form-data; name=a\r\n\r\nA\r\n");
    assert_int_equal(parse("multipart/form-data; boundary=x", body, n, 4096), ERR_TOO_BIG);
    buf_free(&seen);
}

#define BASE64_HEAD                                                                                          \
    "--x\r\nContent-Disposition: form-data; name=a\r\nContent-Transfer-Encoding: Base64\r\n\r\n"
#define FORM "multipart/form-data; boundary=x"

static void base64_is_decoded_however_it_is_cut(void **state)
{
    static const char body[] =
        BASE64_HEAD "b25lI\r\nHR3bw=\n=\r\n\r\n"
                    "--x\r\nContent-Disposition: form-data; name=b\r\n\r\nb25l\r\n--x--";

    for (size_t piece = 1; piece < sizeof body; piece++) {
        assert_int_equal(parse(FORM, body, sizeof body - 1, piece), OK);
        assert_string_equal(seen.data, "<a>one two|<b>b25l|");
        buf_free(&seen);
    }
}

static void invalid_base64_is_refused(void **state)
{
    static const char *const endings[] = { "b25l*", "b25lI", "bw==b25l" };
    static char body[8192];

    /* The longer text puts the padding at the end of a piece. */
    for (size_t before = 0; before <= 4092; before += 4092)
        for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
            size_t n = (size_t)sprintf(body, BASE64_HEAD);
            memset(body + n, 'A', before);
            n += before;
            n += (size_t)sprintf(body + n, "%s\r\n--x--", endings[i]);
            assert_int_equal(parse(FORM, body, n, 1000), ERR_BAD_REQUEST);
            buf_free(&seen);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(body_is_read_however_it_is_cut),
        cmocka_unit_test(bad_bodies_are_refused),
        cmocka_unit_test(heads_and_parts_have_limits),
        cmocka_unit_test(base64_is_decoded_however_it_is_cut),
        cmocka_unit_test(invalid_base64_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
