/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the values of the metrics in metrics.def, and writes them in Prometheus' text format 0.0.4.
 * What:      Callers report values in any order. The text has each series once, below the HELP and TYPE
 *            lines of its metric, and its label values are escaped.
 * Not here:  counting. Each part keeps its own counters, and reports them when api/metrics.c calls it.
 * Ownership: a scrape lives in its arena, and copies the label values.
 * Threads:   one thread at a time for each scrape.
 *
 *     struct scrape *s = scrape_new(arena, true);
 *     metric_set(s, METRIC_CORES, 4, NULL);
 *     metric_add(s, METRIC_PROXY_CACHE_TOTAL, hits, LABELS(repo->name, "hit"));
 *     enum err e = scrape_write(s, &text); */
#ifndef PANTERA_BASE_METRICS_H
#define PANTERA_BASE_METRICS_H

#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/histogram.h"

enum metric {
#define METRIC(id, name, type, audience, labels, help) METRIC_##id,
#include "pantera/base/metrics.def"
#undef METRIC
    METRICS
};

/* The values of a series' labels, in the order of the metric's row. A NULL value leaves its label out. For a
 * metric without labels, pass NULL instead of LABELS. */
enum { METRIC_LABELS_MAX = 3 };
struct labels {
    const char *values[METRIC_LABELS_MAX];
};
#define LABELS(...) (&(const struct labels){ { __VA_ARGS__ } })

struct scrape;

/* `shows_names`: the client is allowed to see the names of repositories, remotes and webhooks. Otherwise the
 * scrape ignores the metrics that metrics.def marks as RESTRICTED. */
struct scrape *scrape_new(struct arena *a, bool shows_names);
bool scrape_shows_names(const struct scrape *s);
/* A storage that belongs to a repository has a slash in its name, which is restricted. */
bool scrape_shows_storage(const struct scrape *s, const char *name);
/* Appends the text. TOO_BIG: it exceeds the buffer's limit. */
MUST_USE enum err scrape_write(const struct scrape *s, struct buf *text);

/* For counters and gauges. If the series already has a value, metric_set replaces it, and metric_add adds
 * to it. Values are written with at most six decimals. */
void metric_set(struct scrape *s, enum metric metric, double value, const struct labels *labels);
void metric_add(struct scrape *s, enum metric metric, double value, const struct labels *labels);

/* For histograms and summaries, which are written in seconds. If the series already has durations, these
 * are added, and must have the same bounds. */
void metric_add_histogram(struct scrape *s, enum metric metric, const struct histogram *h,
                          const struct labels *labels);
/* The same, for durations that were counted with other bounds than those of histogram.h. */
struct durations {
    const uint64_t *bounds_us; /* ascending; must outlive the scrape */
    unsigned bound_count;
    const uint64_t *counts; /* one for each bound, and one for longer durations; not cumulative */
    uint64_t sum_us;
};
void metric_add_durations(struct scrape *s, enum metric metric, const struct durations *d,
                          const struct labels *labels);

#endif
