/* SPDX-License-Identifier: Apache-2.0 */
/* Writes to the replica. The leader runs operations in one open transaction and takes
 * their changeset; followers apply changesets. The same transaction stores the applied index. Knows
 * neither raft nor the meaning of tables. */
#include "pantera/meta.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/json_depth.h"
#include "pantera/base/log.h"
#include "pantera/meta/migrations.h"
#include "pantera/meta/replay.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/audit/audit.h"
#include "pantera/meta/artifacts/recent_fetches.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

static int64_t read_state(sqlite3 *db, const char *name)
{
    sqlite3_stmt *stmt;
    int64_t value = 0;
    if (sqlite3_prepare_v2(db, "SELECT value FROM local_state WHERE name = ?", -1, &stmt, NULL))
        connection_die(db, "local_state");
    sqlite3_bind_text(stmt, 1, name, -1, SQLITE_STATIC);
    if (sqlite3_step(stmt) == SQLITE_ROW)
        value = sqlite3_column_int64(stmt, 0);
    if (sqlite3_finalize(stmt) != SQLITE_OK)
        connection_die(db, "local_state");
    return value;
}

int connection_schema(sqlite3 *db)
{
    return (int)read_state(db, "schema");
}

/* No migration after the floor runs before that, so the rewrites of a later schema are this release's own. */
bool connection_is_below_floor(struct connection *c)
{
    int schema = connection_schema(c->db);

    if (schema != SCHEMA_FLOOR)
        return schema < SCHEMA_FLOOR;
    return sql_exists(&(struct txn){ .connection = c }, "SELECT 1 FROM rewrite");
}

/* For the statements that begin and end transactions; they stay prepared. */
static void execute(struct meta *m, const char *text)
{
    check(sql_do(&(struct txn){ .connection = &m->connection }, text, "") == OK);
}

static void write_state(struct connection *c, const char *name, int64_t value)
{
    struct txn t = { .connection = c };
    check(sql_do(&t,
                 "INSERT INTO local_state (name, value) VALUES (?, ?) "
                 "ON CONFLICT (name) DO UPDATE SET value = excluded.value",
                 "si", name, value) == OK);
}

/* --- history --- */

static uint64_t chained(uint64_t chain, uint64_t index, uint64_t batch_id)
{
    uint64_t next = digest_mix(digest_mix(chain + index * 0x9e3779b97f4a7c15u) + batch_id);
    return next ? next : 1;
}

/* Call it in the transaction that stores `index` as applied. `begins`: the entry is a migration; a
 * chain can begin there, because every node of this version applies it in the same state. */
static void write_history(struct meta *m, uint64_t index, bool begins)
{
    struct txn t = { .connection = &m->connection };
    struct meta_history *h = &m->history;
    char text[96];
    if (m->next_batch_id) {
        h->chain = h->chain || begins ? chained(h->chain, index, m->next_batch_id) : 0;
        h->index = index;
        h->batch_id = m->next_batch_id;
        m->next_batch_id = 0;
    }
    snprintf(text, sizeof text, "%llx %llx %llx %llx", (unsigned long long)index,
             (unsigned long long)h->index, (unsigned long long)h->batch_id, (unsigned long long)h->chain);
    check(sql_do(&t,
                 "INSERT INTO local_state (name, value) VALUES ('history', ?) "
                 "ON CONFLICT (name) DO UPDATE SET value = excluded.value",
                 "s", text) == OK);
}

static void read_history(struct connection *c, struct meta_history *ret)
{
    struct txn t = { .connection = c };
    uint64_t stored_applied = (uint64_t)read_state(c->db, "applied");
    unsigned long long applied = 0, index = 0, batch_id = 0, chain = 0;
    struct sql *q = sql_txn(&t, "SELECT value FROM local_state WHERE name = 'history'");
    if (sql_row(q) &&
        sscanf(sql_str(q, 0, NULL), "%llx %llx %llx %llx", &applied, &index, &batch_id, &chain) == 4 &&
        applied == stored_applied) /* otherwise a version without history wrote last */
        *ret = (struct meta_history){ index, batch_id, chain };
    sql_end(q);
}

void meta_reader_history(struct meta_reader *r, struct meta_history *ret)
{
    *ret = (struct meta_history){ 0 };
    read_history(&r->connection, ret);
}

void history_advance(struct meta_history *h, const struct log_entry *entry)
{
    h->chain = chained(h->chain, entry->index, entry->batch_id);
    h->index = entry->index;
    h->batch_id = entry->batch_id;
}

void meta_next_entry(struct meta *m, uint64_t batch_id)
{
    m->next_batch_id = batch_id;
}
void meta_history(const struct meta *m, struct meta_history *ret)
{
    *ret = m->history;
}

