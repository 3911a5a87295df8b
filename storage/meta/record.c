/* SPDX-License-Identifier: Apache-2.0 */
/* Records what a batch changes, as an SQLite changeset (ADR 0013).
 *
 *   the first change of a row → remember its key and its old values
 *   the end of the batch      → read each remembered row again, and write the difference
 *
 * So it does not matter how often a row changed, or whether a savepoint was rolled back.
 *
 * The format is that of SQLite's session extension (ext/session/sqlite3session.c, "CHANGESET FORMAT"):
 *
 *   table   'T', the number of columns, a byte for each (not 0: in the key), the name, NUL
 *   change  SQLITE_INSERT, 0, new values | SQLITE_DELETE, 0, old values | SQLITE_UPDATE, 0, old, new
 *   value   its type; then 8 bytes for a number, or length and bytes for a text or blob
 *
 * Numbers are big-endian. An update omits values that did not change, except the key among the old ones. */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/text.h"
#include "storage/meta/table.h"

enum { OMITTED = 0, BUCKETS_FIRST = 64, VALUE_HEADER_MAX = 9, ROW_HEADER_MAX = 128 };

struct value {
    int type;          /* SQLITE_INTEGER, …, or OMITTED */
    uint32_t size;     /* of `bytes` */
    uint64_t number;   /* an integer, or the bits of a double */
    const void *bytes; /* a text or blob */
};

struct row {
    struct row *next, *next_in_bucket;
    struct table *table;
    uint64_t hash;
    bool existed;
    struct value old[]; /* of each column; only the key if the row did not exist */
};

struct recorder {
    struct connection *connection;
    struct arena arena;
    struct row *first, **tail; /* in the order of their first change */
    struct row **buckets;
    size_t rows, bytes, stand_in_rows, bucket_count;
    struct buf changeset;
};

static bool in_key(const struct table *t, int column)
{
    return t->key >> column & 1;
}

/* --- values --- */

/* Borrows the bytes. */
static struct value value_of(sqlite3_value *from)
{
    struct value v = { .type = sqlite3_value_type(from), .bytes = "" };

    if (v.type == SQLITE_INTEGER) {
        v.number = (uint64_t)sqlite3_value_int64(from);
    } else if (v.type == SQLITE_FLOAT) {
        memcpy(&v.number, &(double){ sqlite3_value_double(from) }, sizeof v.number);
    } else if (v.type != SQLITE_NULL && (v.size = (uint32_t)sqlite3_value_bytes(from))) {
        v.bytes = sqlite3_value_blob(from);
        check(v.bytes != NULL);
    }
    return v;
}

static bool value_equal(const struct value *a, const struct value *b)
{
    return a->type == b->type && a->number == b->number && a->size == b->size &&
           memcmp(a->bytes, b->bytes, a->size) == 0;
}

static int key_bind(sqlite3_stmt *stmt, int at, const struct value *v)
{
    if (v->type == SQLITE_INTEGER)
        return sqlite3_bind_int64(stmt, at, (int64_t)v->number);
    if (v->type == SQLITE_TEXT)
        return sqlite3_bind_text(stmt, at, v->bytes, (int)v->size, SQLITE_STATIC);
    check(v->type == SQLITE_BLOB); /* no table has NULL or a fraction in its key */
    return sqlite3_bind_blob(stmt, at, v->bytes, (int)v->size, SQLITE_STATIC);
}

/* --- remembering rows --- */

static void bucket_add(struct recorder *r, struct row *row)
{
    struct row **bucket = &r->buckets[row->hash % r->bucket_count];

    row->next_in_bucket = *bucket;
    *bucket = row;
}

static void buckets_make(struct recorder *r, size_t count)
{
    r->buckets = arena_alloc(&r->arena, count * sizeof(struct row *));
    r->bucket_count = count;
    for (struct row *row = r->first; row; row = row->next)
        bucket_add(r, row);
}

