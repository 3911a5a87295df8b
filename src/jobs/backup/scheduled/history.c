/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the latest backups and rehearsals in the list of jobs (history.h). */
#include "src/jobs/backup/scheduled/history.h"

#include <string.h>
#include <sys/param.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/repositories/alias.h"

int64_t job_age_ms(int64_t wall_ms)
{
    return time_is_ahead(wall_ms) ? INT64_MAX : clock_wall_ms() - wall_ms;
}

/* Returns NULL for a job that says nothing about restoring all files in their newest state. */
static struct attempts *attempts_of(struct backup_history *h, const char *kind, const json_t *args)
{
    if (json_string_at(args, "backup") || json_string_at(args, "time"))
        return NULL;
    if (strcmp(kind, "backup") == 0 && !json_flag_at(args, "metadata_only"))
        return &h->backup;
    if (strcmp(kind, "verify") == 0)
        return &h->verification;
    if (strcmp(kind, "restore") == 0 && json_flag_at(args, "dry_run"))
        return &h->dry_run;
    return NULL;
}

static void attempts_add_older(struct attempts *all, const struct job_row *row)
{
    bool has_passed = strcmp(row->state, "done") == 0;

    if (!all->last.id)
        all->last = *row;
    if (!all->ended.id && (has_passed || strcmp(row->state, "failed") == 0))
        all->ended = *row;
    if (!all->passed.id && has_passed)
        all->passed = *row;
}

/* Jobs that ended before this time prove nothing any more: the location has been saved since, perhaps with
 * another address, or the continuous backup has found that its full backups are gone. */
static int64_t valid_since_ms(struct meta_reader *r, struct arena *a, const char *storage,
                              const struct job_row *rows, unsigned count)
{
    struct alias_row location = { .updated_ms = 0 };

    (void)alias_get(r, a, 0, storage, &location);
    for (const struct job_row *row = rows; row < rows + count; row++) {
        if (strcmp(row->kind, "base") != 0)
            continue;
        const json_t *args = json_in(a, json_loads(row->args, 0, NULL));
        const json_t *progress = json_in(a, json_loads(row->progress, 0, NULL));
        if (strcmp(json_get_text(args, "storage"), storage) == 0 &&
            json_is_false(json_object_get(progress, "sees_full_backup")))
            return MAX(row->created_ms, location.updated_ms);
    }
    return location.updated_ms;
}

/* A user's dry run can fail because of its input, such as a wrong key. */
static bool job_counts(const struct job_row *row, const json_t *args, bool only_scheduled)
{
    if (json_flag_at(args, "scheduled"))
        return true;
    return !only_scheduled && (strcmp(row->kind, "restore") != 0 || strcmp(row->state, "done") == 0);
}

struct backup_history backup_history_get(struct meta_reader *r, struct arena *a, const char *storage,
                                         bool only_scheduled)
{
    struct backup_history h = { 0 };
    struct job_row *rows;
    unsigned count;

    job_list(r, a, &rows, &count);
    int64_t since_ms = valid_since_ms(r, a, storage, rows, count);
    if (time_is_ahead(since_ms))
        since_ms = 0;
    for (const struct job_row *row = rows; row < rows + count; row++) {
        const json_t *args = json_in(a, json_loads(row->args, 0, NULL));
        struct attempts *attempts = attempts_of(&h, row->kind, args);
        if (attempts && strcmp(json_get_text(args, "storage"), storage) == 0 && row->updated_ms >= since_ms &&
            job_counts(row, args, only_scheduled))
            attempts_add_older(attempts, row);
    }
    return h;
}
