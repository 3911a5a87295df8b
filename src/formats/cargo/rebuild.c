/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/cargo/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include "src/formats/cargo/cargo.h"

const struct rebuild_kind cargo_rebuild = {
    .publish = &crate_publish,
    .loses = "yanks, and that a dependency comes from the default registry of cargo and not from this one",
};
