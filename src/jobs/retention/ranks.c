/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the newer versions of each version, for `keep_versions` (trial.h).
 *
 * A version's date is that of its first publication, and the newest ones by that date always stay. But a tag
 * can move, and a snapshot gets new builds, so the versions that changed last stay too: each order gives a
 * count, and the lowest one is used.
 *
 * A version is not surely newer than another if it has the same date, or was imported without one. */
#include <stdlib.h>
#include <string.h>

#include "src/jobs/retention/trial.h"

static int by_date(const void *left, const void *right, void *which)
{
    const struct verdict *a = left, *b = right;
    enum version_date date = *(enum version_date *)which;
    int order = strcmp(a->series, b->series);

    if (order)
        return order;
    if (a->dates[date] != b->dates[date])
        return a->dates[date] < b->dates[date] ? 1 : -1;
    return strcmp(b->version, a->version);
}

static void lower_to(int64_t *count, int64_t limit)
{
    if (limit < *count)
        *count = limit;
}

/* The list is sorted by `date`. */
static void newer_count(struct verdicts *all, enum version_date date, unsigned rule)
{
    int64_t newer = 0, dated = 0, surely_newer = 0;

    for (struct verdict *v = all->list; v < all->list + all->count; v++) {
        if (v == all->list || strcmp(v->series, v[-1].series) != 0)
            newer = dated = surely_newer = 0;
        else if (v->dates[date] != v[-1].dates[date])
            surely_newer = dated;
        lower_to(&v->facts.newer[rule], newer);
        lower_to(&v->facts.surely_newer[rule], surely_newer);
        newer += v->counts_for[rule];
        dated += v->counts_for[rule] && !v->is_undated;
    }
}

static int64_t *counts_new(struct arena *a, const struct retention *rules, int64_t value)
{
    int64_t *counts = arena_alloc(a, (rules->count + 1) * sizeof *counts);

    for (unsigned k = 0; k < rules->count; k++)
        counts[k] = value;
    return counts;
}

void rank_versions(struct arena *a, const struct retention *rules, struct verdicts *all)
{
    for (struct verdict *v = all->list; v < all->list + all->count; v++) {
        v->facts.newer = counts_new(a, rules, v->belongs_to ? 0 : INT64_MAX);
        v->facts.surely_newer = counts_new(a, rules, INT64_MAX);
    }
    for (enum version_date date = 0; date < VERSION_DATES; date++) {
        qsort_r(all->list, all->count, sizeof *all->list, by_date, &date);
        for (unsigned k = 0; k < rules->count; k++)
            if (date != DATE_ARRIVED || !rules->rules[k].includes_imported)
                newer_count(all, date, k);
    }
}

static int by_build(const void *left, const void *right)
{
    const struct verdict *a = left, *b = right;

    if (a->built_ms != b->built_ms)
        return a->built_ms < b->built_ms ? 1 : -1;
    return strverscmp(b->build, a->build);
}

/* Builds have a timestamp and a number in their names, so their order is always known. */
void rank_builds(const struct retention *rules, struct verdicts *all)
{
    qsort(all->list, all->count, sizeof *all->list, by_build);
    for (struct verdict *v = all->list + 1; v < all->list + all->count; v++)
        for (unsigned k = 0; k < rules->count; k++)
            v->facts.newer[k] = v[-1].facts.newer[k] + v[-1].counts_for[k];
}
