/* SPDX-License-Identifier: Apache-2.0 */
/* How the shipped log lies in a storage, beside the backups (../backup.h):
 *
 *     backups/log/NUMBER-CLUSTER-RECOVERIES-AFTER-TIME.line    an empty object that announces a line
 *     backups/log/NUMBER-CLUSTER/LAST-AFTER-TIME-RANDOM        a piece of that line
 *     backups/log/CLUSTER.synced                               an empty object: the sync flag
 *
 * A line is a run of entries without a gap; the next line has the next number. A piece has the entries after
 * the index AFTER up to LAST, and TIME is that of the first one. Pieces may overlap, and none is ever
 * replaced, so two leaders can write at once. A base is a backup without objects, whose manifest names its
 * place in a line.
 *
 * The shipper deletes the sync flag while it cannot store changes, because a full storage accepts nothing
 * but deletions. A base's manifest says whether its cluster keeps the flag; releases up to 0.5.0 do not.
 *
 * A piece is "PNL1", the id of a cluster key, and sealed bytes (seal_in_place, with the object's key as
 * `aad`): the chain at AFTER as u64, then for each entry u64 index, u64 batch id, u32 migration, u32 size and
 * the changeset. Numbers are little-endian. */
#ifndef JOBS_BACKUP_LOG_H
#define JOBS_BACKUP_LOG_H

#include "pantera/base/limits.h"
#include "pantera/cluster/outbox.h"
#include "src/jobs/backup/backup.h"

#define LOG_FOLDER BACKUPS "/log"

/* A piece ends with the entry that exceeds PIECE_BYTES. */
enum { PIECE_BYTES = MIB(16), PIECE_BYTES_MAX = PIECE_BYTES + LIMIT_ENTRY + KIB(1) };
enum { BASE_EVERY_MS_MAX = 24 * 3600 * 1000 };

/* --- line.c --- */
/* Reads a field of a name, counted from 0 between its dashes. Returns 0 if that is no number. */
uint64_t name_number(const char *name, unsigned field);
struct line {
    unsigned number, recoveries;
    char cluster[BACKUP_CLUSTER + 1];
    uint64_t after;
    int64_t begun_ms;
};
struct lines {
    struct line *all; /* The oldest line comes first. The caller frees the array, also after an error. */
    size_t count;
};
enum err lines_load(struct job *j, struct blob_store *s, struct lines *ret, struct why *why);
bool lines_have_cluster(const struct lines *lines, const char *cluster);
/* The result is the newest line. Its number is 0 if the storage has no log. */
enum err line_newest(struct job *j, struct blob_store *s, struct line *ret, struct why *why);
enum err line_announce(struct job *j, struct blob_store *s, const struct line *l, struct why *why);
enum err line_delete(struct job *j, struct blob_store *s, const struct line *l, struct why *why);
const char *line_folder(const struct line *l, char ret[64]);
/* Returns true if this cluster has begun the line since its last recovery. */
bool line_is_ours(const struct job *j, const struct line *l);
/* Fails with CONFLICT, and says how to restore, unless the line is of this cluster or of one that it
 * succeeds. */
enum err line_refuse_foreign(struct job *j, const char *storage, const struct line *newest, struct why *why);
/* The line has only the number and the cluster, which lead to its pieces. */
struct line line_of_base(const struct backup_entry *base);

/* --- sync_flag.c --- */
enum err sync_flag_get(struct job *j, struct blob_store *s, const char *cluster, bool *ret, struct why *why);
/* Creates or deletes this cluster's flag. */
enum err sync_flag_set(struct job *j, struct blob_store *s, bool is_synced, struct why *why);

/* --- piece.c --- */
struct piece_name {
    uint64_t last, after;
    int64_t first_ms;
};
bool piece_name_read(const char *name, struct piece_name *ret);
/* Lists the pieces that end with the entry `index` or later, in the order of their ends. */
enum err pieces_list(struct job *j, struct blob_store *s, const struct line *l, uint64_t index,
                     struct blob_list *ret, struct why *why);
/* Advances the index *at as far as the names on one page of the listing lead without a gap. Sets *ret_more
 * if another call may come further. */
enum err pieces_reach(struct job *j, struct blob_store *s, const struct line *l, uint64_t *at, bool *ret_more,
                      struct why *why);
