/* SPDX-License-Identifier: Apache-2.0 */
/* The only writer of Prometheus' text format (pantera/base/metrics.h). A scrape keeps a list of series for
 * each metric, and a hash table that finds a series by its metric and its labels. */
#include "pantera/base/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"

enum { SLOTS = 4096 };

enum metric_type { COUNTER, GAUGE, HISTOGRAM, SUMMARY };
enum audience { PUBLIC, RESTRICTED };

static const char *const type_names[] = {
    [COUNTER] = "counter",
    [GAUGE] = "gauge",
    [HISTOGRAM] = "histogram",
    [SUMMARY] = "summary",
};

static const struct metric_row {
    const char *name;
    enum metric_type type;
    enum audience audience;
    const char *label_names; /* separated by spaces */
    const char *help;
} rows[METRICS] = {
#define METRIC(id, name, type, audience, labels, help) { name, type, audience, labels, help },
#include "pantera/base/metrics.def"
#undef METRIC
};

struct series {
    struct series *next, *next_in_slot;
    enum metric metric;
    const char *labels; /* as they are written: a="b",c="d" */
    double value;       /* of a histogram or a summary: the sum, in seconds */
    const uint64_t *bounds_us;
    unsigned bound_count;
    uint64_t *counts;
};

struct scrape {
    struct arena *arena;
    bool shows_names;
    struct series *first[METRICS], *last[METRICS]; /* in the order in which they were reported */
    struct series *slots[SLOTS];
};

struct scrape *scrape_new(struct arena *a, bool shows_names)
{
    struct scrape *s = arena_alloc(a, sizeof *s);

    s->arena = a;
    s->shows_names = shows_names;
    return s;
}

bool scrape_shows_names(const struct scrape *s)
{
    return s->shows_names;
}

bool scrape_shows_storage(const struct scrape *s, const char *name)
{
    return s->shows_names || !strchr(name, '/');
}

static bool is_shown(const struct scrape *s, enum metric metric)
{
    return s->shows_names || rows[metric].audience == PUBLIC;
}

static bool has_durations(enum metric metric)
{
    return rows[metric].type == HISTOGRAM || rows[metric].type == SUMMARY;
}

/* --- collecting --- */

static void label_value_escape(struct strbuf *text, const char *value)
{
    for (const char *c = value; *c; c++) {
        if (*c == '"' || *c == '\\' || *c == '\n')
            strbuf_puts(text, "\\");
        strbuf_add(text, *c == '\n' ? "n" : c, 1);
    }
}

static const char *labels_text(struct arena *a, enum metric metric, const struct labels *labels)
{
    const char *name = rows[metric].label_names;
    struct strbuf text = strbuf_in(a);

    check(labels || !*name);
    for (unsigned i = 0; labels && i < METRIC_LABELS_MAX; i++) {
        size_t length = strcspn(name, " ");
        if (labels->values[i]) {
            check(length > 0); /* The caller has more values than the row has labels. */
            strbuf_printf(&text, "%s%.*s=\"", text.length ? "," : "", (int)length, name);
            label_value_escape(&text, labels->values[i]);
            strbuf_puts(&text, "\"");
        }
        name += length;
        name += strspn(name, " ");
    }
    return text.text;
}

/* Finds the series, or creates it with the value 0. */
static struct series *series_get(struct scrape *s, enum metric metric, const struct labels *labels)
{
    const char *text = labels_text(s->arena, metric, labels);
    struct series **slot = &s->slots[(hash_text(text) + metric) % SLOTS];

    for (struct series *known = *slot; known; known = known->next_in_slot)
        if (known->metric == metric && strcmp(known->labels, text) == 0)
            return known;

    struct series *series = arena_alloc(s->arena, sizeof *series);
    *series = (struct series){ .next_in_slot = *slot, .metric = metric, .labels = text };
    *slot = series;
    if (s->last[metric])
        s->last[metric]->next = series;
    else
        s->first[metric] = series;
    s->last[metric] = series;
    return series;
}

