/* SPDX-License-Identifier: Apache-2.0 */
/* Searches for matches of new records and blocks on the pool, one step at each tick, and proposes them. */
#include <stdatomic.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/meta/advisories/match.h"
#include "src/jobs/advisories/advisories.h"

enum { RETRY_MS = 5000 };

static struct {
    atomic_bool running;
    uint64_t next_ms; /* monotonic */
    struct worker *worker;
    struct work work;
    struct proposal proposal;
} matcher;

static void matcher_end(struct proposal *p)
{
    if (p->err != OK) {
        log_warn("jobs", "the search for matches of advisories will be repeated: %s",
                 why_text(&p->why, p->err));
        matcher.next_ms = clock_mono_ms() + RETRY_MS;
    }
    json_decref(p->result);
    atomic_store(&matcher.running, false);
}

static void matcher_search(struct work *work)
{
    struct meta_reader *reader =
        meta_reader_open(cluster_data_dir(matcher.worker->cluster), &matcher.proposal.why);

    if (reader)
        matcher.proposal.args = matches_search(reader);
    else
        matcher.proposal.err = ERR_IO;
    meta_reader_close(reader);
}

static void matcher_propose(struct work *work)
{
    if (matcher.proposal.args)
        cluster_propose(matcher.worker->cluster, &matcher.proposal);
    else
        matcher_end(&matcher.proposal);
}

void matcher_tick(struct worker *w)
{
    if (!matcher_idle() || clock_mono_ms() < matcher.next_ms || !matches_due(w->reader))
        return;
    atomic_store(&matcher.running, true);
    matcher.worker = w;
    matcher.proposal = (struct proposal){ .op = "advisory.match", .home = &w->loop, .on_done = matcher_end };
    work_submit_to(WORK_UPKEEP, &matcher.work, &w->loop, matcher_search, matcher_propose);
}

bool matcher_idle(void)
{
    return !atomic_load(&matcher.running);
}
