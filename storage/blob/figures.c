/* SPDX-License-Identifier: Apache-2.0 */
/* Latency and failed attempts of the stores, for the metrics. */
#include "figures.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "cache.h"
#include "pantera/base/arena.h"
#include "pantera/base/histogram.h"
#include "pantera/base/metrics.h"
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

static void operation_metrics(struct scrape *s, const struct blob_figures *f, enum blob_op op)
{
    metric_add_histogram(s, METRIC_STORE_REQUEST_DURATION_SECONDS, &f->took[op], LABELS(f->name, ops[op]));
    for (unsigned r = 0; r < REASONS; r++)
        metric_set(s, METRIC_STORE_ERRORS_TOTAL, (double)f->errors[op][r],
                   LABELS(f->name, ops[op], reasons[r].name));
}

void blob_metrics(struct scrape *scrape)
{
    metric_set(scrape, METRIC_STORE_DAMAGED_COPIES_TOTAL, (double)blob_cache_damaged(), NULL);
    for (const struct blob_figures *f = all; f; f = f->next) {
        if (!*f->name || !scrape_shows_storage(scrape, f->name))
            continue;
        for (enum blob_op op = 0; op < BLOB_OPS; op++)
            operation_metrics(scrape, f, op);
    }
}
