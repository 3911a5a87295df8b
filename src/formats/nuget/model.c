/* SPDX-License-Identifier: Apache-2.0 */
/* How nuget repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/nuget/nuget.h"

void identify_nuget(struct arena *a, const char *path, struct file_identity *ret)
{
    identify_release(a, path, ret);
    if (text_has_suffix(path, ".nuspec"))
        ret->kind = FILE_DESCRIPTOR;
}

const char *variant_nuget(struct arena *a, const char *path)
{
    return text_lower(a, path_file_name(path)); /* it has the normalized version */
}

const struct package_model nuget_model = {
    RELEASE_LIST,         .can_yank = true,          .version_key = nuget_version_key,
    .amend = nuget_amend, .publish = &nupkg_publish, .loses = "marks of unlisted versions",
};
