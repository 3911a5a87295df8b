/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/jobs.h: runs long jobs for the whole cluster: backups, restores, checks of the stores.
 * What:    the operation job.start (meta/job.h) creates a job, on any node. The leader runs it on a
 *          thread of its own. If the leader changes, the new one runs it again from its progress.
 * Not:     the endpoints (api/operate/jobs.c).
 * Threads: the periodic work runs on worker 0. */
#ifndef PANTERA_JOBS_H
#define PANTERA_JOBS_H

#include "pantera/worker/periodic.h"

/* Rows of api/operate/periodic.def, which says what each one does. */
periodic_fn jobs_run_waiting, shipping_supervise; /* jobs.c */
/* schedule.c */
periodic_fn retention_schedule, scrub_schedule, repair_schedule, advisories_schedule, rewrites_schedule;
periodic_fn backups_schedule;
periodic_fn contents_read, contents_sweep; /* contents.c */
periodic_fn summaries_read;                /* summaries.c */
periodic_fn parked_objects_move;           /* parked.c */
periodic_fn advisories_match;              /* advisories/matcher.c */

/* True if no job runs in this process. A job ends soon after the node has lost the leadership. Any
 * thread. */
bool jobs_idle(void);

/* The collector of pantera/registry/parts.h. jobs_stop_collecting ends its work at the next step. */
struct parts_order;
void jobs_collect_parts(struct worker *w, const struct parts_order *order);
void jobs_stop_collecting(void); /* any thread */

#endif
