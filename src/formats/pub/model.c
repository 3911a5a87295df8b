/* SPDX-License-Identifier: Apache-2.0 */
/* How pub repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/common/clients.h"
#include "src/formats/pub/pub.h"

const struct package_model pub_model = {
    RELEASE_LIST,
    .can_yank = true,
    .publish = &pub_publish,
    .loses = "which versions were retracted",
};
