/* SPDX-License-Identifier: Apache-2.0 */
/* How go repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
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
                                     "the Time and Origin fields of uploaded .info files" };
    return true;
}

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    upload->kind = go_publish(GO_ZIP);
    rebuild_add(r, upload);
}

void identify_go(struct arena *a, const char *path, struct file_identity *ret)
{
    struct go_path p;

    if (go_path_parse(a, path, &p, NULL) != OK)
        return;
    ret->package = p.module;
    ret->version = p.version;
    if (p.kind == GO_MOD || p.kind == GO_INFO) {
        ret->kind = FILE_DESCRIPTOR;
        ret->completed_by = arena_printf(a, "%s.zip", p.stem);
    } else if (p.kind == GO_LIST || p.kind == GO_LATEST) {
        ret->kind = FILE_CHANGING;
    }
}

const char *variant_go(struct arena *a, const char *path)
{
    return text_has_suffix(path, ".info") ? NULL : path; /* .info has the time of the upload */
}

const struct package_model go_model = { .kind = MODEL_FILE_SETS, .plan = plan, .uploads = uploads };
