/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/apply.c: applies a log entry's changeset to the replica, with statements that are
 * prepared once. sqlite3changeset_apply prepares them again for each entry, which is most of the
 * cost of a small entry, and it fails on rows that swap a unique value. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

enum applied { APPLIED, NOT_OURS, DIVERGED };

static enum applied apply_one(struct connection *c, sqlite3_changeset_iter *change)
{
    struct table *t;
    sqlite3_stmt *stmt;
    const char *table;
    int columns, op, indirect, status;

    if (sqlite3changeset_op(change, &table, &columns, &op, &indirect) != SQLITE_OK)
        return DIVERGED;
    t = table_of(c, table);
    if (!table_fits(t, change, columns) || !(stmt = prepare(c, t, change, op)))
        return NOT_OURS;
    status = sqlite3_step(stmt);
    sqlite3_reset(stmt);
    sqlite3_clear_bindings(stmt);
    if ((status & 0xff) == SQLITE_CONSTRAINT)
        return NOT_OURS;
    if (status != SQLITE_DONE)
        connection_die(c->db, "applying a change");
    if (sqlite3_changes(c->db) == 1)
        return APPLIED;
    log_error("storage", "changeset does not fit the replica: table %s, operation %d", table, op);
    return DIVERGED;
}

static enum applied apply_all(struct connection *c, const void *data, size_t size)
{
    sqlite3_changeset_iter *change;
    enum applied result = APPLIED;

    if (sqlite3changeset_start(&change, (int)size, (void *)(uintptr_t)data) != SQLITE_OK)
        return DIVERGED;
    while (result == APPLIED && sqlite3changeset_next(change) == SQLITE_ROW)
        result = apply_one(c, change);
    return sqlite3changeset_finalize(change) == SQLITE_OK ? result : DIVERGED;
}

/* --- the second way, if rows swap a unique value: delete all old rows, insert all new ones --- */

struct late { /* an updated row: deleted, not inserted again yet */
    struct late *next;
    struct table *table;
    sqlite3_value *values[COLUMNS_MOST];
};

/* Ends the process and leaves a file for the next start: see META_DIVERGED. */
static void diverged(struct connection *c)
{
    const char *file = sqlite3_db_filename(c->db, "main"), *slash = strrchr(file, '/');
    char path[4096];
    snprintf(path, sizeof path, "%.*s/" META_DIVERGED, slash ? (int)(slash - file) : 1, slash ? file : ".");
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
    connection_die(c->db, "the replica does not fit the log; a member of a cluster fetches a copy when it "
                          "is started again");
}

static void run(struct connection *c, sqlite3_stmt *stmt)
{
    int status = sqlite3_step(stmt);

    if (status != SQLITE_DONE || sqlite3_changes(c->db) != 1)
        diverged(c);
    sqlite3_reset(stmt);
    sqlite3_clear_bindings(stmt);
}

/* Deletes a row that the change updates, and returns its new values. */
static struct late *late_new(struct connection *c, struct table *t, sqlite3_changeset_iter *change)
{
    struct late *late = calloc(1, sizeof *late);
    sqlite3_value *value;
    sqlite3_stmt *stmt = table_select(c, t);

    check(late != NULL);
    late->table = t;
    for (int i = 0; i < t->columns; i++)
        if (t->key >> i & 1 && sqlite3changeset_old(change, i, &value) == SQLITE_OK)
            bind(c, stmt, i + 1, value);
    if (sqlite3_step(stmt) != SQLITE_ROW)
        diverged(c);
    for (int i = 0; i < t->columns; i++) {
        bind(c, table_remove(c, t), i + 1, sqlite3_column_value(stmt, i));
        if (sqlite3changeset_new(change, i, &value) != SQLITE_OK || !value)
            value = sqlite3_column_value(stmt, i);
        late->values[i] = sqlite3_value_dup(value);
        check(late->values[i] != NULL);
    }
    sqlite3_reset(stmt);
    run(c, table_remove(c, t));
    return late;
}

static void late_insert(struct connection *c, struct late *late)
{
    sqlite3_stmt *stmt = table_insert(c, late->table);

    for (int i = 0; i < late->table->columns; i++) {
        bind(c, stmt, i + 1, late->values[i]);
        sqlite3_value_free(late->values[i]);
    }
    run(c, stmt);
    free(late);
}

/* The first pass deletes, the second inserts. Updated rows go to `late` in the first pass. */
static void pass(struct connection *c, const void *data, size_t size, bool inserts, struct late **late)
{
    sqlite3_changeset_iter *change;
    const char *table;
    int columns, op, indirect;

    if (sqlite3changeset_start(&change, (int)size, (void *)(uintptr_t)data) != SQLITE_OK)
        diverged(c);
    while (sqlite3changeset_next(change) == SQLITE_ROW) {
        sqlite3changeset_op(change, &table, &columns, &op, &indirect);
        struct table *t = table_of(c, table);
        if (!table_fits(t, change, columns))
            log_fatal("storage", "an entry has changes for table %s that do not fit this replica", table);
        if (op == SQLITE_UPDATE && !inserts) {
            struct late *one = late_new(c, t, change);
            one->next = *late;
            *late = one;
        } else if (op != SQLITE_UPDATE && (op == SQLITE_INSERT) == inserts) {
            run(c, prepare(c, t, change, op));
        }
    }
    if (sqlite3changeset_finalize(change) != SQLITE_OK)
        diverged(c);
}

static void apply_apart(struct connection *c, const void *data, size_t size)
{
    struct late *late = NULL;

    pass(c, data, size, false, &late);
    while (late) {
        struct late *one = late;
        late = one->next;
        late_insert(c, one);
    }
    pass(c, data, size, true, NULL);
}

void apply_changeset(struct connection *c, const void *data, size_t size)
{
    enum applied result = size ? apply_all(c, data, size) : APPLIED;

    if (result == DIVERGED)
        diverged(c);
    if (result == APPLIED)
        return;
    connection_exec(c->db, "ROLLBACK; BEGIN IMMEDIATE");
    apply_apart(c, data, size);
}
