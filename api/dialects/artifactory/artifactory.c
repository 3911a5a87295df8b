/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of Artifactory. */
#include <stddef.h>

#include "api/dialects/stand_in/stand_in.h"
#include "pantera/format/foreign.h"

static const char *const roots[] = { "artifactory/", NULL };

/* "artifactory/KEY/..." or "artifactory/api/FORMAT/KEY/...". */
static const char *artifactory_address(const char *path)
{
    const char *own = after_start(path, roots[0]), *api = after_start(own, "api/"), *rest = NULL;

    if (!api)
        return own;
    for (size_t i = 0; format_foreign_at(i); i++)
        for (size_t n = 0; n < 2 && !rest && format_foreign_at(i)->apis[n]; n++)
            rest = after_start(api, format_foreign_at(i)->apis[n]);
    return rest;
}

const struct stand_in stand_in_artifactory = {
    .name = "artifactory",
    .enabled = offsetof(struct config, artifactory),
    .roots = roots,
    .address = artifactory_address,
    .serve = layout_serve,
};
