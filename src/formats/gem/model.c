/* SPDX-License-Identifier: Apache-2.0 */
/* How gem repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/gem/gem.h"

void identify_gem(struct arena *a, const char *path, struct file_identity *ret)
{
    identify_release(a, path, ret);
    if (!ret->package) /* gems/NAME-VERSION.gem, as clients ask for it */
        identify_stem(a, text_without_suffix(a, path_file_name(path), ".gem"), 1, ret);
    if (text_has_suffix(path, ".gemspec.rz"))
        ret->kind = FILE_DESCRIPTOR;
}

const char *variant_gem(struct arena *a, const char *path)
{
    struct file_identity gem = { 0 };

    identify_release(a, path, &gem);
    if (!gem.package)
        return NULL;
    const char *stem = arena_printf(a, "%s-%s", gem.package, gem.version), *file = path_file_name(path);
    return strncmp(file, stem, strlen(stem)) == 0 ? file + strlen(stem) : path; /* "-java.gem" */
}

const struct package_model gem_model = {
    RELEASE_LIST, .can_yank = true, .place = release_variant, .publish = &gem_publish, .loses = "yanks",
};
