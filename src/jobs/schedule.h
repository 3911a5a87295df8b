/* SPDX-License-Identifier: Apache-2.0 */
/* Starts a job from periodic work. */
#ifndef JOBS_SCHEDULE_H
#define JOBS_SCHEDULE_H

#include "pantera/worker/periodic.h"

/* Queues the job, marked as "scheduled", and ends the run. Borrows `args`, which may be NULL. */
void job_schedule(struct periodic_run *run, const char *kind, const json_t *args);

#endif
