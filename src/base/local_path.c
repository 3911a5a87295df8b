/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves and compares paths of the file system (pantera/base/local_path.h). */
#include "pantera/base/local_path.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

const char *local_path_join(struct arena *a, const char *folder, const char *rest)
{
    size_t length = strlen(folder);
    bool needs_slash = length > 0 && folder[length - 1] != '/' && *rest;

    return arena_printf(a, "%s%s%s", folder, needs_slash ? "/" : "", rest);
}

/* Turns "./a//b/" into "a/b". */
static const char *tidy(struct arena *a, const char *path)
{
    const char *result = *path == '/' ? "/" : "";
    char *rest = arena_strdup(a, path);

    for (const char *name; (name = strsep(&rest, "/"));)
        if (*name && strcmp(name, ".") != 0)
            result = local_path_join(a, result, name);
    return result;
}

const char *local_path_resolve(struct arena *a, const char *path)
{
    char real[PATH_MAX];
    const char *existing = path, *missing = "";

    while (!realpath(existing, real)) {
        const char *parent = dirname(arena_strdup(a, existing));
        if (strcmp(parent, existing) == 0) /* The working directory has been deleted. */
            return tidy(a, path);
        missing = local_path_join(a, basename(arena_strdup(a, existing)), missing);
        existing = parent;
    }
    return tidy(a, local_path_join(a, real, missing));
}

const char *local_path_below(struct arena *a, const char *path, const char *folder)
{
    if ((*path == '/') != (*folder == '/'))
        return NULL;
    /* The final slashes keep /data from matching /database. */
    const char *prefix = local_path_join(a, tidy(a, folder), "."),
               *whole = local_path_join(a, tidy(a, path), ".");
    size_t length = strlen(prefix) - strlen(".");

    if (strncmp(whole, prefix, length) != 0)
        return NULL;
    const char *rest = tidy(a, whole + length);
    bool leaves_folder = strstr(arena_printf(a, "/%s/", rest), "/../") != NULL;
    return leaves_folder ? NULL : rest;
}
