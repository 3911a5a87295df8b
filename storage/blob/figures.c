/* SPDX-License-Identifier: Apache-2.0 */
/* Latency and failed attempts of the stores, for the metrics. */
#include "figures.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "cache.h"
#include "pantera/base/arena.h"
#include "pantera/base/histogram.h"
#include "pantera/blob.h"

static const char *const ops[BLOB_OPS] = { "read", "write", "delete" };
/* Values of the label `reason`: each one needs another action of the operator. */
static const struct {
    enum err err;
    const char *name;
} reasons[] = { { ERR_STORE_DOWN, "unavailable" }, { ERR_NO_SPACE, "no_space" }, { ERR_IO, "other" } };
enum { REASONS = sizeof reasons / sizeof *reasons };

struct blob_figures {
    struct blob_figures *next;
    char *name;
    struct histogram took[BLOB_OPS];
    _Atomic uint64_t errors[BLOB_OPS][REASONS];
};

static _Atomic(struct blob_figures *) all;
static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

struct blob_figures *blob_figures_of(const char *name)
{
    struct blob_figures *f;

    uv_once(&once, init);
    uv_mutex_lock(&lock);
    for (f = all; f && strcmp(f->name, name) != 0; f = f->next)
        ;
    if (!f) {
        f = calloc(1, sizeof *f);
        check(f && (f->name = strdup(name)));
        f->next = all;
        all = f;
    }
    uv_mutex_unlock(&lock);
    return f;
}

void blob_took(struct blob_figures *f, enum blob_op op, uint64_t us)
{
    histogram_add(&f->took[op], us);
}

void blob_attempt_failed(struct blob_figures *f, enum blob_op op, enum err e)
{
    unsigned i = 0;

    while (i < REASONS - 1 && reasons[i].err != e)
        i++;
    atomic_fetch_add_explicit(&f->errors[op][i], 1, memory_order_relaxed);
}

/* --- a scrape --- */

/* Names are label values without escaping: they may contain '/', but never quotes. */
static void put_latency(struct buf *b, const struct blob_figures *f, unsigned op)
{
    char labels[600];

    snprintf(labels, sizeof labels, "store=\"%s\",operation=\"%s\"", f->name, ops[op]);
    histogram_put(b, "pantera_store_request_duration_seconds", labels, &f->took[op]);
}

static bool shown(const struct blob_figures *f, bool names)
{
    return *f->name && (names || !strchr(f->name, '/'));
}

void blob_metrics(struct buf *b, bool names)
{
    (void)buf_printf(
        b,
        "# HELP pantera_store_damaged_copies_total Damaged files that this node dropped from its cache.\n"
        "# TYPE pantera_store_damaged_copies_total counter\n"
        "pantera_store_damaged_copies_total %llu\n",
        (unsigned long long)blob_cache_damaged());
    (void)buf_puts(b, "# HELP pantera_store_request_duration_seconds Response time of blob stores.\n"
                      "# TYPE pantera_store_request_duration_seconds histogram\n");
    for (const struct blob_figures *f = all; f; f = f->next)
        for (unsigned op = 0; op < BLOB_OPS && shown(f, names); op++)
            put_latency(b, f, op);
    (void)buf_puts(b, "# HELP pantera_store_errors_total Failed requests to blob stores, before retries.\n"
                      "# TYPE pantera_store_errors_total counter\n");
    for (const struct blob_figures *f = all; f; f = f->next)
        for (unsigned op = 0; op < BLOB_OPS && shown(f, names); op++)
            for (unsigned r = 0; r < REASONS; r++)
                (void)buf_printf(b,
                                 "pantera_store_errors_total{store=\"%s\",operation=\"%s\",reason=\"%s\"} "
                                 "%llu\n",
                                 f->name, ops[op], reasons[r].name, (unsigned long long)f->errors[op][r]);
}
