/* SPDX-License-Identifier: Apache-2.0 */
/* Counts durations for the metrics. */
#include "pantera/base/histogram.h"

#include <stdatomic.h>

static const struct {
    uint64_t us;
    const char *seconds;
} bounds[HISTOGRAM_BOUNDS] = {
    { 500, "0.0005" },  { 1000, "0.001" },  { 2500, "0.0025" }, { 5000, "0.005" },
    { 10000, "0.01" },  { 25000, "0.025" }, { 50000, "0.05" },  { 100000, "0.1" },
    { 250000, "0.25" }, { 500000, "0.5" },  { 2500000, "2.5" }, { 10000000, "10" },
};

void histogram_add(struct histogram *h, uint64_t us)
{
    unsigned i = 0;
    while (i < HISTOGRAM_BOUNDS && us > bounds[i].us)
        i++;
    atomic_fetch_add_explicit(&h->took[i], 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&h->took_us, us, memory_order_relaxed);
}

void histogram_put(struct buf *b, const char *name, const char *labels, const struct histogram *h)
{
    const char *comma = *labels ? "," : "", *open = *labels ? "{" : "", *close = *labels ? "}" : "";
    uint64_t below = 0;
    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        below += h->took[i];
        (void)buf_printf(b, "%s_bucket{%s%sle=\"%s\"} %llu\n", name, labels, comma,
                         i < HISTOGRAM_BOUNDS ? bounds[i].seconds : "+Inf", (unsigned long long)below);
    }
    (void)buf_printf(b, "%s_sum%s%s%s %.6f\n%s_count%s%s%s %llu\n", name, open, labels, close,
                     (double)h->took_us / 1e6, name, open, labels, close, (unsigned long long)below);
}
