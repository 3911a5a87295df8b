/* SPDX-License-Identifier: Apache-2.0 */
/* Queues the jobs that the leader starts by itself. If such a job fails, the list of jobs shows that; it does
 * not count as a failure of this periodic work. */
#include "src/jobs/schedule.h"

#include <sys/param.h>

#include "pantera/base/clock.h"
#include "pantera/jobs.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/upgrade.h"
#include "src/jobs/advisories/advisories.h"

enum {
    REWRITE_PAUSE_MS = 60000,
    SCRUB_DELAY_MS = 10 * 60000, /* A new leader has more urgent work. */
    REPAIR_DELAY_MS = 60000,     /* Damage seldom comes alone, and one job should repair all of it. */
};

static void on_ordered(struct periodic_run *run)
{
    const struct proposal *p = &run->proposal;

    if (p->err == OK || p->err == ERR_CONFLICT) /* CONFLICT: a user was faster */
        periodic_done(run);
    else
        periodic_fail(run, p->err, &p->why);
}

void job_schedule(struct periodic_run *run, const char *kind, const json_t *args)
{
    json_t *marked = json_pack("{s:b}", "scheduled", true);

    json_object_update_new(marked, json_deep_copy(args));
    periodic_try(run, "job.start", json_pack("{s:s, s:o}", "kind", kind, "args", marked), on_ordered);
}

static void job_order(struct periodic_run *run, const char *kind, bool is_due)
{
    struct meta_reader *r = run->worker->reader;
    struct job_row active;

    if (is_due && job_active(r, &run->arena, kind, &active) != OK)
        job_schedule(run, kind, NULL);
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

void scrub_schedule(struct periodic_run *run)
{
    static uint64_t leading_ms;
    struct meta_reader *r = run->worker->reader;
    uint64_t interval_ms = run->worker->config->scrub_interval_ms;

    leading_ms = run->elapsed_ms ? leading_ms + run->elapsed_ms : 0;
    job_order(run, "scrub",
              meta_op_available(r, "scrub.note") && leading_ms >= MIN(interval_ms, SCRUB_DELAY_MS) &&
                  clock_wall_ms() - job_latest(r, "scrub") >= (int64_t)interval_ms);
}

/* What one job could not repair is tried again after the scrub's interval, when a new copy may exist. */
void repair_schedule(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;
    int64_t interval_ms = (int64_t)run->worker->config->scrub_interval_ms, now_ms = clock_wall_ms();
    int64_t tried_ms = job_latest(r, "repair");
    int64_t found_ms = bad_object_found_after(r, now_ms - tried_ms >= interval_ms ? 0 : tried_ms);

    job_order(run, "repair", found_ms && now_ms - found_ms >= MIN(interval_ms, REPAIR_DELAY_MS));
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
