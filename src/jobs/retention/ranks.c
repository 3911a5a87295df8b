/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the newer versions of each version, for `keep_versions` (trial.h). */
#include <stdlib.h>
#include <string.h>

#include "src/jobs/retention/trial.h"

static int newest_first(const struct verdict *a, int64_t a_ms, const struct verdict *b, int64_t b_ms)
{
    int order = strcmp(a->files[0]->folder, b->files[0]->folder);

    if (order)
        return order;
    return a_ms == b_ms ? strcmp(b->version, a->version) : (a_ms < b_ms) - (a_ms > b_ms);
}

static int by_change(const void *left, const void *right)
{
    const struct verdict *a = left, *b = right;

    return newest_first(a, a->version_change_ms, b, b->version_change_ms);
}

static int by_publication(const void *left, const void *right)
{
    const struct verdict *a = left, *b = right;

    return newest_first(a, a->created_ms, b, b->created_ms);
}

/* Sorts the versions, and lowers each one's numbers of newer versions to what this order gives. A rule counts
 * only the versions that it matches, so that test builds do not displace releases. */
static void rank_by(const struct retention *rules, struct verdicts *all,
                    int (*order)(const void *, const void *))
{
    int64_t newer[RETENTION_RULES] = { 0 };

    qsort(all->list, all->count, sizeof *all->list, order);
    for (unsigned i = 0; i < all->count; i++) {
        struct verdict *v = &all->list[i];
        if (i && strcmp(v->files[0]->folder, v[-1].files[0]->folder) != 0)
            memset(newer, 0, sizeof newer);
        if (v->belongs_to)
            continue;
        for (unsigned k = 0; k < rules->count; k++) {
            if (newer[k] < v->facts.newer[k])
                v->facts.newer[k] = newer[k];
            if (!v->incomplete && retention_rule_matches(&rules->rules[k], &v->facts))
                newer[k]++;
        }
    }
}

static void ranks_reset(const struct retention *rules, struct verdicts *all)
{
    for (unsigned i = 0; i < all->count; i++)
        for (unsigned k = 0; k < rules->count; k++)
            all->list[i].facts.newer[k] = all->list[i].belongs_to ? 0 : INT64_MAX;
}

/* Counts the newer versions of each version, for `keep_versions`. The order of publication can differ from
 * that of the last change: an import keeps the original date, and a tag can move. The lower of the two
 * counts is used, so a version stays if it is recent in either order. Companions get 0. */
void rank_versions(const struct retention *rules, struct verdicts *all)
{
    ranks_reset(rules, all);
    rank_by(rules, all, by_change);
    rank_by(rules, all, by_publication);
}

static int by_build(const void *left, const void *right)
{
    const struct verdict *a = left, *b = right;

    if (a->built_ms != b->built_ms)
        return a->built_ms < b->built_ms ? 1 : -1;
    return strverscmp(b->build, a->build);
}

void rank_builds(const struct retention *rules, struct verdicts *all)
{
    ranks_reset(rules, all);
    rank_by(rules, all, by_build);
}
