/* SPDX-License-Identifier: Apache-2.0 */
/* Maps schema numbers to releases of Pantera. */
#include "pantera/base/release.h"

#include <stddef.h>

static const struct {
    const char *name;
    int schema;
} releases[] = {
#define RELEASE(name, schema) { name, schema },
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
