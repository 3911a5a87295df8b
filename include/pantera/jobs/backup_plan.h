/* SPDX-License-Identifier: Apache-2.0 */
/* The backups that the leader makes by itself: where they go, and whether they would survive a disaster.
 * Not:     making them (src/jobs/backup).
 * Threads: the worker's. Nothing blocks. */
#ifndef PANTERA_JOBS_BACKUP_PLAN_H
#define PANTERA_JOBS_BACKUP_PLAN_H

#include "pantera/base/arena.h"
#include "pantera/worker.h"

/* --- plan.c --- */

enum { BACKUP_INTERVAL_MS = 24 * 3600 * 1000, BACKUP_KEEP = 14, BACKUPS_PER_REHEARSAL = 7 };

/* The setting "backup". The job `backup_setup` also stores `storage` and the last three members there. */
struct backup_plan {
    const char *storage; /* NULL: there is no schedule */
    int64_t interval_ms, keep;
    int64_t setup_job;         /* Only later backups and rehearsals satisfy the schedule. */
    const char *saved_key;     /* the id of the newest cluster key that the operator has shown, or NULL */
    const char *configured_to; /* the value of meta.backup.to that was last carried out, or NULL */
};
struct backup_plan backup_plan_get(struct meta_reader *r, struct arena *a);
/* True if the cluster's keys are in a place that outlives the nodes, so nobody has to save them. */
bool backup_key_is_kept(const struct worker *w);
/* Says that a Kubernetes secret has this result of cluster_seal_key, or with NULL that it lacks a key. Any
 * thread. */
void backup_key_note_kept(const struct seal_key *keys);

/* --- destination.c --- */

struct backup_destination {
    const char *name; /* of the storage location */
    json_t *config;   /* with clear secrets; NULL: the location exists, and stays as it is */
};
/* `to` is the name of a location, a folder, or a URL such as s3://BUCKET/PREFIX. A bucket gets the endpoint
 * and the credentials of the default location, unless `settings` has others. `settings` may be NULL. The
 * arena owns *ret. */
MUST_USE enum err backup_destination_find(const struct worker *w, struct arena *a, const char *to,
                                          const json_t *settings, struct backup_destination *ret,
                                          struct why *why);

/* --- safety.c --- */

struct backup_safety {
    const char *state;   /* "good", or the first thing that is wrong; api/schemas/jobs.json lists them */
    const char *message; /* for people, with the next step */
    const char *storage; /* of the backup that the state is about, or NULL */
    int64_t backup_ms, rehearsal_ms; /* the last ones there that succeeded; 0: none */
};
struct backup_safety backup_safety_get(const struct worker *w, struct arena *a);

#endif
