/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/docker/docker.h"

/* The list of tags is computed from the rows, so only lists of referrers are stored. */
static bool plan(struct rebuild *r)
{
    const char *rest = rebuild_between(r, ".docker/", ""), *end = rest ? strstr(rest, "/_referrers/") : NULL;

    if (!end)
        return false;
    r->plan.package = arena_strndup(&r->arena, rest, (size_t)(end - rest));
    r->plan.folders[0] = arena_printf(&r->arena, "%s/_manifests", r->plan.package);
    return true;
}

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    const char *digest = upload->path + strlen(r->plan.folders[0]) + 1; /* ALGORITHM/HEX */

    upload->path =
        arena_printf(&r->arena, "%s@%s", r->plan.package, text_replace(&r->arena, digest, "/", ":"));
    rebuild_add(r, upload);
}

const struct rebuild_kind docker_rebuild = {
    .publish = &oci_manifest_publish,
    .plan = plan,
    .uploads = uploads,
};
