/* SPDX-License-Identifier: Apache-2.0 */
/* How file repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "src/formats/common/clients.h"

void identify_file(struct arena *a, const char *path, struct file_identity *ret)
{
    static const char *const suffixes[] = { ".asc",      ".sig",           ".minisig",      ".pem",
                                            ".sigstore", ".sigstore.json", ".intoto.jsonl", ".md5",
                                            ".sha1",     ".sha256",        ".sha512" };

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (text_has_suffix(path, suffixes[i]))
            ret->belongs_to = arena_strndup(a, path, strlen(path) - strlen(suffixes[i]));
}

const struct package_model file_model = { .kind = MODEL_PLAIN_FILES, .plan = rebuild_plan_nothing };
