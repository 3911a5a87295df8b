/* SPDX-License-Identifier: Apache-2.0 */
/* The one budget of all writes (ADR 0027). A batch takes operations until the budget is spent, and an
 * operation that works in steps takes items until then. Rows and bytes bound the log entry, which every
 * follower applies. Time bounds the work that changes nothing, such as scans and waits for the disk. */
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/meta/batch.h"
#include "storage/meta/internal.h"

enum { ENTRY_HEADER_BYTES = 64 };

const struct write_budget write_budget_default = { .rows = 4000, .bytes = MIB(1), .time_us = 20000 };

bool meta_batch_is_spent(const struct meta *m)
{
    struct recorded recorded = recorder_totals(m->recorder);

    return recorded.rows >= m->budget.rows || recorded.bytes >= m->budget.bytes ||
           clock_mono_us() - m->batch_began_us >= m->budget.time_us;
}

bool txn_spent(const struct txn *t)
{
    return t->meta && meta_batch_is_spent(t->meta); /* a restore runs operations outside of any batch */
}

enum err write_budget_check_entry(struct meta *m, struct why *why)
{
    size_t size_max = LIMIT_ENTRY - ENTRY_HEADER_BYTES;

    /* The total is an upper bound that costs nothing, while the changeset reads every changed row. */
    if (recorder_totals(m->recorder).bytes <= size_max || recorder_changeset(m->recorder)->length <= size_max)
        return OK;
    return fail(why, ERR_TOO_BIG,
                "this change affects more than %zu MiB of metadata; split it into smaller changes",
                LIMIT_ENTRY / MIB(1));
}
