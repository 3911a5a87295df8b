/* SPDX-License-Identifier: Apache-2.0 */
/* How galaxy repositories store their collections, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/common/clients.h"
#include "src/formats/galaxy/galaxy.h"

const struct package_model galaxy_model = {
    RELEASE_LIST,
    .publish = &galaxy_publish,
};
