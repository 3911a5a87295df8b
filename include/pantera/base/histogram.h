/* SPDX-License-Identifier: Apache-2.0 */
/* Durations as a histogram of Prometheus. Zeroed memory is an empty histogram.
 * Threads:  any. */
#ifndef PANTERA_HISTOGRAM_H
#define PANTERA_HISTOGRAM_H

#include <stdint.h>

enum { HISTOGRAM_BOUNDS = 12 };
struct histogram {
    _Atomic uint64_t took[HISTOGRAM_BOUNDS + 1], took_us;
};

extern const uint64_t histogram_bounds_us[HISTOGRAM_BOUNDS];

void histogram_add(struct histogram *h, uint64_t us);

#endif
