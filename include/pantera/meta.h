/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/meta.h: this node's replica of the metadata, an SQLite file in WAL mode.
 * What:    writing (transactions, changesets, migrations), and reading through one read-only
 *          connection for each worker with prepared statements.
 * Not:     replication (cluster.h); the meaning of the tables (pantera/meta/ and storage/meta).
 * Threads: one thread at a time uses `struct meta` (cluster/writer.c); each `struct meta_reader`
 *          belongs to one thread.
 * Errors:  functions return only errors that a request can cause. If the disk fails, or a plain changeset
 *          does not fit the replica, the process ends.
 *
 * Only storage/ includes sqlite3.h. The functions of pantera/meta/ take a reader and return plain
 * structs. */
#ifndef PANTERA_META_H
#define PANTERA_META_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/base/err.h"
#include "pantera/base/release.h"

struct meta;
struct meta_reader;
struct txn; /* the open transaction, as an operation sees it */

/* --- writing side --- */
struct meta *meta_open(const char *dir); /* or makes replica.db; ends the process on failure */
void meta_close(struct meta *m);
uint64_t meta_applied(const struct meta *m); /* index of the last applied log entry */
int meta_schema(const struct meta *m);       /* highest migration that the replica has */
int meta_schema_known(void);                 /* highest that this binary knows */
/* True until the replica has SCHEMA_FLOOR, and all rewrites up to that schema are finished. */
bool meta_is_below_floor(const struct meta *m);
const char *meta_path(const struct meta *m);

/* On the leader a batch is one transaction and one changeset. */
void meta_batch_begin(struct meta *m);
/* Runs an operation by name. Takes `args`; *ret_result is the caller's and may be NULL. On error
 * only this operation is rolled back. Unknown name: ERR_NOT_IMPLEMENTED. ERR_TOO_BIG: with this
 * operation, the batch would not fit into one log entry. */
enum err meta_batch_run(struct meta *m, const char *op, json_t *args, int64_t now_ms,
                        const struct seal_key *key, json_t **ret_result, struct why *why);
/* The changeset of the batch so far; borrowed until commit or rollback. Size 0: nothing has
 * changed. */
void meta_batch_changeset(struct meta *m, const void **ret, size_t *ret_size);
void meta_batch_commit(struct meta *m, uint64_t index); /* also updates generations (gen.h) */
void meta_batch_rollback(struct meta *m);
bool meta_batch_open(const struct meta *m);

/* On every node: applies a log entry that is not this node's own open batch. Skips entries that
 * the replica has. */
void meta_apply_changeset(struct meta *m, uint64_t index, const void *data, size_t size);
/* For a changeset that was made on a replica with this `chain` (meta_history). False: the entry was skipped,
 * because this replica has another chain, or gets one now because its rows do not fit (ADR 0021). */
bool meta_apply_chained(struct meta *m, uint64_t index, uint64_t chain, const void *data, size_t size);
void meta_apply_migration(struct meta *m, uint64_t index, int number);
/* For log entries without a change (barriers, raft's configurations): the index is stored with
 * the next change. */
void meta_note_applied(struct meta *m, uint64_t index);
/* Call it before a changeset, migration or batch is applied, with the random id of its log entry
 * (never 0). The id becomes part of the history that the replica stores with its applied index. */
void meta_next_entry(struct meta *m, uint64_t batch_id);
/* The last log entry that changed the replica, and a hash chain over all such entries. Two
 * replicas with the same index and chain have applied the same entries. The chain begins with a
 * migration. chain 0: unknown, because an older version of the program has written since. */
struct meta_history {
    uint64_t index, batch_id, chain;
};
void meta_history(const struct meta *m, struct meta_history *ret);
void meta_store_applied(struct meta *m); /* stores the index at once; no batch may be open */

/* Changes the replica without a log entry. Allowed only before raft starts, while this node is
 * the only member. */
void meta_drop_signing_keys(struct meta *m);

/* Builds the full-text index of this node for a few milliseconds. Call it while no batch is
 * open. True: there may be more to do. */
bool meta_idle(struct meta *m);

/* Call it before old log entries are deleted: when it returns, all changes up to meta_applied
 * are durable. Blocks: pool thread. */
void meta_make_durable(const char *dir);
/* A consistent copy of the replica, to read while writes continue. It needs no disk space: while
 * a copy is open there are no checkpoints, so the main file stays as it is and only the WAL
 * grows. Opening blocks: pool thread. */
struct meta_copy {
    int fd; /* read it with pread; shared, so never close it */
    uint64_t size_bytes, applied;
    struct shared *of; /* private */
};
enum err meta_copy_open(const char *dir, struct meta_copy *ret, struct why *why);
void meta_copy_close(struct meta_copy *copy); /* any thread */
/* Writes such a copy to a file, which appears only when it is whole. Blocks. */
enum err meta_copy_save(const char *dir, const char *path, struct why *why);
/* The same for a copy that is open as `fd`. */
enum err meta_file_save(int fd, uint64_t size_bytes, const char *path, struct why *why);
/* Starts a thread that keeps the WAL short. */
void meta_checkpointer_start(const char *dir);
void meta_checkpointer_stop(void);
/* The name of the replica's file in a data folder. */
#define META_FILE "replica.db"
/* This file exists if a plain changeset did not fit the replica. The node must then fetch a new copy
 * of the replica. */
#define META_DIVERGED "diverged"

/* --- reading side --- */
uint64_t meta_bytes(struct meta_reader *r); /* size of the replica */
struct meta_reader *meta_reader_open(const char *dir, struct why *why);
void meta_reader_close(struct meta_reader *r);
/* While it is on, queries share one transaction until the next commit, which saves two system calls each.
 * They see what they would see without it. Turn it off before the thread waits. */
void meta_reader_share(struct meta_reader *r, bool share);
/* Between these two calls, all reads of `r` see the same snapshot. Pairs can be nested. */
void sql_snapshot_begin(struct meta_reader *r);
void sql_snapshot_end(struct meta_reader *r);
uint64_t meta_reader_applied(struct meta_reader *r);
int meta_reader_schema(struct meta_reader *r); /* the version of the cluster (base/release.h) */
/* True if the operator has removed node `id` and has not added it again (operations "member.exclude" and
 * "member.admit"). */
bool meta_excluded(struct meta_reader *r, int id);
bool meta_is_remote(struct meta_reader *r, int id); /* The node was admitted with "is_remote". */

/* --- operations: storage/meta/ops.def; `OP(user_put, "user.put", 0)` --- */
/* An operation runs on the leader, atomically, and reads and writes through `t`. It gets
 * times, random ids and secrets from `t` or its arguments. It must be safe to run it again with
 * the same arguments, because clients retry after an unknown outcome. Borrows `args`. */
typedef enum err meta_op(struct txn *t, const json_t *args, json_t **ret_result, struct why *why);

/* Returns the first of `repos` that no role in `roles` (permissions as JSON text) allows to
 * read, or NULL. Operations use it to check their caller, because storage has the roles, but
 * only auth understands permissions. Any thread. */
typedef const char *meta_hidden(const char *const *roles, unsigned role_count, const char *const *repos,
                                unsigned count);
/* Call it once, before the cluster starts. Without it, operations treat every repository as
 * readable (tools, unit tests). */
void meta_set_hidden(meta_hidden *judge);

#endif
