/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/internal.h: the connection behind `struct txn` and `struct meta_reader`. Only for
 * files of this folder that need SQLite itself; operations use sql.h. */
#ifndef STORAGE_META_INTERNAL_H
#define STORAGE_META_INTERNAL_H

#define SQLITE_ENABLE_SESSION 1
#define SQLITE_ENABLE_PREUPDATE_HOOK 1
#include <sqlite3.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/gen.h"
#include "pantera/meta.h"
#include "storage/meta/sql.h"

enum { STATEMENT_BUCKETS = 256 };

/* One connection and its prepared statements. */
struct connection {
    sqlite3 *db;
    struct sql *statements[STATEMENT_BUCKETS];
    struct table *tables; /* table.c */
    int schema;           /* for which stand_in.c has prepared the connection */
    bool has_stand_ins;
    bool follows_schema; /* a reader whose schema can still change */
    sqlite3_stmt *pin;   /* sql.c: keeps that schema in place while queries are open */
    unsigned open_queries;
    bool has_url_functions;             /* sealed_url.h */
    const struct seal_key *rewrite_key; /* what they seal with; NULL outside of a rewrite */
};

/* The one table that no migration creates. */
#define CREATE_LOCAL_STATE                                                                                   \
    "CREATE TABLE IF NOT EXISTS local_state (name TEXT NOT NULL PRIMARY KEY, value) WITHOUT ROWID"

struct txn {
    struct connection *connection;
    const struct meta *meta; /* of the open batch; NULL in a draft, and outside of operations */
    int64_t now_ms;
    const struct seal_key *key;
    struct arena arena;
    json_t *arrivals;          /* {path: it is new}, or NULL: artifacts/arrival.h */
    struct keeping *keeping;   /* or NULL: artifacts/deletion.h */
    struct audit_trace *trace; /* of the innermost operation that is running, or NULL */
    bool has_unlisted_change;  /* The operation counts even if its configuration object looks unchanged. */
    bool is_discarded;         /* the operation has succeeded, but its changes are rolled back */
    bool is_preview;           /* in the draft of a reader: pantera/meta/draft.h */
};

/* config_object.c: runs an operation as its argument `_object` asks, if it has one. */
enum err config_object_change(struct txn *t, meta_op *run, const json_t *args, json_t **ret_result,
                              struct why *why);

/* write_budget.c */
struct write_budget {
    size_t rows, bytes;
    uint64_t time_us;
};
extern const struct write_budget write_budget_default;
/* TOO_BIG: the changes of the open batch do not fit into one log entry. */
enum err write_budget_check_entry(struct meta *m, struct why *why);

struct meta {
    struct connection connection;
    char *dir, *path;
    uint64_t applied, stored_applied;
    int64_t erasing;       /* the generation of the last erasure step (erasure.c) */
    uint64_t idle_applied; /* `applied` at the last meta_idle */
    uint64_t next_batch_id;
    struct meta_history history;
    int schema;
    bool is_below_floor;
    struct recorder *recorder;   /* of the open batch; NULL: there is none */
    const struct buf *changeset; /* the recorder's, once somebody has asked for it */
    struct write_budget budget;
    uint64_t batch_began_us;
    bool batch_has_changes;
    struct gen_held held;
};

struct meta_reader {
    struct connection connection;
    struct txn *txn;         /* for txn_reader, in place of `connection` */
    json_t *settings;        /* setting_now: all settings by name, as of settings_stamp */
    uint64_t settings_stamp; /* GEN_POLICY + 1; 0: never read */
    int schema;              /* as meta_reader_schema has read it last */
    enum { SHARING_OFF, SHARING_ON, SHARING_BEGUN } sharing; /* meta_reader_share */
    uint64_t sharing_stamp;                                  /* GEN_COMMIT when its transaction began */
    /* A snapshot uses the shared transaction, which is not renewed from its first query until its end. */
    unsigned shared_snapshots;
    bool is_frozen;
};

/* Ends the process, because the disk or the replica is damaged. */
void connection_die(sqlite3 *db, const char *what) __attribute__((noreturn));
void connections_use_reserve(void); /* a write that finds the volume full frees the ballast and tries again */
bool connection_is_damaged(sqlite3 *db); /* by its last error */
/* While this is set, this thread runs statements that fit every sound replica, so any error means damage. */
void connection_expect_fit(bool on);
void connection_exec(sqlite3 *db, const char *sql); /* or dies */
void connection_close(struct connection *c);
int connection_schema(sqlite3 *db);                   /* the last migration that was applied */
bool connection_is_below_floor(struct connection *c); /* as meta_is_below_floor */
/* Returns NULL if this version does not know the migration. */
const struct migration *migration_find(int number);
/* Runs the missing migrations up to `schema`, which must be known. The caller has a transaction open. */
void connection_migrate(struct connection *c, int schema);

/* stand_in.c. No query of the connection may be open, and an open transaction must not be rolled back. */
void stand_ins_renew(struct connection *c, int schema);
void stand_ins_drop(struct connection *c);

/* copy.c: moves what was committed from the WAL to the main file. The simulation has its own thread. */
struct checkpointer {
    sqlite3 *db;
    struct shared *shared;
    unsigned long long seen;
};
void checkpointer_open(struct checkpointer *c, const char *dir);
void checkpointer_step(struct checkpointer *c);
void wal_begin(struct connection *c);    /* begins a transaction of the writer, after a waiting checkpoint */
void wal_watch(struct connection *c);    /* for the writer: leaves checkpoints to the checkpointer thread */
void wal_truncate_soon(const char *dir); /* The checkpointer empties the file after the next commit. */
void wal_committed(void);                /* after each COMMIT of the writer */

/* change.c: holds the generations of every row that the changeset touches, until the commit. */
void change_hold_generations(struct meta *m, const void *changeset, int size);
const char *change_table(size_t i); /* the tables that it knows; NULL after the last one */

/* apply.c: applies to the open transaction. False: the changeset does not fit, and nothing has changed.
 * `undo` is the SQL that takes a failed attempt back and leaves a transaction open. */
bool apply_changeset(struct connection *c, const void *data, size_t size, const char *undo);
/* A digest of this replica's rows with the keys that the changeset names. */
uint64_t changeset_rows_digest(struct connection *c, const void *data, size_t size);

/* scrub.c */
uint64_t row_digest(sqlite3_stmt *row);

static inline uint64_t digest_mix(uint64_t x) /* from splitmix64 */
{
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9u;
    x = (x ^ (x >> 27)) * 0x94d049bb133111ebu;
    return x ^ (x >> 31);
}

/* record.c: watches the connection's changes of replicated tables, from start to stop. */
struct recorder *recorder_start(struct connection *c);
const struct buf *recorder_changeset(struct recorder *r); /* valid until the next call; empty: no change */
struct recorded {
    size_t rows;
    size_t bytes;         /* the changeset is not larger */
    size_t stand_in_rows; /* changes of stand-ins, which no changeset carries */
};
struct recorded recorder_totals(const struct recorder *r); /* they include changes that were rolled back */
void recorder_stop(struct recorder *r);

void tables_forget(struct connection *c); /* table.c: before a new schema, or at the end */

/* search_build.c maintains the full-text index. */
/* This function removes deleted documents from the index, and adds the waiting ones if they fill a group.
 * Call it at the end of each transaction that changes artifacts. */
void search_add_group(struct connection *c);
/* This function indexes some waiting documents in its own transaction. It returns false if none waited. */
bool search_add_rest(struct connection *c);
bool search_build_step(struct connection *c);
bool search_build_once(struct connection *c); /* one transaction */

#endif
