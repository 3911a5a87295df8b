/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/retention.c: binary packages count for their recipe revision and go with it. While
 * the revision stays, so does the newest revision of each of its binary packages.
 *
 *     NAME/VERSION/USER/CHANNEL/REVISION/export/FILE
 *     NAME/VERSION/USER/CHANNEL/REVISION/package/ID/REVISION/FILE */
#include <string.h>

#include "src/formats/retention.h"

enum { REVISION_SEGMENTS = 5 };

static void role_of(struct arena *a, const char *path, struct retention_role *ret)
{
    const char *rest = path;

    for (unsigned i = 0; i < REVISION_SEGMENTS; i++) {
        if (!(rest = strchr(rest, '/')))
            return;
        rest++;
    }
    int length = (int)(rest - path);
    if (strcmp(rest, "export/conanmanifest.txt") == 0) {
        ret->derived = arena_printf(a, "%.*spackage", length, path);
    } else if (strncmp(rest, "package/", strlen("package/")) == 0) {
        ret->name = "the newest revision of a binary package goes only with its recipe";
        ret->name_needs = arena_printf(a, "%.*sexport/conanmanifest.txt", length, path);
    }
}

const struct retention_kind conan_retention = { .role = role_of };
