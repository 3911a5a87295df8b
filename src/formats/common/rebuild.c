/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out how a format rebuilds its indexes (pantera/packages/rebuild.h). The program does
 * not link if a format of formats.def does not say it. */
#include "pantera/packages/rebuild.h"

#include <string.h>

#define FORMAT(name) extern const struct rebuild_kind name##_rebuild;
#include "src/formats/formats.def"
#undef FORMAT

static const struct {
    const char *format;
    const struct rebuild_kind *kind;
} kinds[] = {
#define FORMAT(name) { #name, &name##_rebuild },
#include "src/formats/formats.def"
#undef FORMAT
};

void format_rebuild(struct worker *w, const struct repo *repo, const char *path,
                    const unsigned char lost_sha256[32], commit_cb *done, void *arg)
{
    /* A newer node can have made a repository of a format that this one does not know. */
    static const struct rebuild_kind unknown = { .plan = rebuild_plan_nothing };
    struct rebuild_order order = { &unknown, path, lost_sha256, done, arg };

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kinds[i].format, repo->format) == 0)
            order.kind = kinds[i].kind;
    package_rebuild(w, repo, &order);
}