static sqlite3 *open_db(const char *path, int flags)
{
    sqlite3 *db;
    if (sqlite3_open_v2(path, &db, flags | SQLITE_OPEN_NOMUTEX, NULL) != SQLITE_OK)
        connection_die(db, path);
    sqlite3_extended_result_codes(db, 1);
    sqlite3_busy_timeout(db, 5000);
    return db;
}

struct meta *meta_open(const char *dir)
{
    struct meta *m = calloc(1, sizeof *m);
    check(m != NULL);
    sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); /* avoids a global lock per allocation */
    /* Otherwise each temporary table, such as the list of an IN, begins by preparing twenty pages. */
    sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 0);
    connections_use_reserve();
    m->budget = write_budget_default;
    m->dir = strdup(dir);
    if (mkdir(dir, 0700) && access(dir, W_OK))
        log_fatal("storage", "cannot create the data folder '%s'", dir);
    if (asprintf(&m->path, "%s/" META_FILE, dir) < 0)
        log_fatal("storage", "out of memory");
    m->connection.db = open_db(m->path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
    sqlite3 *db = m->connection.db;
    connection_expect_fit(true);
    /* NORMAL is enough: the log is synced by a quorum and replayed from the applied index. */
    connection_exec(db, "PRAGMA journal_mode = WAL");
    connection_exec(db, "PRAGMA synchronous = NORMAL");
    connection_exec(db, "PRAGMA secure_delete = ON"); /* for purges (erasure.c) */
    wal_watch(&m->connection);
    connection_exec(db, "PRAGMA cache_size = -8192");
    connection_exec(db, "PRAGMA temp_store = MEMORY"); /* else each savepoint writes its pages to a file */
    connection_exec(db, CREATE_LOCAL_STATE);
    m->applied = m->stored_applied = (uint64_t)read_state(db, "applied");
    m->schema = connection_schema(db);
    if (m->schema > meta_schema_known()) /* our statements could damage it */
        log_fatal("storage",
                  "the replica '%s' has schema %d, made by a newer panterad; this version (" PANTERA_VERSION
                  ") supports schemas up to %d. Start the newer version, or see \"Rolling back\" in "
                  "docs/operate/upgrades.md",
                  m->path, m->schema, meta_schema_known());
    read_history(&m->connection, &m->history);
    stand_ins_renew(&m->connection, m->schema);
    m->is_below_floor = connection_is_below_floor(&m->connection);
    connection_expect_fit(false);
    sqlite3_busy_timeout(db, INT_MAX); /* a long wait is a hanging write, which the cluster handles */
    return m;
}

void meta_close(struct meta *m)
{
    if (!m)
        return;
    if (m->recorder)
        meta_batch_rollback(m);
    else
        meta_store_applied(m);
    connection_close(&m->connection);
    free(m->dir);
    free(m->path);
    free(m);
}

uint64_t meta_applied(const struct meta *m)
{
    return m->applied;
}
int meta_schema(const struct meta *m)
{
    return m->schema;
}
bool meta_is_below_floor(const struct meta *m)
{
    return m->is_below_floor;
}
const char *meta_path(const struct meta *m)
{
    return m->path;
}
bool meta_batch_open(const struct meta *m)
{
    return m->recorder != NULL;
}

int meta_schema_known(void)
{
    return migrations_count ? migrations[migrations_count - 1].number : 0;
}

/* --- the leader's batch --- */

void meta_batch_begin(struct meta *m)
{
    check(!m->recorder);
    wal_begin(&m->connection);
    m->recorder = recorder_start(&m->connection);
    m->batch_began_us = clock_mono_us();
    m->batch_has_changes = false;
}

/* A savepoint copies each page before its first change, and SQLite walks these copies after every statement.
 * So an operation gets one only if the batch has earlier changes to protect. */
static void op_begin(struct meta *m)
{
    if (m->batch_has_changes)
        execute(m, "SAVEPOINT op");
}

static void op_end(struct meta *m, bool has_changes, bool is_kept)
{
    if (m->batch_has_changes) {
        if (!is_kept)
            execute(m, "ROLLBACK TO op");
        execute(m, "RELEASE op");
    } else if (has_changes && !is_kept) {
        execute(m, "ROLLBACK");
        wal_begin(&m->connection);
    } else {
        m->batch_has_changes = has_changes;
    }
}

/* For a request, and not as upkeep of the server. audit.def knows the type of every operation. */
static bool changes_artifacts(const struct audit_trace *trace)
{
    return trace->envelope && trace->type && strcmp(trace->type, "artifact") == 0;
}

