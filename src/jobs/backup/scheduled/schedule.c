/* SPDX-License-Identifier: Apache-2.0 */
/* Queues the jobs of the backup schedule, one at a time:
 *
 *   backup_setup, if meta.backup.to is new → backup, every interval → verify and a dry run of restore,
 *   after the setup and then every seventh interval
 *
 * It keeps no state: the setting and the list of jobs say what is due. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/cluster/outbox.h"
#include "pantera/jobs.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/scheduled/history.h"
#include "src/jobs/schedule.h"

enum { SETUP_RETRY_MS = 10 * 60000, ATTEMPTS_PER_INTERVAL = 4 };

static bool any_job_runs(struct periodic_run *run)
{
    static const char *const kinds[] = { "backup_setup", "backup", "verify", "restore" };
    struct job_row row;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (job_active(run->worker->reader, &run->arena, kinds[i], &row) == OK)
            return true;
    return false;
}

/* A new leader tries at once, because its configuration may have been corrected. */
static bool setup_is_due(const struct periodic_run *run, const struct backup_plan *plan)
{
    static uint64_t tried_term;
    const char *to = run->worker->config->backup_to;

    if (!to || (plan->configured_to && strcmp(plan->configured_to, to) == 0))
        return false;
    if (tried_term == run->term &&
        job_age_ms(job_latest(run->worker->reader, "backup_setup")) < SETUP_RETRY_MS)
        return false;
    tried_term = run->term;
    return true;
}

static bool has_failed(const struct job_row *row)
{
    return row->id && strcmp(row->state, "failed") == 0;
}

static bool backup_is_due(const struct backup_plan *plan, const struct job_row *last)
{
    int64_t pause_ms = has_failed(last) ? plan->interval_ms / ATTEMPTS_PER_INTERVAL : plan->interval_ms;

    return last->id <= plan->setup_job || job_age_ms(last->created_ms) >= pause_ms;
}

/* A step that has not passed is tried again after the next backup. */
static bool is_retried(const struct attempts *step, const struct backup_history *h)
{
    return step->last.id != step->passed.id && step->last.id < h->backup.passed.id;
}

static bool verification_is_due(const struct backup_plan *plan, const struct backup_history *h)
{
    const struct job_row *last = &h->verification.last;

    return last->id <= plan->setup_job || is_retried(&h->verification, h) ||
           job_age_ms(last->created_ms) >= BACKUPS_PER_REHEARSAL * plan->interval_ms;
}

static bool dry_run_is_due(const struct backup_history *h)
{
    return h->verification.last.id == h->verification.passed.id &&
           (h->dry_run.last.id < h->verification.passed.id || is_retried(&h->dry_run, h));
}

/* A log that has no base yet cannot be rehearsed. */
static bool log_is_starting(const struct worker *w)
{
    struct shipping_report now;

    outbox_status(w->cluster, &now);
    return shipping_is_on(w) && !*now.problem.text &&
           (now.state == SHIPPING_OFF || now.state == SHIPPING_STARTING);
}

/* Returns the kind of the job that is due, or NULL, and adds its arguments. */
static const char *next_job(struct periodic_run *run, const struct backup_plan *plan, json_t *args)
{
    struct backup_history h = backup_history_get(run->worker->reader, &run->arena, plan->storage, true);

    json_object_set_new(args, "storage", json_string(plan->storage));
    if (backup_is_due(plan, &h.backup.last)) {
        json_object_update_new(args,
                               json_pack("{s:I, s:b}", "keep", (json_int_t)plan->keep, "caches", false));
        return "backup";
    }
    if (h.backup.passed.id <= plan->setup_job || log_is_starting(run->worker))
        return NULL;
    if (verification_is_due(plan, &h))
        return "verify";
    json_object_set_new(args, "dry_run", json_true());
    return dry_run_is_due(&h) ? "restore" : NULL;
}

/* A node that only has meta.backup.to may be waiting for a restore, with which these jobs would interfere. */
static bool waits_for_use(const struct worker *w, const struct backup_plan *plan)
{
    struct why ignored;

    return plan->configured_to && !plan->saved_key && meta_unused(w->reader, &ignored) == OK;
}

void backups_schedule(struct periodic_run *run)
{
    const struct worker *w = run->worker;
    struct backup_plan plan = backup_plan_get(w->reader, &run->arena);
    json_t *args = json_in(&run->arena, json_object());
    const char *kind = NULL;

    /* A copy has inherited the original's schedule, and must not write there. */
    if (cluster_may_be_copy(w->reader) || !meta_job_available(w->reader, "backup_setup") ||
        any_job_runs(run)) {
        periodic_done(run);
        return;
    }
    if (setup_is_due(run, &plan)) {
        json_object_set_new(args, "to", json_string(w->config->backup_to));
        kind = "backup_setup";
    } else if (plan.storage && !waits_for_use(w, &plan)) {
        kind = next_job(run, &plan, args);
    }
    if (kind)
        job_schedule(run, kind, args);
    else
        periodic_done(run);
}
