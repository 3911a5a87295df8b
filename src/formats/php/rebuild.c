/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "pantera/base/text.h"
#include "src/formats/php/php.h"

/* Most archives do not contain their version, but the row has it. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    upload->query =
        arena_printf(&r->arena, "version=%s", percent_encode(&r->arena, upload->file->version, false));
    if (!php_archive_type(upload->path))
        upload->kind = &php_text_publish;
    rebuild_add(r, upload);
}

const struct rebuild_kind php_rebuild = {
    .publish = &php_publish,
    .loses = "versions without an archive that were published before 0.3.0",
    .uploads = uploads,
};
