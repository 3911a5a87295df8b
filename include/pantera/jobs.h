/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/jobs.h: runs long jobs for the whole cluster: backups, restores, checks of the stores.
 * What:    the operation job.start (meta/job.h) creates a job, on any node. The leader runs it on a
 *          thread of its own. If the leader changes, the new one runs it again from its progress.
 * Not:     the endpoints (api/operate/jobs.c).
 * Threads: worker 0 calls jobs_start and jobs_stop. */
#ifndef PANTERA_JOBS_H
#define PANTERA_JOBS_H

#include "pantera/worker.h"

void jobs_start(struct worker *w);
void jobs_stop(void); /* starts no more jobs */
/* True if no job runs in this process. A job ends soon after the node has lost the leadership. Any
 * thread. */
bool jobs_idle(void);
/* The version of the cluster that a kind of jobs needs. 0: there is no such kind. Any thread. */
int job_kind_since(const char *name);

#endif