static bool has_key(const struct row *row, const struct value *key)
{
    for (int i = 0; i < row->table->columns; i++)
        if (in_key(row->table, i) && !value_equal(&row->old[i], &key[i]))
            return false;
    return true;
}

/* A column of the row that SQLite is about to change. */
static struct value column_of(sqlite3 *db, bool old, int column)
{
    sqlite3_value *value;

    if ((old ? sqlite3_preupdate_old : sqlite3_preupdate_new)(db, column, &value) != SQLITE_OK)
        connection_die(db, "recording a change");
    return value_of(value);
}

/* Remembers the row with the old or the new key of this change, unless it has changed before. A new key that
 * we do not know yet belongs to a row that did not exist. */
static void remember(struct recorder *r, struct table *t, bool old)
{
    sqlite3 *db = r->connection->db;
    struct value key[COLUMNS_MOST];
    uint64_t hash = 0;
    struct row *row;

    for (int i = 0; i < t->columns; i++)
        if (in_key(t, i)) {
            key[i] = column_of(db, old, i);
            hash = hash * 31 + key[i].number + hash_bytes(key[i].bytes, key[i].size);
        }
    for (row = r->buckets[hash % r->bucket_count]; row; row = row->next_in_bucket)
        if (row->table == t && has_key(row, key))
            return;
    row = arena_alloc(&r->arena, sizeof *row + (size_t)t->columns * sizeof *row->old);
    *row = (struct row){ .table = t, .hash = hash, .existed = old };
    for (int i = 0; i < t->columns; i++)
        if (old || in_key(t, i)) {
            row->old[i] = column_of(db, old, i);
            r->bytes += row->old[i].size;
            if (row->old[i].size)
                row->old[i].bytes = arena_memdup(&r->arena, row->old[i].bytes, row->old[i].size);
        }
    r->bytes += ROW_HEADER_MAX + (size_t)t->columns * 2 * VALUE_HEADER_MAX;
    *r->tail = row;
    r->tail = &row->next;
    bucket_add(r, row);
    if (++r->rows > r->bucket_count)
        buckets_make(r, 4 * r->bucket_count);
}

/* Tables named local_* are not replicated: each node's own state and full-text index. */
static bool is_replicated(const char *database, const char *table)
{
    return strncmp(table, "local_", 6) != 0 && strncmp(table, "sqlite_", 7) != 0 &&
           strcmp(database, "main") == 0;
}

static void before_change(void *arg, sqlite3 *db, int op, const char *database, const char *table,
                          sqlite3_int64 old_rowid, sqlite3_int64 new_rowid)
{
    struct recorder *r = arg;

    if (strcmp(database, "temp") == 0)
        r->stand_in_rows++;
    if (!is_replicated(database, table))
        return;
    struct table *t = table_of(r->connection, table);
    check(t->key != 0); /* a follower finds rows by their primary key */
    if (op != SQLITE_INSERT)
        remember(r, t, true);
    if (op == SQLITE_DELETE)
        return;
    remember(r, t, false);
    for (int i = 0; i < t->columns; i++)
        r->bytes += column_of(db, false, i).size;
}

struct recorded recorder_totals(const struct recorder *r)
{
    return (struct recorded){ .rows = r->rows, .bytes = r->bytes, .stand_in_rows = r->stand_in_rows };
}

/* --- writing the changeset --- */

/* Seven bits in each byte, the highest first. The eighth bit says that another byte follows. */
static void put_length(struct buf *b, uint32_t n)
{
    for (int shift = 28; shift > 0; shift -= 7)
        if (n >> shift)
            buf_u8(b, (uint8_t)(n >> shift | 0x80));
    buf_u8(b, n & 0x7f);
}

