/* SPDX-License-Identifier: Apache-2.0 */
/* How conda repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/conda/conda.h"

/* The variant is "SUBDIR/BUILD.SUFFIX". */
static const char *subdir_of(struct arena *a, const struct release *r)
{
    return r->variant ? arena_strndup(a, r->variant, strcspn(r->variant, "/")) : NULL;
}

void identify_conda(struct arena *a, const char *path, struct file_identity *ret)
{
    const char *file = path_file_name(path), *stem = text_without_suffix(a, file, ".conda");

    /* NAME-VERSION-BUILD */
    identify_stem(a, stem ? stem : text_without_suffix(a, file, ".tar.bz2"), 2, ret);
    if (ret->version)
        ret->version = arena_strndup(a, ret->version, strcspn(ret->version, "-"));
}

const char *variant_conda(struct arena *a, const char *path)
{
    struct file_identity folders = { 0 }; /* NAME/VERSION/SUBDIR/NAME-VERSION-BUILD.conda */
    const char *build = strrchr(path_file_name(path), '-');

    identify_release(a, path, &folders);
    const char *subdir = folders.version;
    return subdir && build ? arena_printf(a, "%s%s", subdir, build) : NULL;
}

const struct package_model conda_model = {
    RELEASE_LIST,
    .place = subdir_of,
    .publish = &conda_publish,
    .suite_folders = { ".index", "shards" },
};
