/* SPDX-License-Identifier: Apache-2.0 */
/* The checksums of blocks are a stored format, and do not depend on how the bytes arrive. */
#include "pantera/base/checksums.h"

#include <endian.h>

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

enum { BLOCK = 256 << 10, PIECE = 3 * BLOCK + 17 };

static unsigned char piece[PIECE];

static int piece_fill(void **state)
{
    for (size_t i = 0; i < PIECE; i++)
        piece[i] = (unsigned char)(i * 2654435761u >> 13);
    return 0;
}

static void checksums_are_crc_64_xz(void **state)
{
    struct checksums c = { 0 };

    checksums_add(&c, "1234", 4);
    checksums_add(&c, "56789", 5);
    assert_int_equal(checksums_bytes(&c), 8);
    assert_true(le64toh(c.values[0]) == 0x995dc9bbdf1939faull);
    checksums_release(&c);
}

static void only_the_wrong_block_fails(void **state)
{
    struct checksums c = { 0 };

    checksums_add(&c, piece, PIECE);
    for (int64_t wrong = 0; wrong < 4; wrong++) {
        piece[wrong * BLOCK + 16] ^= 1;
        for (int64_t block = 0; block < 4; block++) {
            struct checksums_cursor at = checksums_seek(&c, block * BLOCK);
            assert_int_equal(checksums_match(&c, &at, piece + block * BLOCK, block < 3 ? BLOCK : 17),
                             block != wrong);
        }
        piece[wrong * BLOCK + 16] ^= 1;
    }
    checksums_release(&c);
}

static void blocks_merge_while_an_object_grows(void **state)
{
    enum { PIECES = CHECKSUMS_MAX / 3 + 2 };
    struct checksums c = { 0 };

    for (int i = 0; i < PIECES; i++)
        checksums_add(&c, piece, PIECE);
    assert_int_equal(checksums_block_bytes(c.size), 2 * BLOCK);
    struct checksums_cursor at = checksums_seek(&c, 0);
    for (int i = 0; i < PIECES; i++)
        assert_true(checksums_match(&c, &at, piece, PIECE));
    assert_false(checksums_match(&c, &at, piece, 1));
    at = checksums_seek(&c, (int64_t)4 * BLOCK);
    assert_true(checksums_match(&c, &at, piece + BLOCK - 17, (size_t)2 * BLOCK));
    checksums_release(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(checksums_are_crc_64_xz),
        cmocka_unit_test(only_the_wrong_block_fails),
        cmocka_unit_test(blocks_merge_while_an_object_grows),
    };

    return cmocka_run_group_tests(tests, piece_fill, NULL);
}
