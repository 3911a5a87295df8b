/* SPDX-License-Identifier: Apache-2.0 */
/* Prepared statements, cached by the address of their text. If a statement is still in use (a query
 * inside a query with the same text), a second one is prepared. */
#include "storage/meta/sql.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "storage/meta/internal.h"
#include "storage/meta/sealed_url.h"

struct sql {
    struct sql *next; /* in its bucket */
    const char *text;
    sqlite3_stmt *stmt; /* NULL: see compile */
    struct connection *connection;
    bool in_use;
};

void connection_exec(sqlite3 *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
        connection_die(db, sql);
}

void connection_close(struct connection *c)
{
    for (unsigned i = 0; i < STATEMENT_BUCKETS; i++)
        while (c->statements[i]) {
            struct sql *q = c->statements[i];
            c->statements[i] = q->next;
            sqlite3_finalize(q->stmt);
            free(q);
        }
    tables_forget(c);
    sqlite3_finalize(c->pin);
    c->pin = NULL;
    sqlite3_close(c->db);
    c->db = NULL;
    c->has_url_functions = false;
}

/* Below the floor, a node serves nothing, but the cluster thread already looks for its settings and members.
 * A table that does not exist yet then counts as empty. Anywhere else, such a statement is a bug. */
static void compile(struct sql *q)
{
    sqlite3 *db = q->connection->db;

    if (!q->connection->has_url_functions)
        url_functions_register(q->connection);
    q->connection->has_url_functions = true;
    int status = sqlite3_prepare_v3(db, q->text, -1, SQLITE_PREPARE_PERSISTENT, &q->stmt, NULL);
    if (status != SQLITE_OK && (status != SQLITE_ERROR || q->connection->schema >= SCHEMA_FLOOR))
        connection_die(db, q->text);
}

/* Returns the schema, and holds a read transaction until the pin is reset. */
static int pin_step(struct connection *c)
{
    static const char text[] = "SELECT ifnull(max(value), 0) FROM local_state WHERE name = 'schema'";

    if (!c->pin && sqlite3_prepare_v2(c->db, text, -1, &c->pin, NULL) != SQLITE_OK)
        connection_die(c->db, text);
    if (sqlite3_step(c->pin) != SQLITE_ROW)
        connection_die(c->db, text);
    return sqlite3_column_int(c->pin, 0);
}

/* The writer can migrate at any moment, and a stand-in would then hide the real table. So the first of the
 * open queries checks the schema, in a read transaction that lasts until the last one has ended. */
static void schema_pin(struct connection *c)
{
    int schema;

    while ((schema = pin_step(c)) != c->schema) {
        sqlite3_reset(c->pin);
        stand_ins_renew(c, schema);
    }
    c->follows_schema = schema < meta_schema_known();
}

static struct sql *find(struct connection *c, const char *text)
{
    if (c->open_queries++ == 0 && c->follows_schema)
        schema_pin(c);

    struct sql **bucket = &c->statements[((uintptr_t)text >> 3) % STATEMENT_BUCKETS];
    struct sql *q = *bucket;
    while (q && (q->text != text || q->in_use))
        q = q->next;
    if (!q) {
        q = calloc(1, sizeof *q);
        if (!q)
            log_fatal("storage", "out of memory: statement");
        *q = (struct sql){ .next = *bucket, .text = text, .connection = c };
        *bucket = q;
    }
    if (!q->stmt)
        compile(q);
    q->in_use = true;
    return q;
}

static void reader_execute(struct meta_reader *r, const char *text)
{
    struct sql *q = find(&r->connection, text);
    sql_row(q);
    sql_end(q);
}

void meta_reader_share(struct meta_reader *r, bool share)
{
    check(!r->shared_snapshots);
    if (r->sharing == SHARING_BEGUN)
        reader_execute(r, "COMMIT");
    r->sharing = share && sqlite3_get_autocommit(r->connection.db) ? SHARING_ON : SHARING_OFF;
}

/* Caches read their stamps before the rows, so a query must never see an older state than a new
 * transaction. */
static void shared_transaction_renew(struct meta_reader *r)
{
    uint64_t stamp = gen_get(GEN_COMMIT, 0);

    if (r->sharing == SHARING_BEGUN && r->sharing_stamp == stamp)
        return;
    if (r->sharing == SHARING_BEGUN)
        reader_execute(r, "COMMIT");
    r->sharing = SHARING_ON;
    if (sqlite3_txn_state(r->connection.db, NULL) != SQLITE_TXN_NONE)
        return; /* an unfinished query holds an older state, which BEGIN would keep beyond its end */
    reader_execute(r, "BEGIN");
    r->sharing = SHARING_BEGUN;
    r->sharing_stamp = stamp;
}

