/* SPDX-License-Identifier: Apache-2.0 */
/* src/archive/stream.c: packs a text with zstd. */
#include "pantera/archive/stream.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdlib.h>

#include "pantera/archive.h"

struct archive_packer {
    struct archive *packed;
    bool good;
};

static la_ssize_t on_write(struct archive *packed, void *arg, const void *data, size_t size)
{
    (void)packed;
    return buf_add(arg, data, size) ? -1 : (la_ssize_t)size;
}

struct archive_packer *archive_packer_new(struct buf *ret)
{
    struct archive_packer *p = calloc(1, sizeof *p);
    struct archive_entry *entry = archive_entry_new();

    check(p != NULL && entry != NULL);
    p->packed = archive_write_new();
    check(p->packed != NULL);
    archive_entry_set_pathname(entry, "data");
    archive_entry_set_filetype(entry, AE_IFREG);
    check(archive_write_set_format_raw(p->packed) == ARCHIVE_OK);
    check(archive_write_add_filter_zstd(p->packed) == ARCHIVE_OK);
    archive_write_set_bytes_per_block(p->packed, 0);
    p->good = archive_write_open(p->packed, ret, NULL, on_write, NULL) == ARCHIVE_OK &&
              archive_write_header(p->packed, entry) == ARCHIVE_OK;
    archive_entry_free(entry);
    return p;
}

void archive_packer_add(struct archive_packer *p, const void *data, size_t size)
{
    p->good = p->good && archive_write_data(p->packed, data, size) == (la_ssize_t)size;
}

enum err archive_packer_end(struct archive_packer *p)
{
    bool good = p->good && archive_write_close(p->packed) == ARCHIVE_OK;

    archive_write_free(p->packed);
    free(p);
    return good ? OK : ERR_TOO_BIG;
}

enum err archive_zstd(const void *data, size_t size, struct buf *ret)
{
    struct archive_packer *p = archive_packer_new(ret);

    archive_packer_add(p, data, size);
    return archive_packer_end(p);
}

/* RFC 8878, section 3.1.1: a frame with the size of its content, and one raw block. */
enum err archive_zstd_quickly(const void *data, size_t size, struct buf *ret)
{
    enum { SINGLE_SEGMENT = 0x20, SIZE_IN_FOUR_BYTES = 0x80, LAST_BLOCK = 1 };

    if (size > KIB(32))
        return archive_zstd(data, size, ret);
    uint32_t block_header = (uint32_t)size << 3 | LAST_BLOCK;
    buf_u32(ret, 0xfd2fb528);
    buf_u8(ret, SINGLE_SEGMENT | SIZE_IN_FOUR_BYTES);
    buf_u32(ret, (uint32_t)size);
    buf_u16(ret, (uint16_t)block_header);
    buf_u8(ret, (uint8_t)(block_header >> 16));
    return buf_add(ret, data, size);
}
