/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/npm/npm.h"

static bool plan(struct rebuild *r)
{
    const char *package = rebuild_between(r, ".npm/", "/packument.json");

    if (package)
        r->plan = (struct rebuild_plan){
            package,
            { arena_printf(&r->arena, "%s/-", package) },
            "deprecations, dist-tags ('latest' is now the highest stable version), added maintainers, the "
            "readme, links to attestations, and dates that were imported with a package's document",
        };
    return package != NULL;
}

const struct rebuild_kind npm_rebuild = {
    .publish = &npm_tarball,
    .plan = plan,
};
