/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of Nexus Repository. */
#include <stddef.h>

#include "api/dialects/stand_in/stand_in.h"

/* "content/" has the addresses of Nexus 2, which later versions still answer. */
static const char *const roots[] = { "repository/", "content/repositories/", "content/groups/",
                                     "content/sites/", NULL };

static const char *nexus_address(const char *path)
{
    const char *rest = NULL;

    for (const char *const *root = roots; *root && !rest; root++)
        rest = after_start(path, *root);
    return rest;
}

const struct stand_in stand_in_nexus = {
    .name = "nexus",
    .enabled = offsetof(struct config, nexus),
    .roots = roots,
    .address = nexus_address,
    .serve = layout_serve,
};
