/* SPDX-License-Identifier: Apache-2.0 */
/* Plain ranges (meta/repositories/format.h) as intervals.
 * Threads: any. */
#ifndef PANTERA_META_RANGE_H
#define PANTERA_META_RANGE_H

#include "pantera/meta/repositories/format.h"

/* True if a version can be in both ranges. */
bool ranges_overlap(const struct meta_format *rules, const char *a, const char *b);
/* Like range_contains, but advisories and blogs give upstream's versions, without the epoch that a
 * distribution has put before them. */
bool range_has_component(const struct meta_format *rules, const char *range, const char *version);
/* For searches: true if range_contains or range_has_component is. */
bool range_affects(const struct meta_format *rules, const char *range, const char *version);
/* For blocks: like range_affects, but a range with a revision names the distribution's own versions, and
 * keeps their order. */
bool range_blocks(const struct meta_format *rules, const char *range, const char *version);
/* True if such a range has an upper end and no epoch. A block of "<9.8-1" leaves out 1:9.2-1. */
bool range_omits_epoch(const char *type, const char *range);

#endif