static void put_values(struct buf *b, const struct table *t, const struct value *values, uint64_t wanted)
{
    for (int i = 0; i < t->columns; i++) {
        int type = wanted >> i & 1 ? values[i].type : OMITTED;
        buf_u8(b, (uint8_t)type);
        if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) {
            (void)buf_add(b, &(uint64_t){ htobe64(values[i].number) }, 8);
        } else if (type == SQLITE_TEXT || type == SQLITE_BLOB) {
            put_length(b, values[i].size);
            (void)buf_add(b, values[i].bytes, values[i].size);
        }
    }
}

static void put_table(struct buf *b, const struct table *t)
{
    buf_u8(b, 'T');
    put_length(b, (uint32_t)t->columns);
    for (int i = 0; i < t->columns; i++)
        buf_u8(b, in_key(t, i));
    (void)buf_add(b, t->name, strlen(t->name) + 1);
}

/* `now` NULL: the row does not exist now. */
static void put_difference(struct buf *b, const struct row *row, const struct value *now)
{
    const struct table *t = row->table;
    uint64_t changed = row->existed != (now != NULL) ? UINT64_MAX : 0;

    for (int i = 0; row->existed && now && i < t->columns; i++)
        changed |= (uint64_t)!value_equal(&row->old[i], &now[i]) << i;
    if (!changed)
        return;
    buf_u8(b, !row->existed ? SQLITE_INSERT : now ? SQLITE_UPDATE : SQLITE_DELETE);
    buf_u8(b, 0);
    if (row->existed)
        put_values(b, t, row->old, changed | t->key);
    if (now)
        put_values(b, t, now, changed);
}

static void put_row(struct recorder *r, const struct row *row)
{
    struct table *t = row->table;
    sqlite3_stmt *stmt = table_select(r->connection, t);
    struct value now[COLUMNS_MOST];

    for (int i = 0; i < t->columns; i++)
        if (in_key(t, i) && key_bind(stmt, i + 1, &row->old[i]) != SQLITE_OK)
            connection_die(r->connection->db, "binding the key of a changed row");
    bool exists = sqlite3_step(stmt) == SQLITE_ROW;
    for (int i = 0; exists && i < t->columns; i++)
        now[i] = value_of(sqlite3_column_value(stmt, i));
    put_difference(&r->changeset, row, exists ? now : NULL);
    if (sqlite3_reset(stmt) != SQLITE_OK)
        connection_die(r->connection->db, "reading a changed row");
}

/* Writes the rows of one table, from its first one on. Writes nothing if none of them differs. */
static void put_rows(struct recorder *r, const struct row *first)
{
    size_t before = r->changeset.length;

    put_table(&r->changeset, first->table);
    size_t begin = r->changeset.length;
    for (const struct row *row = first; row; row = row->next)
        if (row->table == first->table)
            put_row(r, row);
    if (r->changeset.length == begin)
        r->changeset.length = before;
}

static bool is_among(const struct table *t, const struct table **tables, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (tables[i] == t)
            return true;
    return false;
}

const struct buf *recorder_changeset(struct recorder *r)
{
    const struct table **written = NULL;
    size_t count = 0;

    buf_clear(&r->changeset);
    for (const struct row *row = r->first; row; row = row->next)
        if (!is_among(row->table, written, count)) {
            written = arena_grow(&r->arena, written, count, sizeof(struct table *));
            written[count++] = row->table;
            put_rows(r, row);
        }
    check(!buf_err(&r->changeset));
    return &r->changeset;
}

struct recorder *recorder_start(struct connection *c)
{
    struct recorder *r = calloc(1, sizeof *r);

    check(r != NULL);
    r->connection = c;
    r->tail = &r->first;
    arena_init(&r->arena);
    buf_init(&r->changeset, INT32_MAX);
    buckets_make(r, BUCKETS_FIRST);
    sqlite3_preupdate_hook(c->db, before_change, r);
    return r;
}

void recorder_stop(struct recorder *r)
{
    sqlite3_preupdate_hook(r->connection->db, NULL, NULL);
    arena_release(&r->arena);
    buf_free(&r->changeset);
    free(r);
}