/* The argument `only_new` of any operation: it must not change a resource that exists. The audit log has read
 * the resource's state already; a list without entries counts as no state. `e` is the operation's result. A
 * caller who may not see or change the resource keeps that error, and so learns nothing new. */
static enum err only_new_refuses(const json_t *args, const struct audit_trace *trace, enum err e,
                                 struct why *why)
{
    bool exists = trace->before && !(json_is_array(trace->before) && !json_array_size(trace->before));

    if (!json_is_true(json_object_get(args, "only_new")) || !exists || e == ERR_NOT_FOUND ||
        e == ERR_FORBIDDEN)
        return e;
    return fail(why, ERR_PRECONDITION, "%s '%.100s' already exists", trace->type, trace->name);
}

enum err meta_batch_run(struct meta *m, const char *op, json_t *args, int64_t now_ms,
                        const struct seal_key *key, json_t **ret_result, struct why *why)
{
    struct txn t = { .connection = &m->connection, .meta = m, .now_ms = now_ms, .key = key };
    json_t *result = NULL;
    enum err e;
    meta_op *run = op_find(op);
    check(m->recorder != NULL);
    if (!run) {
        json_decref(args);
        return fail(why, ERR_NOT_IMPLEMENTED, "operation '%s' is not supported by this version", op);
    }
    if (json_is_deeper(args, JSON_DEPTH_WRAPPED)) { /* SQLite's JSON functions could fail, which is fatal. */
        json_decref(args);
        return fail(why, ERR_BAD_REQUEST, "the change contains JSON that is nested too deeply to be stored");
    }
    arena_init(&t.arena);
    struct audit_trace trace = { .op = op };
    audit_begin(&t, op, args, &trace);
    int64_t changes = sqlite3_total_changes64(m->connection.db);
    size_t stand_in_rows = recorder_totals(m->recorder).stand_in_rows;
    op_begin(m);
    int64_t repo_id = changes_artifacts(&trace) ? arg_int(args, "repo_id", 0) : 0;
    int64_t before = repo_id ? quota_used(&t, repo_id) : 0;
    e = revocation_refuses(&t, trace.envelope, why);
    e = e || !changes_artifacts(&trace) ? e : read_only_refuses(&t, repo_id, why);
    e = e ? e : config_object_change(&t, run, args, &result, why);
    e = only_new_refuses(args, &trace, e, why);
    e = e || !repo_id ? e : quota_refuses(&t, repo_id, args, before, why);
    bool is_kept = !e && !t.is_discarded;
    const json_t *envelope = json_in(&t.arena, json_incref(trace.envelope));
    audit_end(&t, args, result, is_kept && sqlite3_total_changes64(m->connection.db) != changes, &trace);
    if (is_kept) {
        arrivals_settle(&t, op, args, envelope);
        e = write_budget_check_entry(m, why);
    }
    if (e == OK && recorder_totals(m->recorder).stand_in_rows != stand_in_rows)
        e = fail(why, ERR_UNAVAILABLE,
                 "this change needs cluster version " PANTERA_VERSION
                 ", so finish the upgrade first: see `pantera cluster status`");
    op_end(m, sqlite3_total_changes64(m->connection.db) != changes, is_kept && !e);
    if (e) {
        json_decref(result);
        result = NULL;
    }
    arena_release(&t.arena);
    json_decref(args);
    *ret_result = result;
    return e;
}

void meta_batch_changeset(struct meta *m, const void **ret, size_t *ret_size)
{
    m->changeset = recorder_changeset(m->recorder);
    *ret = m->changeset->data;
    *ret_size = m->changeset->length;
}

static void batch_end(struct meta *m)
{
    recorder_stop(m->recorder);
    m->recorder = NULL;
    m->changeset = NULL;
}

static void commit_at(struct meta *m, uint64_t index, bool migration)
{
    if (m->schema >= SCHEMA_FLOOR) /* until then, new documents wait */
        search_add_group(&m->connection);
    write_state(&m->connection, "applied", (int64_t)index);
    write_history(m, index, migration);
    gen_hold(&m->held, GEN_COMMIT, 0);
    execute(m, "COMMIT");
    gen_release(&m->held);
    recent_fetches_commit();
    wal_committed();
    m->applied = m->stored_applied = index;
    if (m->is_below_floor)
        m->is_below_floor = connection_is_below_floor(&m->connection);
}

void meta_batch_commit(struct meta *m, uint64_t index)
{
    if (m->changeset && m->changeset->length)
        change_hold_generations(m, m->changeset->data, (int)m->changeset->length);
    commit_at(m, index, false);
    batch_end(m);
}

void meta_batch_rollback(struct meta *m)
{
    execute(m, "ROLLBACK");
    batch_end(m);
}

