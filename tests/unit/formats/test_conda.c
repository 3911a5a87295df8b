/* SPDX-License-Identifier: Apache-2.0 */
/* File names of conda packages; MessagePack as CEP 16 uses it. */
#include <string.h>

#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

#include "tests/support/fx_arena.h"

static void file_names_are_divided(void **state)
{
    static const char *const bad[] = { "demo.conda",    "demo-1.conda",   "demo-1-0.zip",    "-1-0.conda",
                                       "demo--0.conda", "Demo-1-0.conda", "de mo-1-0.conda", ".conda" };
    struct conda_file f;

    assert_true(conda_file_read(&arena, "ca-certificates-2024.7.4-hbcca054_0.tar.bz2", &f));
    assert_string_equal(f.name, "ca-certificates");
    assert_string_equal(f.version, "2024.7.4");
    assert_string_equal(f.build, "hbcca054_0");
    assert_string_equal(f.suffix, ".tar.bz2");
    assert_true(conda_file_read(&arena, "_libgcc_mutex-1!0.1+x-main.conda", &f));
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(conda_file_read(&arena, bad[i], &f));
}

static void written_values_are_read(void **state)
{
    static const char *const hex[] = { "md5", NULL };
    static const char json[] =
        "{\"m\\u0064\":\"\\n\",\"md5\":\"00ff\",\"list\":[-5,1099511627776,1.5,true,null],"
        "\"a name with more than 31 characters\":{}}";
    struct buf b;

    buf_init(&b, 1000);
    msgpack_json(&b, (struct span){ json, sizeof json - 1 }, hex);
    struct cursor c = cursor_of(b.data, b.length), whole = c;
    msgpack_skip(&whole);
    assert_false(whole.bad);
    assert_int_equal(cursor_left(&whole), 0);
    assert_int_equal(msgpack_next(&c).size, 4);
    struct msgpack_item escaped_key = msgpack_next(&c), escaped_text = msgpack_next(&c);
    assert_true(msgpack_is(&escaped_key, "md") && msgpack_is(&escaped_text, "\n"));
    struct msgpack_item name = msgpack_next(&c), bytes = msgpack_next(&c);
    assert_true(msgpack_is(&name, "md5"));
    assert_int_equal(bytes.type, MSGPACK_BYTES);
    assert_int_equal(bytes.size, 2);
    assert_memory_equal(bytes.data, "\0\xff", 2);
    for (size_t size = 0; size < b.length; size++) { /* every cut is noticed */
        char *exact = arena_memdup(&arena, b.data, size);
        c = cursor_of(exact, size);
        msgpack_skip(&c);
        assert_true(c.bad);
    }
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = { TEST(file_names_are_divided), TEST(written_values_are_read) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
