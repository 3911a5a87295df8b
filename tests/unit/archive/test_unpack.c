/* SPDX-License-Identifier: Apache-2.0 */
/* archive_unpack removes exactly one layer of each compression, and refuses everything else. */
#include <archive.h>
#include <archive_entry.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/limits.h"

#include <cmocka.h>

static const char *const filters[] = { "gzip", "bzip2", "xz", "zstd" };
enum { FILTERS = sizeof filters / sizeof *filters };

static la_ssize_t on_write(struct archive *a, void *arg, const void *data, size_t size)
{
    return buf_add(arg, data, size) ? -1 : (la_ssize_t)size;
}

static struct buf packed(const char *filter, const void *data, size_t size)
{
    struct archive *a = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    struct buf b;

    buf_init(&b, MIB(1));
    archive_entry_set_filetype(entry, AE_IFREG);
    assert_int_equal(archive_write_set_format_raw(a), ARCHIVE_OK);
    assert_int_equal(archive_write_add_filter_by_name(a, filter), ARCHIVE_OK);
    archive_write_set_bytes_per_block(a, 0);
    assert_int_equal(archive_write_open(a, &b, NULL, on_write, NULL), ARCHIVE_OK);
    assert_int_equal(archive_write_header(a, entry), ARCHIVE_OK);
    assert_int_equal(archive_write_data(a, data, size), size);
    archive_entry_free(entry);
    archive_write_free(a);
    return b;
}

/* `expected` NULL: the text is not compared. */
static enum err unpack(const void *data, size_t size, size_t limit, const char *expected)
{
    struct why why;
    struct buf text;

    buf_init(&text, limit);
    enum err e = archive_unpack(data, size, &text, &why);
    if (!e && expected)
        assert_string_equal(text.data, expected);
    buf_free(&text);
    return e;
}

static void one_layer_is_removed_up_to_the_limit(void **state)
{
    for (unsigned i = 0; i < FILTERS; i++) {
        struct buf once = packed(filters[i], "a text", 6), empty = packed(filters[i], "", 0);
        assert_int_equal(unpack(once.data, once.length, 6, "a text"), OK);
        assert_int_equal(unpack(once.data, once.length, 5, NULL), ERR_TOO_BIG);
        assert_int_equal(unpack(empty.data, empty.length, 6, ""), OK);
        buf_free(&once);
        buf_free(&empty);
    }
}

static void joined_streams_are_one_layer(void **state)
{
    for (unsigned i = 0; i < FILTERS; i++) {
        struct buf first = packed(filters[i], "one ", 4), second = packed(filters[i], "two", 3);
        assert_int_equal(buf_add(&first, second.data, second.length), OK);
        assert_int_equal(unpack(first.data, first.length, MIB(1), "one two"), OK);
        buf_free(&first);
        buf_free(&second);
    }
}

static void a_second_layer_is_refused(void **state)
{
    for (unsigned i = 0; i < FILTERS * FILTERS; i++) {
        struct buf once = packed(filters[i / FILTERS], "a text", 6);
        struct buf twice = packed(filters[i % FILTERS], once.data, once.length);
        assert_int_equal(unpack(twice.data, twice.length, MIB(1), NULL), ERR_BAD_REQUEST);
        buf_free(&once);
        buf_free(&twice);
    }
}

static void cut_and_plain_input_is_refused(void **state)
{
    assert_int_equal(unpack(NULL, 0, MIB(1), NULL), ERR_BAD_REQUEST);
    assert_int_equal(unpack("a text", 6, MIB(1), NULL), ERR_BAD_REQUEST);
    for (unsigned i = 0; i < FILTERS; i++) {
        struct buf once = packed(filters[i], "a text", 6);
        /* libarchive does not miss the last eight bytes of gzip, which come after the whole text. */
        for (size_t size = 1; size < once.length - 8; size++)
            if (unpack(once.data, size, MIB(1), NULL) != ERR_BAD_REQUEST)
                fail_msg("%s: %zu of %zu bytes were accepted", filters[i], size, once.length);
        buf_free(&once);
    }
}

static void a_bomb_ends_before_the_limit_of_the_buffer(void **state)
{
    char *zeros = calloc(MIB(32), 1);
    struct buf bomb = packed("zstd", zeros, MIB(32));

    assert_int_equal(unpack(bomb.data, bomb.length, MIB(1024), NULL), ERR_TOO_BIG);
    buf_free(&bomb);
    free(zeros);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_layer_is_removed_up_to_the_limit),
        cmocka_unit_test(joined_streams_are_one_layer),
        cmocka_unit_test(a_second_layer_is_refused),
        cmocka_unit_test(cut_and_plain_input_is_refused),
        cmocka_unit_test(a_bomb_ends_before_the_limit_of_the_buffer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
