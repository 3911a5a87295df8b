/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/rebuild.c: what a rebuild of lost indexes needs to know
 * (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/terraform/terraform.h"

const struct rebuild_kind terraform_rebuild = {
    .publish = &terraform_publish,
    .loses = "plugin protocols other than 5.0",
};
