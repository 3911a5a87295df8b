/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/apply.c: applies a log entry's changeset to the replica, with statements that are
 * prepared once. sqlite3changeset_apply prepares them again for each entry, which is most of the
 * cost of a small entry, and it fails on rows that swap a unique value. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "storage/meta/table.h"

/* True if the changeset has as many columns as the table, and the same key. */
static bool table_fits(const struct table *t, sqlite3_changeset_iter *change, int columns)
{
    unsigned char *key;
    int n;

    if (t->columns != columns || sqlite3changeset_pk(change, &key, &n) != SQLITE_OK || n != columns)
        return false;
    for (int i = 0; i < n; i++)
        if ((key[i] != 0) != (t->key >> i & 1))
            return false;
    return true;
}

static void bind(struct connection *c, sqlite3_stmt *stmt, int at, sqlite3_value *value)
{
    if (sqlite3_bind_value(stmt, at, value) != SQLITE_OK)
        connection_die(c->db, "binding a change");
}

/* Binds the change's values and returns its statement. NULL: only the second way can do it. */
static sqlite3_stmt *prepare(struct connection *c, struct table *t, sqlite3_changeset_iter *change, int op)
{
    sqlite3_value *olds[COLUMNS_MOST] = { 0 }, *news[COLUMNS_MOST] = { 0 };
    sqlite3_stmt *stmt;
    uint64_t changed = 0;

    for (int i = 0; i < t->columns; i++) {
        if (op != SQLITE_INSERT)
            sqlite3changeset_old(change, i, &olds[i]);
        if (op != SQLITE_DELETE)
            sqlite3changeset_new(change, i, &news[i]);
        changed |= (uint64_t)(news[i] != NULL && !(t->key >> i & 1)) << i;
    }
    stmt = op == SQLITE_INSERT   ? table_insert(c, t)
           : op == SQLITE_DELETE ? table_remove(c, t)
           : changed             ? table_update(c, t, changed)
                                 : NULL;
    for (int i = 0; stmt && i < t->columns; i++) {
        if (op == SQLITE_INSERT || (op == SQLITE_UPDATE && changed >> i & 1))
            bind(c, stmt, i + 1, news[i]);
        if (op == SQLITE_DELETE)
            bind(c, stmt, i + 1, olds[i]);
        else if (op == SQLITE_UPDATE && (t->key | changed) >> i & 1)
            bind(c, stmt, t->columns + i + 1, olds[i]);
    }
    return stmt;
}

/* False: the row is missing, or in the way. */
static bool run(struct connection *c, sqlite3_stmt *stmt)
{
    int status = sqlite3_step(stmt);

    if (status != SQLITE_DONE && (status & 0xff) != SQLITE_CONSTRAINT)
        connection_die(c->db, "applying a change");
    sqlite3_reset(stmt);
    sqlite3_clear_bindings(stmt);
    return status == SQLITE_DONE && sqlite3_changes(c->db) == 1;
}

static bool apply_one(struct connection *c, sqlite3_changeset_iter *change)
{
    const char *table;
    int columns, op, indirect;

    if (sqlite3changeset_op(change, &table, &columns, &op, &indirect) != SQLITE_OK)
        return false;
    struct table *t = table_of(c, table);
    sqlite3_stmt *stmt = table_fits(t, change, columns) ? prepare(c, t, change, op) : NULL;
    return stmt && run(c, stmt);
}

/* False: the second way must decide. */
static bool apply_all(struct connection *c, const void *data, size_t size)
{
    sqlite3_changeset_iter *change;
    bool applied = true;

    check(sqlite3changeset_start(&change, (int)size, (void *)(uintptr_t)data) == SQLITE_OK);
    while (applied && sqlite3changeset_next(change) == SQLITE_ROW)
        applied = apply_one(c, change);
    return sqlite3changeset_finalize(change) == SQLITE_OK && applied;
}

/* --- the second way, if rows swap a unique value: delete all old rows, insert all new ones --- */

struct late { /* an updated row: deleted, not inserted again yet */
    struct late *next;
    struct table *table;
    sqlite3_value *values[COLUMNS_MOST];
};

/* The statement that stands on this replica's row with the change's key; reset it. NULL: there is no such
 * row. */
