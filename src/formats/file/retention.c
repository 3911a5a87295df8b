/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/file/retention.c: a signature or checksum stays as long as the file beside it does. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/retention.h"

static void role_of(struct arena *a, const char *path, struct retention_role *ret)
{
    static const char *const suffixes[] = { ".asc",      ".sig",           ".minisig",      ".pem",
                                            ".sigstore", ".sigstore.json", ".intoto.jsonl", ".md5",
                                            ".sha1",     ".sha256",        ".sha512" };

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (text_has_suffix(path, suffixes[i]))
            ret->belongs_to = arena_strndup(a, path, strlen(path) - strlen(suffixes[i]));
}

const struct retention_kind file_retention = { .role = role_of };
