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
    bool has_last_change; /* The node's Raft log has supplied whatever the backup lacks. */
    /* private */
    struct meta_history reached;
    int64_t until_ms;
    int64_t known_ms; /* the time of the newest state that the storage is known to have */
};
enum err rewind_choose(struct rewind *r, struct why *why);
/* Writes the state into a file, and carries later revocations and blocks into it. Notes in the job's
 * progress: reached, entry, entries, gap_until, and what later_states_compare notes. */
enum err rewind_build(struct rewind *r, const char *path, struct why *why);
void rewind_release(struct rewind *r);

/* --- later.c --- */
/* Notes in the job's progress: known_until, undone, undone_count, reapplied. If there is a later state, also
 * compared_with, and differences as meta_files_compare gives them. */
enum err later_states_compare(struct rewind *r, const char *path, bool has_later_log, struct why *why);

/* --- other_log.c --- */
/* Makes *ret a copy of `r` that has the log in the location `storage`. The file has the backup's metadata. */
enum err other_log_open(const struct rewind *r, const char *storage, const char *path, struct rewind *ret,
                        struct why *why);
void other_log_release(struct rewind *other);

/* --- own_state.c --- */
/* For `panterad --restore`. Brings the file from the end of the backup to the node's last change, or else
 * reports a loss. */
enum err own_state_reach(struct rewind *r, const char *path, struct why *why);

/* --- what rewind.c offers to later.c and own_state.c --- */
#define NEWEST INT64_MAX
/* Returns the newest base that is not later than `until_ms`, or NULL. */
struct backup_entry *base_until(const struct rewind *r, int64_t until_ms);
/* Returns the first line of the cluster that followed that of the chosen backup, or NULL. */
const struct line *successor_line(const struct rewind *r);
int64_t backup_time_ms(const struct backup_entry *b); /* of a plain backup; 0: its manifest is unreadable */
bool backup_is_usable(const struct rewind *r, const struct backup_entry *b);
bool has_later_backup(const struct rewind *r, const struct backup_entry *b); /* of the same cluster */
enum err log_ends_before(const struct rewind *r, const struct backup_entry *base,
                         const struct backup_entry *plain, bool *ret, struct why *why);
/* The file has the base already. */
enum err log_replay(struct rewind *r, const struct backup_entry *base, int64_t until_ms, const char *path,
                    struct walk *ret, struct why *why);
enum err log_end_report(struct rewind *r, const struct walk *w, const char *path, struct why *why);
bool is_fault_of_log(enum err e);
void reached_note(struct rewind *r, int64_t time_ms);
void note_time(struct job *j, const char *name, int64_t ms);

#endif
