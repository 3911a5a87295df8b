/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of NuGet packages in Nexus and Artifactory (pantera/format/foreign.h). */
#include "src/formats/common/foreign/foreign.h"

#include <ctype.h>
#include <string.h>

const char *nuget_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    static const char *const contents[] = { "v3/content/0/...", "v3/content/...", "flatcontainer/..." };
    struct arena *a = &req->arena;
    bool reads = req->method & (HTTP_M_GET | HTTP_M_HEAD);
    const char *values[FORMAT_PATH_VALUES];

    for (size_t i = 0; i < sizeof contents / sizeof *contents; i++)
        if (format_path_fits(a, contents[i], path, values))
            return arena_printf(a, "content/%s", values[0]);
    if (!*path && reads && strstr(req->base, "/api/nuget/v3/"))
        return "index.json";
    bool is_package = format_path_fits(a, "Download/:id/:version", path, values) ||
                      format_path_fits(a, ":id/:version", path, values);
    if (!is_package || !isdigit((unsigned char)*values[1]))
        return path;
    const char *id = values[0], *version = values[1];
    return reads ? arena_printf(a, "content/%s/%s/%s.%s.nupkg", id, version, id, version)
                 : arena_printf(a, "package/%s/%s", id, version);
}
