/* SPDX-License-Identifier: Apache-2.0 */
/* Turns an archive of a source tree, as `git archive` and `zip -r` write it, into a module. The go command
 * packs neither folders nor vendored packages, but hashes them in a download. So they leave the central
 * directory (APPNOTE.TXT §4.3.12, §4.3.16). All other bytes stay, so the result depends on no compressor. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/spool.h"
#include "pantera/base/text.h"
#include "src/formats/go/module.h"
#include "src/formats/go/zip.h"

#define REWRITTEN_MAX MIB(128) /* the file is rewritten in memory */
enum { END_BYTES = 22, END_COUNT_HERE = 8, END_COUNT = 10, END_SIZE = 12, END_OFFSET = 16 };
enum { ENTRY_BYTES = 46, ENTRY_NAME_SIZE = 28, ENTRY_EXTRA_SIZE = 30, ENTRY_COMMENT_SIZE = 32 };

static size_t number_read(const char *at, unsigned bytes)
{
    size_t number = 0;

    while (bytes--)
        number = number << 8 | (unsigned char)at[bytes];
    return number;
}

static void number_write(char *at, unsigned bytes, size_t number)
{
    for (unsigned i = 0; i < bytes; i++)
        at[i] = (char)(number >> 8 * i);
}

/* The end record, if the directory lies right before it. That is not so with zip64. */
static char *end_find(char *zip, size_t size)
{
    for (size_t at = size - END_BYTES; size >= END_BYTES && at > 0; at--)
        if (memcmp(zip + at, "PK\5\6", 4) == 0 &&
            number_read(zip + at + END_OFFSET, 4) + number_read(zip + at + END_SIZE, 4) == at)
            return zip + at;
    return NULL;
}

/* The new size. 0: the directory cannot be read. */
static size_t folders_drop(struct arena *a, char *zip, size_t size, long minor)
{
    char *end = end_find(zip, size);
    size_t count = 0, length;

    if (!end)
        return 0;
    char *directory = zip + number_read(end + END_OFFSET, 4), *kept = directory;
    for (const char *entry = directory; entry < end; entry += length) {
        if (end - entry < ENTRY_BYTES)
            return 0;
        size_t name = number_read(entry + ENTRY_NAME_SIZE, 2);
        length = ENTRY_BYTES + name + number_read(entry + ENTRY_EXTRA_SIZE, 2) +
                 number_read(entry + ENTRY_COMMENT_SIZE, 2);
        if (!name || length > (size_t)(end - entry))
            return 0;
        const char *version = strchrnul(arena_strndup(a, entry + ENTRY_BYTES, name), '@');
        const char *path = strchrnul(version, '/');
        if (!*path_file_name(path) || go_is_vendored(path + 1, minor))
            continue;
        memmove(kept, entry, length);
        kept += length;
        count++;
    }
    number_write(end + END_COUNT_HERE, 2, count);
    number_write(end + END_COUNT, 2, count);
    number_write(end + END_SIZE, 4, (size_t)(kept - directory));
    memmove(kept, end, (size_t)(zip + size - end));
    return size - (size_t)(end - kept);
}

enum err go_zip_without_folders(int fd, size_t size, const char *mod, struct arena *a, const char **ret,
                                size_t *ret_size, struct why *why)
{
    char *zip = size <= REWRITTEN_MAX ? arena_alloc(a, size + 1) : NULL;

    if (zip && spool_read(&(struct spool){ .fd = fd, .size = size }, zip) != OK)
        return fail(why, ERR_IO, "cannot read the uploaded zip file");
    *ret = zip;
    *ret_size = zip ? folders_drop(a, zip, size, go_mod_minor_version(mod)) : 0;
    if (!*ret_size)
        return fail(why, ERR_BAD_REQUEST,
                    "the zip file contains directory entries, which would give the module the wrong "
                    "checksum; remove them with zip -d module.zip '*/'");
    return OK;
}
