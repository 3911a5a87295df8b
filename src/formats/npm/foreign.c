/* SPDX-License-Identifier: Apache-2.0 */
/* The coordinates of npm packages in Nexus (pantera/format/foreign.h). */
#include "src/formats/common/foreign/foreign.h"

#include <string.h>

/* The group is the scope without its '@'. */
void npm_foreign_names(struct arena *a, const char *path, struct foreign_names *names)
{
    const char *slash = strchr(names->name, '/');

    names->is_prerelease = names->version[strcspn(names->version, "-+")] == '-';
    if (*names->name != '@' || !slash)
        return;
    names->group = arena_strndup(a, names->name + 1, (size_t)(slash - names->name - 1));
    names->name = slash + 1;
}
