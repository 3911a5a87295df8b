/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/conda/conda.h"

const struct rebuild_kind conda_rebuild = {
    .publish = &conda_publish,
    .suite_folders = { ".index", "shards" },
};
