/* SPDX-License-Identifier: Apache-2.0 */
/* Gzip members (RFC 1952) in memory, with zlib. */
#include "pantera/base/budget.h"
#include "pantera/packages/gzip.h"

#include <string.h>
#include <zlib.h>

enum { WINDOW = 15, GZIP_WINDOW = WINDOW + 16, MEMORY = 8, STEP = 1 << 16 };

static enum err pack(const void *data, size_t size, int window, struct buf *ret)
{
    z_stream z = { .next_in = (Bytef *)(uintptr_t)data, .avail_in = (uInt)size };
    char *at;

    check(size <= UINT32_MAX);
    check(deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, window, MEMORY, Z_DEFAULT_STRATEGY) == Z_OK);
    size_t room = deflateBound(&z, (uLong)size);
    enum err e = buf_reserve(ret, room, &at);
    if (!e) {
        z.next_out = (Bytef *)at;
        z.avail_out = (uInt)room;
        check(deflate(&z, Z_FINISH) == Z_STREAM_END);
        buf_advance(ret, z.total_out);
    }
    deflateEnd(&z);
    return e;
}

enum err gzip_pack(const void *data, size_t size, struct buf *ret)
{
    return pack(data, size, GZIP_WINDOW, ret);
}

enum err zlib_pack(const void *data, size_t size, struct buf *ret)
{
    return pack(data, size, WINDOW, ret);
}

void gzip_store(const char *text, const char *comment, struct buf *ret)
{
    enum { FCOMMENT = 0x10, LAST_STORED_BLOCK = 1 };
    const unsigned char head[] = { 0x1f, 0x8b, 8, *comment ? FCOMMENT : 0, 0, 0, 0, 0, 0, 0xff }; /* §2.3 */
    size_t size = strlen(text);

    check(size <= UINT16_MAX);
    (void)buf_add(ret, head, sizeof head);
    if (*comment)
        (void)buf_add(ret, comment, strlen(comment) + 1);
    buf_u8(ret, LAST_STORED_BLOCK);
    buf_u16(ret, (uint16_t)size);
    buf_u16(ret, (uint16_t)~size);
    (void)buf_add(ret, text, size);
    buf_u32(ret, (uint32_t)crc32(0, (const Bytef *)text, (uInt)size));
    buf_u32(ret, (uint32_t)size);
}

/* Returns the size of the stream at the beginning of `data`, or 0 if it cannot be unpacked. */
static size_t unpack(const void *data, size_t size, int window, struct buf *ret)
{
    z_stream z = { .next_in = (Bytef *)(uintptr_t)data, .avail_in = (uInt)size };
    int status = Z_OK;
    char *at;

    check(inflateInit2(&z, window) == Z_OK);
    while (status == Z_OK && !buf_reserve(ret, STEP, &at)) {
        z.next_out = (Bytef *)at;
        z.avail_out = STEP;
        status = inflate(&z, Z_NO_FLUSH);
        buf_advance(ret, STEP - z.avail_out);
        budget_add_unpacked(STEP - z.avail_out);
    }
    inflateEnd(&z);
    return status == Z_STREAM_END ? size - z.avail_in : 0;
}

size_t gzip_unpack_first(const void *data, size_t size, struct buf *ret)
{
    return unpack(data, size, GZIP_WINDOW, ret);
}

bool gzip_unpack(const void *data, size_t size, struct buf *ret)
{
    return size && unpack(data, size, GZIP_WINDOW, ret) == size;
}

bool zlib_unpack(const void *data, size_t size, struct buf *ret)
{
    return size && unpack(data, size, WINDOW, ret) == size;
}
