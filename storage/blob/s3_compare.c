/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a cached copy with its digest, in steps, so a large file holds no thread of the pool for long.
 * No request owns the comparison: a client that gives up must not make the next one begin again. */
#include <stdlib.h>

#include "s3.h"

struct compare_job {
    struct work work;
    struct s3_store *store;
    struct cache_comparison *comparison;
    bool more;
};

static void compare_run(struct work *work)
{
    struct compare_job *j = container_of(work, struct compare_job, work);

    j->more = cache_comparison_step(j->comparison);
}

static void on_compared(struct work *work)
{
    struct compare_job *j = container_of(work, struct compare_job, work);

    if (j->more && !j->store->closed) {
        work_submit(&j->work, j->store->base.loop, compare_run, on_compared);
        return;
    }
    cache_comparison_free(j->comparison);
    s3_unref(j->store);
    free(j);
}

void s3_compare(struct s3_store *s, struct cache_comparison *comparison)
{
    struct compare_job *j = calloc(1, sizeof *j);

    check(j != NULL);
    j->store = s;
    j->comparison = comparison;
    s3_ref(s);
    work_submit(&j->work, s->base.loop, compare_run, on_compared);
}
