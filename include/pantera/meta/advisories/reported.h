/* SPDX-License-Identifier: Apache-2.0 */
/* The packages that have an advisory, or a block from a feed or an indicator.
 * Threads: the reader's. */
#ifndef PANTERA_META_REPORTED_H
#define PANTERA_META_REPORTED_H

#include "pantera/meta.h"

/* Their keys, as those of an object that the arena owns. It reads at most `limit` rows; -1: all. */
json_t *reported_keys(struct meta_reader *r, struct arena *a, const char *type, int64_t limit);

#endif