/* --- applying --- */

/* False: the changeset does not fit, and an empty transaction is open. */
static bool apply_and_commit(struct meta *m, uint64_t index, const void *data, size_t size)
{
    connection_expect_fit(true);
    wal_begin(&m->connection);
    bool fits = apply_changeset(&m->connection, data, size, "ROLLBACK; BEGIN IMMEDIATE");
    if (fits) {
        change_hold_generations(m, data, (int)size);
        commit_at(m, index, false);
    }
    connection_expect_fit(false);
    return fits;
}

void meta_apply_changeset(struct meta *m, uint64_t index, const void *data, size_t size)
{
    char path[4096];
    check(!m->recorder);
    if (index <= m->applied || apply_and_commit(m, index, data, size))
        return;
    snprintf(path, sizeof path, "%s/" META_DIVERGED, m->dir);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
    log_fatal("storage", "the replica does not match the log; if this node is part of a cluster, restart it "
                         "to fetch a new copy");
}

bool meta_apply_chained(struct meta *m, uint64_t index, uint64_t chain, const void *data, size_t size)
{
    check(!m->recorder && index > m->applied);
    if (chain != m->history.chain) {
        m->next_batch_id = 0;
        meta_note_applied(m, index);
        return false;
    }
    if (apply_and_commit(m, index, data, size))
        return true;
    /* Replicas that refuse the entry for different reasons must not look like a majority. */
    m->history.chain = chained(chain, index, changeset_rows_digest(&m->connection, data, size));
    commit_at(m, index, false);
    return false;
}

const struct migration *migration_find(int number)
{
    for (size_t i = 0; i < migrations_count; i++)
        if (migrations[i].number == number)
            return &migrations[i];
    return NULL;
}

/* A new cluster has no rows to rewrite, so it needs no job for that. */
static void rewrites_drop_empty(struct connection *c)
{
    struct txn t = { .connection = c };
    struct sql *q =
        sql_txn(&t, "SELECT group_concat(printf('DELETE FROM rewrite WHERE id = %d AND NOT EXISTS "
                    "(SELECT 1 FROM \"%w\");', id, subject), '') FROM rewrite");
    arena_init(&t.arena);
    const char *statements = sql_row(q) ? sql_str(q, 0, &t.arena) : NULL;
    sql_end(q);
    if (statements)
        connection_exec(c->db, statements);
    arena_release(&t.arena);
}

void connection_migrate(struct connection *c, int schema)
{
    for (int number = connection_schema(c->db) + 1; number <= schema; number++) {
        tables_forget(c);
        stand_ins_drop(c);
        connection_exec(c->db, migration_find(number)->sql);
        rewrites_drop_empty(c);
        write_state(c, "schema", number);
        c->schema = number;
    }
}

void meta_apply_migration(struct meta *m, uint64_t index, int number)
{
    check(!m->recorder);
    if (index <= m->applied)
        return;
    const struct migration *migration = migration_find(number);
    if (!migration)
        log_fatal("storage", "migration %d is not supported by this version; upgrade this node", number);
    /* An old migration may sort or rewrite a whole table. Later ones do without this switch, because with
     * stand-ins it makes SQLite read the whole schema again. */
    if (number <= SCHEMA_FLOOR)
        connection_exec(m->connection.db, "PRAGMA temp_store = FILE");
    wal_begin(&m->connection);
    if (number > m->schema) {
        if (m->schema == 0)
            log_info("storage", "creating a new database");
        else
            log_info("storage", "migrating to %s", migration->name);
        connection_migrate(&m->connection, number);
        m->schema = number;
    }
    commit_at(m, index, true);
    connection_exec(m->connection.db, "PRAGMA temp_store = MEMORY");
    stand_ins_renew(&m->connection, m->schema);
    gen_bump_all();
}

void meta_note_applied(struct meta *m, uint64_t index)
{
    if (index > m->applied)
        m->applied = index;
}

bool meta_idle(struct meta *m)
{
    check(!m->recorder);
    if (m->is_below_floor)
        return false;
    bool quiet = m->idle_applied == m->applied;
    m->idle_applied = m->applied;
    bool added = quiet && search_add_rest(&m->connection);
    return search_build_step(&m->connection) || added || !quiet;
}

void meta_store_applied(struct meta *m)
{
    check(!m->recorder);
    if (m->stored_applied == m->applied)
        return;
    wal_begin(&m->connection);
    commit_at(m, m->applied, false);
}

uint64_t meta_bytes(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
    uint64_t bytes = sql_row(q) ? (uint64_t)sql_int(q, 0) : 0;
    sql_end(q);
    return bytes;
}
