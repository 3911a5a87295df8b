/* SPDX-License-Identifier: Apache-2.0 */
/* The coordinates of generic files in Nexus (pantera/format/foreign.h). */
#include "src/formats/common/foreign/foreign.h"

/* Each file is a component of its own, without a version. Its group is its folder. */
void file_foreign_names(struct arena *a, const char *path, struct foreign_names *names)
{
    size_t folder_length = (size_t)(path_file_name(path) - path);

    names->name = arena_printf(a, "/%s", path);
    names->group = arena_strndup(a, names->name, folder_length ? folder_length : 1);
    names->version = "";
}