const char *piece_key(const struct line *l, const char *name, char ret[96]);
/* Stores the entries that follow *at, and then advances *at to the last one. */
enum err piece_put(struct job *j, struct blob_store *s, const struct line *l, const struct shipment *shipment,
                   struct meta_history *at, struct why *why);

struct piece_reader {
    struct meta_history at; /* The history includes the entries that were read so far. */
    const struct seal_key *key;
    struct cursor rest;
};
/* Decrypts `bytes` in place and borrows them. Fails with FORBIDDEN if `keys` lack the piece's key, and with
 * DIGEST_MISMATCH if the piece is damaged. */
enum err piece_open(const char *object_key, const struct seal_key *keys, struct buf *bytes,
                    struct piece_reader *ret, struct why *why);
bool piece_next(struct piece_reader *r, struct log_entry *ret);

/* --- walk.c: follows a line from one of its bases --- */
struct walk {
    struct job *job;
    struct blob_store *store;
    const struct catalog *catalog;
    const struct backup_entry *base;
    const struct seal_key *keys;
    int64_t until_ms;      /* The walk ends before the first entry that is later. */
    struct replay *replay; /* Without a replay, the walk only checks the entries. */
    /* out, also after an error */
    struct meta_history at;
    uint64_t entries;
    const struct seal_key *key; /* The last piece had this key. It is NULL if there was no piece. */
    bool has_later;             /* The line goes on after `until_ms`. */
};
/* Fails with an error of err_is_loss, and names the piece, if one that it needs is damaged or missing. */
enum err walk_line(struct walk *w, struct why *why);

/* --- base.c --- */
bool base_is_before(const struct backup_entry *a, const struct backup_entry *b);
/* The log reaches back this far: for the period, or else for a day, so that a damaged base has a spare. */
int64_t log_span_ms(const struct worker *w);
/* Restores may go back to this time, so the bases and pieces for it and all later times must stay. With a
 * period, so must the objects. */
int64_t period_begin_ms(const struct worker *w);
/* Starts the job `base`, unless it runs already. */
enum err base_order(struct job *j, const char *storage, struct why *why);
/* Deletes the bases and pieces that the period no longer needs. A failure is only a warning. */
enum err bases_prune(struct job *j, struct blob_store *s, const char *storage, struct why *why);

/* --- shipper.c --- */
/* Call it on every current node several times a second. Returns true if the leader should start job_ship. */
bool shipping_tick(struct worker *w, bool runs);
job_fn job_ship;

/* --- own_restore.c --- */
/* Keeps BACKUP_LOCATION_FILE up to date. A failure is only logged. */
void backup_location_note(struct job *j, const char *storage);
/* For `panterad --restore`: gives a location that has moved with the data folder its present path. */
void own_location_follow(struct job *j, json_t *config);

/* --- log_verify.c --- */
/* Reads the lines from the base `first` on, and gives each fault to job_lose. Sets *ret_needs_base if one
 * comes after the newest base. */
enum err log_verify(struct job *j, struct blob_store *s, const struct catalog *c,
                    const struct backup_entry *first, bool *ret_needs_base, struct why *why);

/* --- log_parts.c --- */
/* Fails with NOT_FOUND if the storage has no piece of the base's line. */
enum err base_log_check(struct job *j, struct blob_store *s, const struct backup_entry *base,
                        struct why *why);
/* Fails with NOT_FOUND if a log went on after a plain backup, and the storage lacks that log or its base. */
enum err later_log_check(struct job *j, struct blob_store *s, const struct catalog *c,
                         const struct backup_entry *plain, struct why *why);

/* --- log_end.c --- */
struct log_end {
    const char *reason; /* why the log lacks later changes; NULL: nothing shows that there were any */
    bool has_moved;     /* The log goes on in another storage. */
};
/* The walk has reached the end of the storage's log, and the file has that state. */
enum err log_end_review(const struct walk *w, const char *path, struct log_end *ret, struct why *why);
/* Gives the time of the cluster's last marker in the storage, or 0 if it has none since about `since_ms`. */
enum err last_marker_time(struct job *j, struct blob_store *s, const char *cluster, int64_t since_ms,
                          int64_t *ret, struct why *why);
/* Tells whether another cluster has kept its artifacts in the storage since `since_ms`. */
enum err later_owner_find(struct job *j, struct blob_store *s, const char *cluster, int64_t since_ms,
                          bool *ret, struct why *why);

#endif
