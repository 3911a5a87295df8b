/* SPDX-License-Identifier: Apache-2.0 */
/* How hexpm repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/semver.h"
#include "src/formats/hexpm/hexpm.h"

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    const struct stored_file *file = upload->file;

    if (text_has_suffix(file->path, ".tar.gz")) {
        upload->kind = &hexpm_docs_upload;
        upload->path = arena_printf(&r->arena, "%s/%s", file->name, file->version);
    }
    rebuild_add(r, upload);
}

const struct package_model hexpm_model = {
    RELEASE_LIST,
    .publish = &hexpm_upload,
    .loses = "retirements",
    .uploads = uploads,
};
