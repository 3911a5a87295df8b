/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/go/go.h"
#include "src/formats/go/module.h"

/* The lists of versions are computed from the rows. The zip file of a version brings .mod and .info along. */
static bool plan(struct rebuild *r)
{
    struct go_path p;

    if (go_path_parse(&r->arena, r->lost.path, &p, NULL) || (p.kind != GO_MOD && p.kind != GO_INFO))
        return false;
    r->plan = (struct rebuild_plan){ p.module,
                                     { arena_printf(&r->arena, "%s.zip", p.stem) },
                                     "a time and an origin that the publisher uploaded in a .info file" };
    return true;
}

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    upload->kind = go_publish(GO_ZIP);
    rebuild_add(r, upload);
}

const struct rebuild_kind go_rebuild = { .plan = plan, .uploads = uploads };
