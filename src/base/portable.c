/* SPDX-License-Identifier: Apache-2.0 */
/* Finds files of the portable archive. */
#include "pantera/base/portable.h"

#include <stdio.h>
#include <stdlib.h>

bool portable_path(const char *name, char ret[PATH_MAX])
{
    const char *folder = getenv(PORTABLE_VARIABLE);

    return folder && snprintf(ret, PATH_MAX, "%s/%s", folder, name) < PATH_MAX;
}
