/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether the backups are good. They are if one with all files is recent, lies on another volume or
 * in another bucket than those files, and has been rehearsed, and if the operator has the key.
 * `pantera status` and the console both show this verdict. */
#include <string.h>
#include <sys/param.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/cluster/outbox.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/secret.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/scheduled/history.h"

#define SETUP "`pantera backup setup URL`"
enum { BACKUP_AGE_DAYS = 2, REHEARSAL_AGE_DAYS = 31 }; /* unless the schedule is slower */

static struct backup_safety verdict(struct backup_safety s, const char *state, const char *message)
{
    s.state = state;
    s.message = message;
    return s;
}

/* Returns NULL if the backup's job has found its location to be apart from the files (distance.c). */
static const char *risk_of(struct arena *a, const struct job_row *backup)
{
    const json_t *location = json_object_get(json_in(a, json_loads(backup->progress, 0, NULL)), "location");

    return location ? json_string_at(location, "risk") : "has not been checked since the upgrade";
}

static const struct job_row *failed_rehearsal(const struct backup_history *h)
{
    if (h->verification.ended.id != h->verification.passed.id)
        return &h->verification.ended;
    return h->dry_run.ended.id != h->dry_run.passed.id ? &h->dry_run.ended : NULL;
}

static bool key_is_saved(const struct worker *w, const struct backup_plan *plan)
{
    return backup_key_is_kept(w) ||
           (plan->saved_key && strcmp(plan->saved_key, cluster_seal_key(w->cluster)->id) == 0);
}

/* The shipper uses its location all the time, so it notices an outage long before the next backup. */
static bool log_fails_in(const struct worker *w, const char *storage)
{
    struct shipping_report now;

    outbox_status(w->cluster, &now);
    return now.state == SHIPPING_FAILING && strcmp(shipping_storage(w), storage) == 0;
}

static struct backup_safety storage_evaluate(const struct worker *w, struct arena *a,
                                             const struct backup_plan *plan, const char *storage)
{
    struct backup_history h = backup_history_get(w->reader, a, storage, false);
    struct backup_safety s = { .storage = storage,
                               .backup_ms = h.backup.passed.updated_ms,
                               .rehearsal_ms =
                                   MIN(h.verification.passed.updated_ms, h.dry_run.passed.updated_ms) };
    const struct job_row *failed =
        h.backup.ended.id != h.backup.passed.id ? &h.backup.ended : failed_rehearsal(&h);
    int64_t slack_ms = 2 * plan->interval_ms;

    if (failed)
        return verdict(s, "failed",
                       arena_printf(a, "The last %s in '%s' failed; see `pantera job show %lld`",
                                    failed == &h.backup.ended ? "backup" : "rehearsal of the backups",
                                    storage, (long long)failed->id));
    if (log_fails_in(w, storage))
        return verdict(s, "failed", arena_printf(a, "Cannot write to the backup location '%s'", storage));
    if (!s.backup_ms && !plan->storage)
        return verdict(s, "none", arena_printf(a, "No backup is known to be in '%s'. Run " SETUP, storage));
    if (!s.backup_ms)
        return verdict(s, "pending",
                       arena_printf(a, "The first backup in '%s' has not finished yet", storage));
    const char *risk = risk_of(a, &h.backup.passed);
    if (risk)
        return verdict(
            s, "exposed",
            arena_printf(a, "The backup location '%s' %s. Choose another one with " SETUP, storage, risk));
    if (job_age_ms(s.backup_ms) > MAX(BACKUP_AGE_DAYS * DAY_MS, slack_ms))
        return verdict(s, "old",
                       arena_printf(a, "The last full backup is %lld days old",
                                    (long long)((clock_wall_ms() - s.backup_ms) / DAY_MS)));
    if (job_age_ms(s.rehearsal_ms) > MAX(REHEARSAL_AGE_DAYS * DAY_MS, BACKUPS_PER_REHEARSAL * slack_ms))
        return verdict(
            s, "unrehearsed",
            plan->storage
                ? "No recent rehearsal of a restore has finished"
                : arena_printf(a, "No restore has been rehearsed recently; run `pantera backup setup %s`",
                               storage));
    if (!key_is_saved(w, plan))
        return verdict(s, "key_not_saved",
                       arena_printf(a,
                                    "A restore needs the current cluster key. Save it, and run `pantera "
                                    "backup setup %s --key-file FILE`",
                                    storage));
    return verdict(
        s, "good",
        arena_printf(a, "There is a recent backup in '%s', and its restore has been rehearsed", storage));
}

/* Without a schedule, the latest backup that someone has started counts. */
static const char *latest_storage(struct meta_reader *r, struct arena *a)
{
    struct job_outcome last;
    struct job_row row;

    job_outcome(r, "backup", &last);
    if (!last.id || job_get(r, a, last.id, &row) != OK)
        return NULL;
    return json_string_at(json_in(a, json_loads(row.args, 0, NULL)), "storage");
}

struct backup_safety backup_safety_get(const struct worker *w, struct arena *a)
{
    struct backup_plan plan = backup_plan_get(w->reader, a);
    const char *storage = plan.storage ? plan.storage : latest_storage(w->reader, a);
    const char *to = w->config->backup_to;
    struct backup_safety none = { .storage = NULL };
    struct job_outcome setup;

    job_outcome(w->reader, "backup_setup", &setup);
    if (to && setup.failed && (!plan.configured_to || strcmp(plan.configured_to, to) != 0))
        return verdict(
            none, "failed",
            arena_printf(a, "Cannot use meta.backup.to; see `pantera job show %lld`", (long long)setup.id));
    if (storage)
        return storage_evaluate(w, a, &plan, storage);
    if (shipping_is_on(w))
        return verdict(
            none, "none",
            "Only the database is backed up, so losing the storage would lose your files. Run " SETUP);
    if (w->config->backup_automatic && !meta_job_available(w->reader, "backup_setup"))
        return verdict(none, "none",
                       "There is no backup of your files, and the continuous backup of the database starts "
                       "only when the upgrade has finished");
    return verdict(none, "none", "There is no backup of your files. Run " SETUP);
}
