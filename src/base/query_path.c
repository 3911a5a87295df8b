/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of cached responses to queries (pantera/base/query_path.h). */
#include "pantera/base/query_path.h"

#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/text.h"

enum { HASH_BYTES = 16, HASH_DIGITS = 2 * HASH_BYTES, FOLDER_LENGTH = 1 + HASH_DIGITS + 1 };

const char *file_path_with_query(struct arena *a, const char *path, const char *query)
{
    const char *name = path_file_name(path);
    unsigned char digest[32];
    char hex[HASH_DIGITS + 1];

    sha256(query, strlen(query), digest);
    hex_encode(digest, HASH_BYTES, hex);
    return arena_printf(a, "%.*s?%s/%s", (int)(name - path), path, hex, name);
}

const char *file_path_without_query(struct arena *a, const char *path)
{
    const char *name = path_file_name(path);

    if (name - path < FOLDER_LENGTH)
        return path;
    const char *folder = name - FOLDER_LENGTH;
    if (*folder != '?' || (folder > path && folder[-1] != '/') ||
        strspn(folder + 1, "0123456789abcdef") != HASH_DIGITS)
        return path;
    return arena_printf(a, "%.*s%s", (int)(folder - path), path, name);
}
