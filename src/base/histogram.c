/* SPDX-License-Identifier: Apache-2.0 */
/* Counts durations for the metrics. */
#include "pantera/base/histogram.h"

#include <stdatomic.h>

const uint64_t histogram_bounds_us[HISTOGRAM_BOUNDS] = {
    500, 1000, 2500, 5000, 10000, 25000, 50000, 100000, 250000, 500000, 2500000, 10000000,
};

void histogram_add(struct histogram *h, uint64_t us)
{
    unsigned i = 0;
    while (i < HISTOGRAM_BOUNDS && us > histogram_bounds_us[i])
        i++;
    atomic_fetch_add_explicit(&h->took[i], 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&h->took_us, us, memory_order_relaxed);
}
