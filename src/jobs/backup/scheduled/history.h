/* SPDX-License-Identifier: Apache-2.0 */
/* What the list of jobs says about the full backups in one storage location. A *rehearsal* is two jobs: a
 * verification, which reads the newest backup's files, and then a dry run of restoring the newest state. */
#ifndef JOBS_BACKUP_HISTORY_H
#define JOBS_BACKUP_HISTORY_H

#include "pantera/meta/job.h"

/* The newest jobs of one kind. A row's id is 0 if there is no such job. */
struct attempts {
    struct job_row last;   /* in any state */
    struct job_row ended;  /* done or failed */
    struct job_row passed; /* done */
};

struct backup_history {
    struct attempts backup, verification, dry_run;
};

/* With `only_scheduled`, jobs that users have started do not count. The arena owns the rows' texts. */
struct backup_history backup_history_get(struct meta_reader *r, struct arena *a, const char *storage,
                                         bool only_scheduled);
/* A time in the future shows that a clock was wrong, so such a job counts as very old. */
int64_t job_age_ms(int64_t wall_ms);

#endif