void metric_set(struct scrape *s, enum metric metric, double value, const struct labels *labels)
{
    check(!has_durations(metric));
    series_get(s, metric, labels)->value = value;
}

void metric_add(struct scrape *s, enum metric metric, double value, const struct labels *labels)
{
    check(!has_durations(metric));
    series_get(s, metric, labels)->value += value;
}

void metric_add_durations(struct scrape *s, enum metric metric, const struct durations *d,
                          const struct labels *labels)
{
    struct series *series = series_get(s, metric, labels);

    check(has_durations(metric));
    if (!series->counts) {
        series->bounds_us = d->bounds_us;
        series->bound_count = d->bound_count;
        series->counts = arena_alloc(s->arena, (d->bound_count + 1) * sizeof *series->counts);
    }
    check(series->bounds_us == d->bounds_us && series->bound_count == d->bound_count);
    for (unsigned i = 0; i <= d->bound_count; i++)
        series->counts[i] += d->counts[i];
    series->value += (double)d->sum_us / 1e6;
}

void metric_add_histogram(struct scrape *s, enum metric metric, const struct histogram *h,
                          const struct labels *labels)
{
    uint64_t counts[HISTOGRAM_BOUNDS + 1];
    struct durations d = { histogram_bounds_us, HISTOGRAM_BOUNDS, counts, h->took_us };

    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++)
        counts[i] = h->took[i];
    metric_add_durations(s, metric, &d, labels);
}

/* --- writing --- */

/* Writes a number without an exponent, and without zeros at the end of its fraction. */
static void number_write(struct buf *text, double number)
{
    char digits[64];

    (void)snprintf(digits, sizeof digits, "%.6f", number);
    size_t length = strlen(digits);
    while (digits[length - 1] == '0')
        length--;
    if (digits[length - 1] == '.')
        length--;
    buf_add(text, digits, length);
}

static void sample_write(struct buf *text, const struct series *series, const char *suffix, double value)
{
    const char *name = rows[series->metric].name;

    if (*series->labels)
        buf_printf(text, "%s%s{%s} ", name, suffix, series->labels);
    else
        buf_printf(text, "%s%s ", name, suffix);
    number_write(text, value);
    buf_puts(text, "\n");
}

static void bucket_write(struct buf *text, const struct series *series, unsigned bucket, uint64_t count)
{
    const char *comma = *series->labels ? "," : "";

    buf_printf(text, "%s_bucket{%s%sle=\"", rows[series->metric].name, series->labels, comma);
    if (bucket < series->bound_count)
        number_write(text, (double)series->bounds_us[bucket] / 1e6);
    else
        buf_puts(text, "+Inf");
    buf_printf(text, "\"} %" PRIu64 "\n", count);
}

static void series_write(struct buf *text, const struct series *series)
{
    uint64_t count = 0;

    if (!has_durations(series->metric)) {
        sample_write(text, series, "", series->value);
        return;
    }
    for (unsigned bucket = 0; bucket <= series->bound_count; bucket++) {
        count += series->counts[bucket];
        if (rows[series->metric].type == HISTOGRAM)
            bucket_write(text, series, bucket, count);
    }
    sample_write(text, series, "_sum", series->value);
    sample_write(text, series, "_count", (double)count);
}

enum err scrape_write(const struct scrape *s, struct buf *text)
{
    for (enum metric metric = 0; metric < METRICS; metric++) {
        const struct metric_row *row = &rows[metric];
        if (!is_shown(s, metric))
            continue;
        buf_printf(text, "# HELP %s %s\n", row->name, row->help);
        buf_printf(text, "# TYPE %s %s\n", row->name, type_names[row->type]);
        for (const struct series *series = s->first[metric]; series; series = series->next)
            series_write(text, series);
    }
    return buf_err(text);
}
