/* SPDX-License-Identifier: Apache-2.0 */
/* Durations as a histogram of Prometheus. Zeroed memory is an empty histogram.
 * Threads:  any. */
#ifndef PANTERA_HISTOGRAM_H
#define PANTERA_HISTOGRAM_H

#include <stdint.h>

#include "pantera/base/buf.h"

enum { HISTOGRAM_BOUNDS = 12 };
struct histogram {
    _Atomic uint64_t took[HISTOGRAM_BOUNDS + 1], took_us;
};

void histogram_add(struct histogram *h, uint64_t us);
/* Writes one series, without HELP and TYPE. `labels`: `a="b",c="d"` or "". */
void histogram_put(struct buf *b, const char *name, const char *labels, const struct histogram *h);

#endif
