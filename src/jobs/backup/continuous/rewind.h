/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and builds the state of the metadata that a restore asks for: a backup as it is, or a base with the
 * shipped log up to a time. */
#ifndef JOBS_BACKUP_REWIND_H
#define JOBS_BACKUP_REWIND_H

#include "src/jobs/backup/continuous/log.h"

struct rewind {
    struct job *job; /* Its arguments `backup`, `time` and `reapply` say what is wanted. */
    struct blob_store *store;
    const struct seal_key *keys; /* Without keys, the log cannot be read. */
    bool of_this_cluster;        /* The log of a cluster that is about to be replaced does not count. */
    /* out */
    struct catalog catalog;
    struct lines lines;
    struct backup_entry *backup;
    const char *key_id; /* This is the newest key that the first cluster is known to have used. */
    /* The restore relies on the log of this cluster being complete up to its end. NULL: it does not. */
    const char *log_cluster;
    int64_t log_end_ms;
    /* private */
    int64_t until_ms;
};
enum err rewind_choose(struct rewind *r, struct why *why);
/* Writes the state into a file, and carries later revocations and blocks into it. Notes in the job's
 * progress: reached, entry, entries, gap_until, undone, undone_count, reapplied. */
enum err rewind_build(struct rewind *r, const char *path, struct why *why);
void rewind_release(struct rewind *r);

#endif
