/* SPDX-License-Identifier: Apache-2.0 */
/* Plain ranges (meta/repositories/format.h) as intervals.
 * Threads: any. */
#ifndef PANTERA_META_RANGE_H
#define PANTERA_META_RANGE_H

#include "pantera/meta/repositories/format.h"

/* True if a version can be in both ranges. */
bool ranges_overlap(const struct meta_format *rules, const char *a, const char *b);

#endif
