/* SPDX-License-Identifier: Apache-2.0 */
/* The checksums of an object's blocks, with which a part of it can be verified (docs/adr/0040).
 * What:    a block's checksum is the CRC-64 of the object from its start to the end of that block. So blocks
 *          can be merged while an upload grows, and the list stays short. The size of a block follows from
 *          the size of the object. These rules are a stored format.
 * Threads: a struct belongs to one thread at a time. */
#ifndef PANTERA_CHECKSUMS_H
#define PANTERA_CHECKSUMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    CHECKSUMS_MAX = 2048,
    CHECKSUMS_SMALL_BYTES = 16 << 10, /* Up to this size, comparing the whole SHA-256 is cheap enough. */
    /* An object without checksums can only be verified whole. Up to this size, a range waits for that. */
    CHECKSUMS_NEEDED_BYTES = 32 << 20,
};

/* All zero is the list of an empty object. */
struct checksums {
    int64_t size;     /* of the object, or of as much as was added */
    uint64_t *values; /* little-endian, as they are stored */
};

int64_t checksums_block_bytes(int64_t object_size);
unsigned checksums_count(int64_t object_size);
size_t checksums_bytes(const struct checksums *c); /* of `values` */

void checksums_add(struct checksums *c, const void *data, size_t size);
/* Copies stored values. False: they are not those of an object of this size. */
bool checksums_load(struct checksums *ret, int64_t object_size, const void *values, size_t bytes);
void checksums_release(struct checksums *c);

/* Compares bytes with a list, from the start of any block on. */
struct checksums_cursor {
    int64_t position;
    uint64_t crc;
};
struct checksums_cursor checksums_seek(const struct checksums *c, int64_t block_start);
/* False: a block that ends within these bytes is wrong. */
bool checksums_match(const struct checksums *c, struct checksums_cursor *at, const void *data, size_t size);

#endif
