/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/write_policy.h"
#include "src/formats/helm/helm.h"

static bool plan(struct rebuild *r)
{
    r->plan.folders[0] = "charts";
    return strcmp(r->lost.path, HELM_INDEX) == 0;
}

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    if (write_policy_redeploys(r->config)) /* a replaced chart is as old as its new content */
        upload->released_ms = upload->file->modified_ms;
    if (!text_has_suffix(upload->path, ".prov"))
        rebuild_add(r, upload);
}

const struct rebuild_kind helm_rebuild = {
    .publish = &helm_chart,
    .plan = plan,
    .uploads = uploads,
};
