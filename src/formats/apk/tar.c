/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes ustar members (POSIX, pax(1)). apk's files are one tar that is cut into gzip streams, and
 * digests cover single streams. So the parts are no complete archives, which pantera/archive.h expects. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "src/formats/apk/apk.h"

struct tar_header {
    char name[100], mode[8], uid[8], gid[8], size[12], modified[12], checksum[8];
    char type;
    char link[100], magic[8], rest[247];
};
enum { BLOCK = sizeof(struct tar_header), TYPE_FILE = '0', TYPE_LONG_NAME = 'L' };

static size_t padding_of(size_t size)
{
    return (BLOCK - size % BLOCK) % BLOCK;
}

/* --- reading --- */

bool apk_tar_next(struct input *in, struct apk_tar_member *ret)
{
    struct tar_header header;
    char digits[sizeof header.size + 1] = "";

    if (!input_need(in, BLOCK))
        return false;
    memcpy(&header, in->at, BLOCK);
    memcpy(digits, header.size, sizeof header.size);
    long long size = strtoll(digits, NULL, 8);
    if (memcmp(header.magic, "ustar", strlen("ustar")) != 0 || size < 0)
        return false;
    in->at += BLOCK;
    *ret = (struct apk_tar_member){ .size = (size_t)size, .is_file = header.type == TYPE_FILE };
    memcpy(ret->name, header.name, sizeof header.name);
    return true;
}

bool apk_tar_skip(struct input *in, const struct apk_tar_member *member)
{
    size_t left = member->size + padding_of(member->size);

    while (left && input_need(in, 1)) {
        size_t unread = (size_t)(in->end - in->at), step = left < unread ? left : unread;
        in->at += step;
        left -= step;
    }
    return left == 0;
}

bool apk_tar_find(struct input *in, const char *name, size_t *ret_size)
{
    struct apk_tar_member member;

    while (apk_tar_next(in, &member)) {
        if (member.is_file && strcmp(member.name, name) == 0) {
            *ret_size = member.size;
            return true;
        }
        if (!apk_tar_skip(in, &member))
            return false;
    }
    return false;
}

/* --- writing --- */

static void zeros_add(struct buf *b, size_t count)
{
    static const char zeros[BLOCK];

    (void)buf_add(b, zeros, count);
}

/* It has no date, so that all nodes write the same bytes. */
static void header_add(struct buf *b, char type, const char *name, size_t size)
{
    struct tar_header header = { .mode = "0000644",
                                 .uid = "0000000",
                                 .gid = "0000000",
                                 .modified = "00000000000",
                                 .type = type,
                                 .magic = "ustar  " };
    unsigned sum = 0;

    memcpy(header.name, name, strnlen(name, sizeof header.name - 1));
    snprintf(header.size, sizeof header.size, "%011o", (unsigned)size);
    memset(header.checksum, ' ', sizeof header.checksum);
    for (size_t i = 0; i < BLOCK; i++)
        sum += ((const unsigned char *)&header)[i];
    snprintf(header.checksum, sizeof header.checksum, "%06o", sum);
    (void)buf_add(b, &header, BLOCK);
}

static void prepend(struct buf *b, const struct buf *front)
{
    size_t size = b->length;

    if (buf_add(b, front->data, front->length) != OK)
        return;
    memmove(b->data + front->length, b->data, size);
    memcpy(b->data, front->data, front->length);
}

void apk_tar_wrap(struct buf *b, const char *name)
{
    size_t name_size = strlen(name) + 1;
    struct buf headers;

    buf_init(&headers, name_size + KIB(2));
    if (name_size > sizeof((struct tar_header){ 0 }).name) { /* GNU's extension, which apk reads */
        header_add(&headers, TYPE_LONG_NAME, "././@LongLink", name_size);
        (void)buf_add(&headers, name, name_size);
        zeros_add(&headers, padding_of(name_size));
    }
    header_add(&headers, TYPE_FILE, name, b->length);
    zeros_add(b, padding_of(b->length));
    prepend(b, &headers);
    buf_free(&headers);
}

void apk_tar_end(struct buf *b)
{
    zeros_add(b, BLOCK);
    zeros_add(b, BLOCK);
}
