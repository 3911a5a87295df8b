/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/retention.c: binary packages count for their recipe revision and go with it. While
 * the revision stays, so does the newest revision of each of its binary packages.
 *
 *     NAME/VERSION/USER/CHANNEL/REVISION/export/FILE
 *     NAME/VERSION/USER/CHANNEL/REVISION/package/ID/REVISION/FILE */
#include <string.h>

#include "src/formats/common/retention.h"

enum { REVISION_SEGMENTS = 5, EXPORT_SEGMENTS = 6, BINARY_SEGMENTS = 8 };

/* The rest of a path after its first `count` folders; NULL: it has fewer. */
static const char *after_folders(const char *path, unsigned count)
{
    for (unsigned i = 0; path && i < count; i++) {
        path = strchr(path, '/');
        path = path ? path + 1 : NULL;
    }
    return path;
}

static void role_of(struct arena *a, const char *path, struct retention_role *ret)
{
    const char *rest = after_folders(path, REVISION_SEGMENTS);

    if (!rest)
        return;
    int length = (int)(rest - path);
    bool binary = strncmp(rest, "package/", strlen("package/")) == 0;
    const char *file = after_folders(path, binary ? BINARY_SEGMENTS : EXPORT_SEGMENTS);
    if (file)
        ret->completed_by = arena_printf(a, "%.*sconanmanifest.txt", (int)(file - path), path);
    if (strcmp(rest, "export/conanmanifest.txt") == 0) {
        ret->derived = arena_printf(a, "%.*spackage", length, path);
    } else if (binary) {
        ret->name = "the newest revision of a binary package goes only with its recipe";
        ret->name_needs = arena_printf(a, "%.*sexport/conanmanifest.txt", length, path);
    }
}

const struct retention_kind conan_retention = { .role = role_of };
