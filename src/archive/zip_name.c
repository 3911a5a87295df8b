/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the name of a zip's member as it is stored. The member's header ends at or just before the offset
 * `end`, so zip_name_read searches backwards for a header whose sizes fit that distance.
 *
 * libarchive converts a name that is marked as UTF-8 to the process's locale, and drops it if that fails. A
 * UTF-8 locale is no remedy: the container image has none, and libarchive would then normalize the name,
 * while clients compute their digests of archives over the stored bytes. */
#include "src/archive/zip_name.h"

#include <stddef.h>
#include <string.h>
#include <unistd.h>

/* PKWARE's APPNOTE 4.3.7: offsets in a local file header, and the size of its fixed part. */
enum { PACKED_SIZE_AT = 18, NAME_SIZE_AT = 26, EXTRA_SIZE_AT = 28, FIXED_SIZE = 30 };

static size_t little_endian(const char *at, unsigned size)
{
    size_t value = 0;

    while (size-- > 0)
        value = value << 8 | (unsigned char)at[size];
    return value;
}

const char *zip_name_read(int fd, int64_t end, char buffer[ZIP_HEADER_MOST])
{
    size_t size = end < ZIP_HEADER_MOST ? (size_t)end : ZIP_HEADER_MOST - 1;

    if (end < FIXED_SIZE || pread(fd, buffer, size, end - (int64_t)size) != (ssize_t)size)
        return NULL;
    for (size_t distance = FIXED_SIZE; distance <= size; distance++) {
        char *header = buffer + size - distance;
        if (memcmp(header, "PK\3\4", 4) != 0)
            continue;
        size_t name_size = little_endian(header + NAME_SIZE_AT, 2);
        size_t header_size = FIXED_SIZE + name_size + little_endian(header + EXTRA_SIZE_AT, 2);
        /* libarchive reads the target of a symbolic link together with its header. */
        if (distance != header_size && distance != header_size + little_endian(header + PACKED_SIZE_AT, 4))
            continue;
        header[FIXED_SIZE + name_size] = 0;
        return strlen(header + FIXED_SIZE) == name_size ? header + FIXED_SIZE : NULL;
    }
    return NULL;
}
