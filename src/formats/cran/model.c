/* SPDX-License-Identifier: Apache-2.0 */
/* How cran repositories store their packages, and rebuild a lost index (pantera/packages/model.h). The
 * variant of a release is its folder, so the source and each binary of a version are separate releases. */
#include "pantera/packages/model.h"

#include "src/formats/common/clients.h"
#include "src/formats/cran/cran.h"

void identify_cran(struct arena *a, const char *path, struct file_identity *ret)
{
    struct cran_path p;

    if (cran_path_read(a, path, &p)) {
        ret->package = p.package;
        ret->version = p.version;
    }
}

const char *variant_cran(struct arena *a, const char *path)
{
    struct cran_path p;

    return cran_path_read(a, path, &p) && p.package ? p.folder : NULL;
}

const struct package_model cran_model = {
    RELEASE_LIST,
    .place = release_variant,
    .publish = &cran_publish,
    .suite_folders = { ".index" },
};
