/* SPDX-License-Identifier: Apache-2.0 */
/* Queues the jobs that the leader starts by itself. If such a job fails, the list of jobs shows that; it does
 * not count as a failure of this periodic work. */
#include "pantera/base/clock.h"
#include "pantera/jobs.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/upgrade.h"
#include "src/jobs/advisories/advisories.h"

enum { REWRITE_PAUSE_MS = 60000 };

static void on_ordered(struct periodic_run *run)
{
    const struct proposal *p = &run->proposal;

    if (p->err == OK || p->err == ERR_CONFLICT) /* CONFLICT: a user was faster */
        periodic_done(run);
    else
        periodic_fail(run, p->err, &p->why);
}

static void job_order(struct periodic_run *run, const char *kind, bool is_due)
{
    struct meta_reader *r = run->worker->reader;
    struct job_row active;

    if (is_due && job_active(r, &run->arena, kind, &active) != OK)
        periodic_try(run, "job.start", json_pack("{s:s, s:{s:b}}", "kind", kind, "args", "scheduled", true),
                     on_ordered);
    else
        periodic_done(run);
}

void retention_schedule(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;
    bool is_day_over = clock_wall_ms() - job_latest(r, "retention") >= DAY_MS;
    /* Collecting unused layers is not urgent, so it leaves the first minute of a leader to other work. */
    bool has_parts = is_day_over && run->elapsed_ms > 0 && retention_parts_exist(r, clock_wall_ms() - DAY_MS);

    job_order(run, "retention", is_day_over && (has_parts || retention_wanted(r)) && !deletions_held(r));
}

void advisories_schedule(struct periodic_run *run)
{
    job_order(run, "advisories", advisory_sources_due(run->worker->reader, &run->arena));
}

/* An upgrade needs its rewrites, so a job that failed or was canceled starts again after a pause. */
void rewrites_schedule(struct periodic_run *run)
{
    static uint64_t next_ms; /* monotonic */
    struct rewrite rewrite;
    bool is_due = (run->failures || clock_mono_ms() >= next_ms) &&
                  rewrite_oldest(run->worker->reader, &run->arena, &rewrite) == OK;

    if (is_due)
        next_ms = clock_mono_ms() + REWRITE_PAUSE_MS;
    job_order(run, "rewrite", is_due);
}
