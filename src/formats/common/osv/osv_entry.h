/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes one entry of an OSV record's `affected` list, before its ranges are translated. */
#ifndef FORMATS_COMMON_OSV_ENTRY_H
#define FORMATS_COMMON_OSV_ENTRY_H

#include <jansson.h>

#include "pantera/base/arena.h"

#define OSV_LAST_KNOWN "last_known_affected_version_range"

/* Changes `entry`, which is one of `entries`. Returns a version that stays unreadable, or NULL. */
const char *osv_entry_repair(struct arena *a, json_t *entry, const json_t *entries);

#endif