struct meta_reader *txn_reader(struct txn *t)
{
    struct meta_reader *r = arena_alloc(&t->arena, sizeof *r);

    r->txn = t;
    return r;
}

int64_t txn_change_count(struct txn *t)
{
    return sqlite3_total_changes64(t->connection->db);
}

struct sql *sql_read(struct meta_reader *r, const char *text)
{
    if (r->txn)
        return sql_txn(r->txn, text);
    if (r->sharing != SHARING_OFF && !r->is_frozen) {
        shared_transaction_renew(r);
        r->is_frozen = r->shared_snapshots > 0 && r->sharing == SHARING_BEGUN;
    }
    return find(&r->connection, text);
}

struct sql *sql_txn(struct txn *t, const char *text)
{
    return find(t->connection, text);
}

static int value_bind(sqlite3_stmt *stmt, int position, const struct sql_value *v)
{
    if (v->type == SQL_INTEGER)
        return sqlite3_bind_int64(stmt, position, v->integer);
    if (v->type == SQL_REAL)
        return sqlite3_bind_double(stmt, position, v->real);
    if (!v->pointer)
        return sqlite3_bind_null(stmt, position);
    if (v->type == SQL_BLOB)
        return sqlite3_bind_blob64(stmt, position, v->pointer, v->size, SQLITE_STATIC);
    check(v->type == SQL_TEXT); /* A blob needs sql_bytes, for its size. */
    return sqlite3_bind_text(stmt, position, v->pointer, -1, SQLITE_STATIC);
}

struct sql *sql_bound(struct sql *q, const struct sql_value *values)
{
    int count = 0;

    if (!q->stmt)
        return q;
    for (; values[count].type != SQL_END; count++)
        if (value_bind(q->stmt, count + 1, &values[count]) != SQLITE_OK)
            connection_die(q->connection->db, q->text);
#ifndef NDEBUG
    if (count != sqlite3_bind_parameter_count(q->stmt))
        log_fatal("storage", "%d values do not match the statement: %s", count, q->text);
#endif
    return q;
}

void sql_end(struct sql *q)
{
    if (!q->in_use)
        return;
    if (q->stmt) {
        sqlite3_reset(q->stmt);
        sqlite3_clear_bindings(q->stmt);
    }
    q->in_use = false;
    if (--q->connection->open_queries == 0)
        sqlite3_reset(q->connection->pin);
}

bool sql_row(struct sql *q)
{
    if (!q->stmt)
        return false;
    int status = sqlite3_step(q->stmt);
    if (status == SQLITE_ROW)
        return true;
    if (status != SQLITE_DONE)
        connection_die(q->connection->db, q->text);
    return false;
}

enum err sql_run_values(struct txn *t, const char *text, const struct sql_value *values)
{
    struct sql *q = sql_txn(t, text);
    check(q->stmt != NULL); /* nothing writes below the floor */
    sql_bound(q, values);
    int status = sqlite3_step(q->stmt);
    enum err e = OK;
    if ((status & 0xff) == SQLITE_CONSTRAINT)
        e = ERR_CONFLICT;
    else if (status != SQLITE_DONE && status != SQLITE_ROW)
        connection_die(q->connection->db, text);
    sql_end(q);
    return e;
}

bool sql_run_repeatedly_values(struct txn *t, const char *text, const struct sql_value *values)
{
    struct sql *q = sql_txn(t, text);
    bool is_spent = false;

    sql_bound(q, values);
    while (!is_spent) {
        int64_t changes = txn_change_count(t); /* sql_changes would miss what the trigger of a view writes */
        check(!sql_row(q));
        sqlite3_reset(q->stmt);
        if (txn_change_count(t) == changes)
            break;
        is_spent = txn_spent(t);
    }
    sql_end(q);
    return is_spent;
}

int64_t sql_changes(struct txn *t)
{
    return sqlite3_changes64(t->connection->db);
}

int64_t sql_last_id(struct txn *t)
{
    return sqlite3_last_insert_rowid(t->connection->db);
}

int64_t sql_int(struct sql *q, int column)
{
    return sqlite3_column_int64(q->stmt, column);
}

bool sql_null(struct sql *q, int column)
{
    return sqlite3_column_type(q->stmt, column) == SQLITE_NULL;
}

const char *sql_str(struct sql *q, int column, struct arena *a)
{
    const char *text = (const char *)sqlite3_column_text(q->stmt, column);
    return text && a ? arena_strndup(a, text, (size_t)sqlite3_column_bytes(q->stmt, column)) : text;
}

