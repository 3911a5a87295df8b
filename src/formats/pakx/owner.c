/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the commit which package a file belongs to, so that it can check the package's owner
 * (pantera/meta/artifacts/package_owner.h). */
#include <fnmatch.h>
#include <string.h>

#include "src/formats/pakx/pakx.h"

#define REGISTRATIONS ".pakx/"
#define REGISTRATION_END ".json"

static const char *registration_path(struct arena *a, const char *package)
{
    return arena_printf(a, REGISTRATIONS "%s" REGISTRATION_END, package);
}

static const char *package_of(struct arena *a, const char *path)
{
    if (fnmatch(REGISTRATIONS "*" REGISTRATION_END, path, 0) == 0)
        return arena_strndup(a, path + strlen(REGISTRATIONS),
                             strlen(path) - strlen(REGISTRATIONS REGISTRATION_END));
    if (fnmatch("[!.]*/*/*", path, 0) != 0) /* such as an index, which any reader can cause to be rebuilt */
        return NULL;
    const char *name = strchr(path, '/') + 1;
    return arena_strndup(a, path, (size_t)(strchr(name, '/') - path));
}

const struct package_ownership pakx_ownership = { package_of, registration_path };
