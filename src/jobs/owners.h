/* SPDX-License-Identifier: Apache-2.0 */
/* Lets jobs check that no other cluster uses a storage (pantera/registry/owner.h). All functions block. */
#ifndef JOBS_OWNERS_H
#define JOBS_OWNERS_H

#include "pantera/registry/owner.h"
#include "src/jobs/job.h"

/* Like owner_check, but waits while the proof is under way. */
enum err owner_await(struct job *j, const char *storage, enum claim_subject subject, struct why *why);
/* Fails with CONFLICT if an unrelated cluster has artifacts in the same place. */
enum err owner_refuse_shared(struct job *j, struct blob_store *s, struct why *why);

/* The ids of all claims about one subject that a cluster with this metadata could make. The array is the
 * job's. */
json_t *claim_ids(struct job *j, struct meta_reader *metadata, const char *cluster,
                  enum claim_subject subject);
/* Finds the newest marker after `after` with one of these ids. Leaves `name` alone if there is none. */
enum err marker_newest(struct job *j, struct blob_store *s, const json_t *ids, const char *after,
                       char name[MARKER_NAME_SIZE], struct why *why);

#endif
