/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of RPM packages in Nexus and Artifactory (pantera/format/foreign.h). */
#include "src/formats/common/foreign/foreign.h"

#include <string.h>

/* NAME-VERSION-RELEASE.ARCHITECTURE.rpm in any folder. */
const char *rpm_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    char *name = text_without_suffix(&req->arena, path_file_name(path), ".rpm");
    char *architecture = name ? strrchr(name, '.') : NULL;

    if (!architecture)
        return path;
    *architecture = '\0';
    char *release = strrchr(name, '-');
    char *version = release ? memrchr(name, '-', (size_t)(release - name)) : NULL;
    if (!version)
        return path;
    *version++ = '\0';
    return foreign_find(req, repo, path, name, version, path_file_name(path));
}
