/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/nuget/nuget.h"

const struct rebuild_kind nuget_rebuild = {
    .publish = &nupkg_publish,
    .loses = "marks of unlisted versions",
};
