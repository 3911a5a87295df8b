/* SPDX-License-Identifier: Apache-2.0 */
/* Dividing the body of an upload (src/packages/publish/body.c), however the network cuts it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "src/packages/publish/body.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

struct result {
    struct upload upload;
    struct buf file;
};

static enum err on_file(const void *data, size_t size, void *arg, struct why *why)
{
    return buf_add(arg, data, size);
}

static enum err divide_as(struct result *r, const struct publish *kind, const char *type, const char *data,
                          size_t size, size_t piece)
{
    struct body b = { .upload = &r->upload, .kind = kind, .file = on_file, .arg = &r->file };
    struct why why = { "" };

    memset(r, 0, sizeof *r);
    arena_init(&r->upload.arena);
    buf_init(&r->file, 10000);
    enum err e = body_init(&b, type, &why);
    for (size_t at = 0; !e && at < size; at += piece)
        e = body_feed(&b, data + at, size - at < piece ? size - at : piece, &why);
    if (!e)
        e = body_finish(&b, &why);
    assert_true(!e || why.text[0]);
    body_free(&b);
    return e;
}

static enum err divide(struct result *r, enum publish_body body, const char *type, const char *data,
                       size_t size, size_t piece, size_t limit)
{
    return divide_as(r, &(struct publish){ .body = body, .text_limit = limit }, type, data, size, piece);
}

static void result_free(struct result *r)
{
    buf_free(&r->file);
    arena_release(&r->upload.arena);
}

#define FRAMES(text) (text), sizeof(text) - 1

static void frames_are_a_text_and_a_file(void **state)
{
    struct result r;

    for (size_t piece = 1; piece < 20; piece++) {
        assert_int_equal(divide(&r, PUBLISH_FRAMES, NULL, FRAMES("\4\0\0\0text\3\0\0\0\1\0\2"), piece, 4),
                         OK);
        assert_int_equal(r.upload.part_count, 1);
        assert_string_equal(r.upload.parts->data, "text");
        assert_int_equal(r.file.length, 3);
        assert_memory_equal(r.file.data, "\1\0\2", 3);
        result_free(&r);
    }
}

static void bad_frames_are_refused(void **state)
{
    static const struct {
        const char *data;
        size_t size;
        enum err err;
    } cases[] = {
        { FRAMES(""), ERR_BAD_REQUEST },
        { FRAMES("\4\0\0\0text"), ERR_BAD_REQUEST },             /* no file */
        { FRAMES("\4\0\0\0text\3\0\0\0\1\0"), ERR_BAD_REQUEST }, /* a part of the file */
        { FRAMES("\1\0\0\0t\1\0\0\0f\0"), ERR_BAD_REQUEST },     /* bytes after the file */
        { FRAMES("\1\0\0\0t\1\0\0\0f\1\0\0\0x"), ERR_BAD_REQUEST },
        { FRAMES("\5\0\0\0texts\0\0\0\0"), ERR_TOO_BIG },
        { FRAMES("\377\377\377\377texts"), ERR_TOO_BIG },
    };
    struct result r;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(divide(&r, PUBLISH_FRAMES, NULL, cases[i].data, cases[i].size, 3, 4), cases[i].err);
        result_free(&r);
    }
}

#define FIELD(name, value) "--x\r\nContent-Disposition: form-data; name=" name "\r\n\r\n" value "\r\n"

static void a_form_has_fields_and_one_file(void **state)
{
    static const char good[] =
        FIELD("a", "1") FIELD("\"f\"; filename=\"n.bin\"", "bytes") FIELD("b", "") "--x--\r\n";
    static const char two[] = FIELD("f; filename=a", "1") FIELD("g; filename=b", "2") "--x--\r\n";
    const char *type = "multipart/form-data; boundary=x";
    struct result r;

    for (size_t piece = 1; piece < sizeof good; piece += 7) {
        assert_int_equal(divide(&r, PUBLISH_FORM, type, good, sizeof good - 1, piece, 1000), OK);
        assert_string_equal(upload_text(&r.upload, "a"), "1");
        assert_string_equal(upload_text(&r.upload, "b"), "");
        assert_null(upload_text(&r.upload, "c"));
        assert_string_equal(r.upload.file_name, "n.bin");
        assert_int_equal(r.file.length, 5);
        result_free(&r);
    }
    assert_int_equal(divide(&r, PUBLISH_FORM, type, two, sizeof two - 1, 5, 1000), ERR_BAD_REQUEST);
    result_free(&r);
    /* If the format names the field of the file, the others are texts, even with a file name. */
    const struct publish named = { .body = PUBLISH_FORM, .file_field = "g", .text_limit = 1000 };
    assert_int_equal(divide_as(&r, &named, type, two, sizeof two - 1, 5), OK);
    assert_string_equal(upload_text(&r.upload, "f"), "1");
    assert_string_equal(r.upload.file_name, "b");
    assert_memory_equal(r.file.data, "2", r.file.length);
    result_free(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_are_a_text_and_a_file),
        cmocka_unit_test(bad_frames_are_refused),
        cmocka_unit_test(a_form_has_fields_and_one_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
