/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/gem/gem.h"

const struct rebuild_kind gem_rebuild = {
    .publish = &gem_publish,
    .loses = "yanks",
};
