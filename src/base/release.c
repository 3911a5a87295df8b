/* SPDX-License-Identifier: Apache-2.0 */
/* Maps schema numbers to releases of Pantera, and tracks the newest feature that a write uses. During a
 * rolling upgrade, the leader can then refuse the write and name the release that it requires. */
#include "pantera/base/release.h"

#include <stdarg.h>
#include <stdio.h>

static const struct {
    const char *name;
    int schema;
} releases[] = {
#define RELEASE(mark, name, schema) { name, schema },
#include "pantera/base/releases.def"
#undef RELEASE
};

const char *release_for_schema(int schema)
{
    for (size_t i = 0; i < sizeof releases / sizeof *releases; i++)
        if (releases[i].schema >= schema)
            return releases[i].name;
    return NULL;
}
