/* SPDX-License-Identifier: Apache-2.0 */
/* How terraform repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/common/clients.h"
#include "src/formats/terraform/terraform.h"

const struct package_model terraform_model = {
    RELEASE_LIST,
    .place = release_variant,
    .publish = &terraform_publish,
    .loses = "plugin protocols other than 5.0",
};
