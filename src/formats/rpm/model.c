/* SPDX-License-Identifier: Apache-2.0 */
/* How rpm repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/rpm/rpm.h"

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    upload->kind = rpm_is_metadata(upload->path) ? &rpm_metadata : &rpm_publish;
    rebuild_add(r, upload);
}

static const char *place_of(struct arena *a, const struct release *r)
{
    (void)a;
    return r->variant ? r->variant : "the repository's metadata";
}

void identify_rpm(struct arena *a, const char *path, struct file_identity *ret)
{
    char *stem = text_without_suffix(a, path_file_name(path), ".rpm"); /* NAME-VERSION-RELEASE.ARCHITECTURE */
    char *architecture = stem ? strrchr(stem, '.') : NULL;

    if (!architecture)
        return;
    *architecture = '\0';
    identify_stem(a, stem, 2, ret);
    identify_by_folders(a, path, ret);
}

const char *variant_rpm(struct arena *a, const char *path)
{
    const char *stem = text_without_suffix(a, path_file_name(path), ".rpm");

    return stem ? strrchr(stem, '.') : NULL; /* the architecture */
}

const struct package_model rpm_model = { RELEASE_LIST, .place = place_of, .uploads = uploads,
                                         .suite_folders = { "repodata" } };
