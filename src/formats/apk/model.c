/* SPDX-License-Identifier: Apache-2.0 */
/* How apk repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/model.h"

#include "src/formats/apk/apk.h"
#include "src/formats/common/clients.h"

void identify_apk(struct arena *a, const char *path, struct file_identity *ret)
{
    struct apk_path p;

    if (!apk_path_read(a, path, &p))
        return;
    ret->package = p.package;
    ret->version = p.version;
}

const char *variant_apk(struct arena *a, const char *path)
{
    struct apk_path p;

    if (!apk_path_read(a, path, &p) || !p.package)
        return NULL;
    return arena_printf(a, "%s%s", p.folder, p.architecture);
}

const struct package_model apk_model = {
    RELEASE_LIST,
    .place = release_variant,
    .publish = &apk_publish,
    .suite_folders = { ".index" },
};
