/* SPDX-License-Identifier: Apache-2.0 */
/* Makes and compares the checksums of blocks (pantera/base/checksums.h). */
#include "pantera/base/checksums.h"

#include <endian.h>
#include <isa-l/crc64.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "pantera/base/err.h"

enum { BLOCK_BYTES_MIN = 256 << 10 };

int64_t checksums_block_bytes(int64_t object_size)
{
    int64_t bytes = BLOCK_BYTES_MIN;

    while (howmany(object_size, bytes) > CHECKSUMS_MAX)
        bytes *= 2;
    return bytes;
}

unsigned checksums_count(int64_t object_size)
{
    return (unsigned)howmany(object_size, checksums_block_bytes(object_size));
}

size_t checksums_bytes(const struct checksums *c)
{
    return checksums_count(c->size) * sizeof *c->values;
}

/* --- making --- */

/* Makes room for the block that the next byte begins. A full list first merges its blocks in pairs. */
static void block_begin(struct checksums *c)
{
    if (checksums_count(c->size) == CHECKSUMS_MAX)
        for (size_t i = 0; i < CHECKSUMS_MAX / 2; i++)
            c->values[i] = c->values[2 * i + 1];
    c->values = reallocarray(c->values, checksums_count(c->size + 1), sizeof *c->values);
    check(c->values != NULL);
}

void checksums_add(struct checksums *c, const void *data, size_t size)
{
    for (const unsigned char *at = data, *end = at + size; at < end;) {
        uint64_t crc = c->size ? le64toh(c->values[checksums_count(c->size) - 1]) : 0;
        int64_t block = checksums_block_bytes(c->size + 1), used = c->size % block;
        int64_t taken = MIN(end - at, block - used);
        if (used == 0)
            block_begin(c);
        c->values[c->size / block] = htole64(crc64_ecma_refl(crc, at, (uint64_t)taken));
        c->size += taken;
        at += taken;
    }
}

bool checksums_load(struct checksums *ret, int64_t object_size, const void *values, size_t bytes)
{
    if (bytes == 0 || bytes != checksums_count(object_size) * sizeof *ret->values)
        return false;
    *ret = (struct checksums){ .size = object_size, .values = malloc(bytes) };
    check(ret->values != NULL);
    memcpy(ret->values, values, bytes);
    return true;
}

void checksums_release(struct checksums *c)
{
    free(c->values);
    *c = (struct checksums){ 0 };
}

/* --- comparing --- */

struct checksums_cursor checksums_seek(const struct checksums *c, int64_t block_start)
{
    int64_t index = block_start / checksums_block_bytes(c->size);

    return (struct checksums_cursor){ block_start, index ? le64toh(c->values[index - 1]) : 0 };
}

bool checksums_match(const struct checksums *c, struct checksums_cursor *at, const void *data, size_t size)
{
    int64_t block = checksums_block_bytes(c->size);

    if ((int64_t)size > c->size - at->position)
        return false;
    for (const unsigned char *next = data, *end = next + size; next < end;) {
        int64_t index = at->position / block, block_end = MIN((index + 1) * block, c->size);
        int64_t taken = MIN(end - next, block_end - at->position);
        at->crc = crc64_ecma_refl(at->crc, next, (uint64_t)taken);
        at->position += taken;
        next += taken;
        if (at->position == block_end && at->crc != le64toh(c->values[index]))
            return false;
    }
    return true;
}
