/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/rpm/rpm.h"

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    upload->kind = rpm_is_metadata(upload->path) ? &rpm_metadata : &rpm_publish;
    rebuild_add(r, upload);
}

const struct rebuild_kind rpm_rebuild = { .uploads = uploads, .suite_folders = { "repodata" } };