static sqlite3_stmt *row_find(struct connection *c, struct table *t, sqlite3_changeset_iter *change, int op)
{
    sqlite3_stmt *stmt = table_select(c, t);

    for (int i = 0; i < t->columns; i++) {
        sqlite3_value *value = NULL;
        if (op == SQLITE_INSERT)
            sqlite3changeset_new(change, i, &value);
        else
            sqlite3changeset_old(change, i, &value);
        if (t->key >> i & 1 && value)
            bind(c, stmt, i + 1, value);
    }
    if (sqlite3_step(stmt) == SQLITE_ROW)
        return stmt;
    if (sqlite3_reset(stmt) != SQLITE_OK)
        connection_die(c->db, "reading a changed row");
    return NULL;
}

/* Deletes a row that the change updates, and adds its new values to `list`. Nodes can take different ways for
 * one entry, so this compares the old values as the first way does. */
static bool late_add(struct connection *c, struct table *t, sqlite3_changeset_iter *change,
                     struct late **list)
{
    sqlite3_stmt *row = row_find(c, t, change, SQLITE_UPDATE);
    sqlite3_value *value;

    if (!row)
        return false;
    struct late *late = calloc(1, sizeof *late);
    check(late != NULL);
    *late = (struct late){ .next = *list, .table = t };
    *list = late;
    for (int i = 0; i < t->columns; i++) {
        if (sqlite3changeset_old(change, i, &value) != SQLITE_OK || !value)
            value = sqlite3_column_value(row, i);
        bind(c, table_remove(c, t), i + 1, value);
        if (sqlite3changeset_new(change, i, &value) != SQLITE_OK || !value)
            value = sqlite3_column_value(row, i);
        late->values[i] = sqlite3_value_dup(value);
        check(late->values[i] != NULL);
    }
    sqlite3_reset(row);
    return run(c, table_remove(c, t));
}

static bool late_insert(struct connection *c, struct late *late)
{
    sqlite3_stmt *stmt = table_insert(c, late->table);

    for (int i = 0; i < late->table->columns; i++) {
        bind(c, stmt, i + 1, late->values[i]);
        sqlite3_value_free(late->values[i]);
    }
    free(late);
    return run(c, stmt);
}

/* The first pass deletes, the second inserts. Updated rows go to `late` in the first pass. */
static bool pass(struct connection *c, const void *data, size_t size, bool inserts, struct late **late)
{
    sqlite3_changeset_iter *change;
    const char *table;
    int columns, op, indirect;
    bool fits = true;

    check(sqlite3changeset_start(&change, (int)size, (void *)(uintptr_t)data) == SQLITE_OK);
    while (fits && sqlite3changeset_next(change) == SQLITE_ROW) {
        sqlite3changeset_op(change, &table, &columns, &op, &indirect);
        struct table *t = table_of(c, table);
        if (!table_fits(t, change, columns))
            fits = false;
        else if (op == SQLITE_UPDATE && !inserts)
            fits = late_add(c, t, change, late);
        else if (op != SQLITE_UPDATE && (op == SQLITE_INSERT) == inserts)
            fits = run(c, prepare(c, t, change, op));
        if (!fits)
            log_error("storage",
                      "cannot apply a change to this node's database replica (table %s, operation %d)", table,
                      op);
    }
    return sqlite3changeset_finalize(change) == SQLITE_OK && fits;
}

static bool apply_apart(struct connection *c, const void *data, size_t size)
{
    struct late *late = NULL;
    bool fits = pass(c, data, size, false, &late);

    while (late) {
        struct late *one = late;
        late = one->next;
        fits = late_insert(c, one) && fits;
    }
    return fits && pass(c, data, size, true, NULL);
}

bool apply_changeset(struct connection *c, const void *data, size_t size, const char *undo)
{
    if (size == 0 || apply_all(c, data, size))
        return true;
    connection_exec(c->db, undo);
    if (apply_apart(c, data, size))
        return true;
    connection_exec(c->db, undo);
    return false;
}

uint64_t changeset_rows_digest(struct connection *c, const void *data, size_t size)
{
    sqlite3_changeset_iter *change;
    const char *table;
    int columns, op, indirect;
    uint64_t digest = 0;

    check(sqlite3changeset_start(&change, (int)size, (void *)(uintptr_t)data) == SQLITE_OK);
    while (sqlite3changeset_next(change) == SQLITE_ROW) {
        sqlite3changeset_op(change, &table, &columns, &op, &indirect);
        struct table *t = table_of(c, table);
        sqlite3_stmt *row = table_fits(t, change, columns) ? row_find(c, t, change, op) : NULL;
        digest += row ? row_digest(row) : 0;
        sqlite3_reset(row);
    }
    sqlite3changeset_finalize(change);
    return digest;
}
