/* SPDX-License-Identifier: Apache-2.0 */
/* Entries of the log outside of raft: the continuous backup keeps them, and a restore applies them to a copy
 * of the replica.
 * Not:     where the entries wait (pantera/cluster/outbox.h), and how they are stored (src/jobs/backup).
 * Threads: any; a replay blocks. */
#ifndef PANTERA_META_REPLAY_H
#define PANTERA_META_REPLAY_H

#include "pantera/meta.h"

/* The id of a batch has the leader's time in its upper 42 bits, and random ones below. So each entry of the
 * log tells when it was made, in a format that all releases read. */
uint64_t batch_id_new(int64_t wall_ms);
int64_t batch_id_time(uint64_t batch_id);

/* An entry that changes the replica. */
struct log_entry {
    uint64_t index, batch_id;
    uint32_t migration; /* The number is 0 if the entry is a changeset. */
    const void *changeset;
    size_t size;
};
/* Changes `h` as applying the entry changes the history of a replica. Only the same entries in the same order
 * lead to the same chain, so a comparison of chains finds every gap. */
void history_advance(struct meta_history *h, const struct log_entry *entry);
/* Returns true if the changeset only counts use or records the server's own upkeep. */
bool changeset_is_bookkeeping(const void *changeset, size_t size);
void meta_reader_history(struct meta_reader *r, struct meta_history *ret);

/* Opens a copy of a replica that nobody else uses. */
struct replay *replay_open(const char *path);
/* Fails with DIGEST_MISMATCH if the rows do not fit, and with NOT_IMPLEMENTED if the migration is unknown.
 * The copy then has the state before this entry. */
enum err replay_entry(struct replay *r, const struct log_entry *entry, struct why *why);
/* Evicts the cached files with that object, if they can be fetched or built again. The copy must be migrated
 * already. */
void replay_evict(struct replay *r, const char *key, int64_t now_ms);
void replay_close(struct replay *r);

/* Migrates a backup's copy of the replica up to `schema`, as a leader would. Call it before anything reads
 * the copy's rows. NOT_IMPLEMENTED: the copy is newer than this program. */
enum err meta_copy_migrate(const char *path, int schema, struct why *why);
/* Adds the counter of jobs to a copy. A restore expects it, but a cluster lacks it until its first job. */
void meta_copy_count_jobs(const char *path);

#endif
