/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the stored, downloaded or contained packages that new advisories and blocks affect. Each periodic run
 * searches one step on the thread pool, and stores its matches (pantera/meta/advisories/match.h). */
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/jobs.h"
#include "pantera/meta/advisories/match.h"

struct matcher {
    struct periodic_run *run;
    struct work work;
    json_t *matches;
    bool has_more;
    enum err err;
    struct why why;
};

static void matcher_search(struct work *work)
{
    struct matcher *m = container_of(work, struct matcher, work);
    struct meta_reader *reader = meta_reader_open(cluster_data_dir(m->run->worker->cluster), &m->why);

    if (reader)
        m->matches = matches_search(reader, &m->has_more);
    else
        m->err = ERR_IO;
    meta_reader_close(reader);
}

/* Blocks that were added during the step wait for the next run. Otherwise a list of blocks would cost a
 * search and a commit for nearly every line. */
static void on_stored(struct periodic_run *run)
{
    const struct matcher *m = run->state;

    if (m->has_more || json_flag_at(run->proposal.result, "more"))
        periodic_again_if_changed(run);
    else
        periodic_done(run);
}

static void matcher_propose(struct work *work)
{
    struct matcher *m = container_of(work, struct matcher, work);

    if (m->err)
        periodic_fail(m->run, m->err, &m->why);
    else if (m->matches)
        periodic_propose(m->run, "advisory.match", m->matches, on_stored);
    else
        periodic_done(m->run);
}

void advisories_match(struct periodic_run *run)
{
    if (!matches_due(run->worker->reader)) {
        periodic_done(run);
        return;
    }
    struct matcher *m = arena_alloc(&run->arena, sizeof *m);
    m->run = run;
    run->state = m;
    work_submit_to(WORK_UPKEEP, &m->work, &run->worker->loop, matcher_search, matcher_propose);
}
