/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of crates in Nexus and Artifactory (pantera/format/foreign.h). */
#include "src/formats/common/foreign/foreign.h"

#include <string.h>

/* Nexus has the index at the root of the repository: "1/a", "3/a/abc", "se/rd/serde". */
const char *cargo_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *values[FORMAT_PATH_VALUES];
    size_t first = strcspn(path, "/");

    if (format_path_fits(&req->arena, "crates/...", path, values))
        return arena_printf(&req->arena, "api/v1/%s", path);
    if (format_path_fits(&req->arena, "v1/crates/...", path, values))
        return arena_printf(&req->arena, "api/%s", path);
    if (req->method != HTTP_M_DELETE && (strcmp(path, "config.json") == 0 || (path[first] && first <= 2)))
        return arena_printf(&req->arena, "index/%s", path);
    return path;
}
