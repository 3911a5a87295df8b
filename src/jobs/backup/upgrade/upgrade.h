/* SPDX-License-Identifier: Apache-2.0 */
/* An *upgrade backup* is a plain backup of the metadata, with a schema from before an upgrade. Its manifest
 * has the member "upgrade": "before" if it precedes the migration, or "rollback" if it also has later
 * revocations.
 *
 * The earlier release compares a backup with the end of the log, unless the backup is newer, and fails if it
 * cannot read that log. So "applied" is APPLIED_LAST, and "applied_truly" has the index for this release. */
#ifndef JOBS_BACKUP_UPGRADE_H
#define JOBS_BACKUP_UPGRADE_H

#include "src/jobs/backup/backup.h"

#define UPGRADE_BEFORE "before"
#define UPGRADE_ROLLBACK "rollback"
#define APPLIED_LAST (1LL << 53)

static inline bool is_upgrade_backup(const struct backup_entry *b)
{
    return json_object_get(b->manifest, "upgrade") != NULL;
}

/* --- before.c --- */
/* True if the leader should start job_upgrade_backup, which has a thread like a job, but no row. */
bool upgrade_backup_is_due(struct worker *w);
job_fn job_upgrade_backup;

/* --- expiry.c --- */
/* Deletes the registry's upgrade backups that are older than a week. A failure is only a warning. */
enum err upgrade_backups_expire(struct job *j, struct why *why);

#endif
