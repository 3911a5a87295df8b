/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of Debian packages in Nexus and Artifactory (pantera/format/foreign.h). */
#include "src/formats/common/foreign/foreign.h"

#include <string.h>

/* NAME_VERSION_ARCHITECTURE.deb in any folder. Nexus writes the epoch into the name. */
const char *deb_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    char *rest = arena_strdup(&req->arena, path_file_name(path));
    const char *package = strsep(&rest, "_"), *version = strsep(&rest, "_");

    if (!rest || !text_has_suffix(rest, "deb"))
        return path;
    if (strchr(version, ':'))
        version = strchr(version, ':') + 1;
    return foreign_find(req, repo, path, package, version,
                        arena_printf(&req->arena, "%s_%s_%s", package, version, rest));
}
