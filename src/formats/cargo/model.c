/* SPDX-License-Identifier: Apache-2.0 */
/* How cargo repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/cargo/cargo.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/semver.h"

void identify_cargo(struct arena *a, const char *path, struct file_identity *ret)
{
    identify_release(a, path, ret);
    if (ret->version) /* the folder has the crate's key, the file its name */
        ret->name = text_without_suffix(a, path_file_name(path), arena_printf(a, "-%s.crate", ret->version));
}

const struct package_model cargo_model = {
    RELEASE_LIST,
    .can_yank = true,
    .amend = crate_amend,
    .publish = &crate_publish,
    .loses = "yanks, and whether a dependency comes from cargo's default registry or from this one",
};
