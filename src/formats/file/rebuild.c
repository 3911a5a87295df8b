/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/file/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

const struct rebuild_kind file_rebuild = { .plan = rebuild_plan_nothing };