const void *sql_blob(struct sql *q, int column, size_t *ret_size)
{
    const void *data = sqlite3_column_blob(q->stmt, column);
    *ret_size = (size_t)sqlite3_column_bytes(q->stmt, column);
    return data;
}

bool sql_digest(struct sql *q, int column, void *ret, size_t size)
{
    size_t n;
    const void *data = sql_blob(q, column, &n);
    if (!data || n != size)
        return false;
    memcpy(ret, data, size);
    return true;
}

void sql_digests(struct sql *q, int column, struct digest_values *ret)
{
    ret->kinds = (sql_digest(q, column, ret->sha256, sizeof ret->sha256) ? DIGEST_SHA256 : 0u) |
                 (sql_digest(q, column + 1, ret->sha1, sizeof ret->sha1) ? DIGEST_SHA1 : 0u) |
                 (sql_digest(q, column + 2, ret->md5, sizeof ret->md5) ? DIGEST_MD5 : 0u) |
                 (sql_digest(q, column + 3, ret->sha512, sizeof ret->sha512) ? DIGEST_SHA512 : 0u);
}

int64_t txn_now(const struct txn *t)
{
    return t->now_ms;
}

const struct seal_key *txn_seal_key(const struct txn *t)
{
    return t->key;
}

struct arena *txn_arena(struct txn *t)
{
    return &t->arena;
}

void sql_snapshot_begin(struct meta_reader *r)
{
    if (r->sharing != SHARING_OFF)
        r->shared_snapshots++;
    else
        reader_execute(r, "SAVEPOINT snapshot");
}

void sql_snapshot_end(struct meta_reader *r)
{
    if (!r->shared_snapshots)
        reader_execute(r, "RELEASE snapshot");
    else if (--r->shared_snapshots == 0)
        r->is_frozen = false;
}

const char *sql_like(struct arena *a, const char *q)
{
    char *out, *at;

    if (!q)
        return NULL;
    out = at = arena_alloc(a, 2 * strlen(q) + 3);
    *at++ = '%';
    for (; *q; q++) {
        if (strchr("%_\\", *q))
            *at++ = '\\';
        *at++ = *q;
    }
    *at = '%';
    return out;
}

/* --- calls with a string of kinds --- */

enum { KINDS_MAX = 32 };

static bool value_fits(char kind, const struct sql_value *v)
{
    switch (kind) {
    case 'i': return v->type == SQL_INTEGER;
    case 'd': return v->type == SQL_REAL;
    case 's': return v->type == SQL_TEXT || (v->type == SQL_POINTER && !v->pointer);
    case 'b': return (v->type == SQL_POINTER || v->type == SQL_TEXT) && v[1].type == SQL_INTEGER;
    default: return kind == 'n';
    }
}

static unsigned values_taken(char kind)
{
    if (kind == 'n')
        return 0;
    return kind == 'b' ? 2 : 1;
}

bool sql_values_fit(const char *kinds, const struct sql_value *values)
{
    for (; *kinds; values += values_taken(*kinds++))
        if (!value_fits(*kinds, values))
            return false;
    return true;
}

/* Writes one value for each kind, and SQL_END. */
static void kinds_translate(const char *text, const char *kinds, const struct sql_value *values,
                            struct sql_value ret[KINDS_MAX + 1])
{
    size_t count = 0;

#ifndef NDEBUG
    if (!sql_values_fit(kinds, values))
        log_fatal("storage", "the types \"%s\" do not match the values: %s", kinds, text);
#endif
    for (; *kinds; count++, values += values_taken(*kinds++)) {
        check(count < KINDS_MAX && (*kinds == 'n' || values->type != SQL_END));
        if (*kinds == 'n')
            ret[count] = sql_value_text(NULL);
        else if (*kinds == 'b')
            ret[count] = sql_bytes(values->pointer, (size_t)values[1].integer);
        else
            ret[count] = values->type == SQL_POINTER ? sql_value_text(values->pointer) : *values;
    }
    ret[count].type = SQL_END;
}

void sql_bind_kinds(struct sql *q, const char *kinds, const struct sql_value *values)
{
    struct sql_value typed[KINDS_MAX + 1];

    kinds_translate(q->text, kinds, values, typed);
    sql_bound(q, typed);
}

enum err sql_do_kinds(struct txn *t, const char *text, const char *kinds, const struct sql_value *values)
{
    struct sql_value typed[KINDS_MAX + 1];

    kinds_translate(text, kinds, values, typed);
    return sql_run_values(t, text, typed);
}

bool sql_repeat_kinds(struct txn *t, const char *text, const char *kinds, const struct sql_value *values)
{
    struct sql_value typed[KINDS_MAX + 1];

    kinds_translate(text, kinds, values, typed);
    return sql_run_repeatedly_values(t, text, typed);
}
