/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the shape of a table from the schema, and writes the statements for its rows. */
#include "storage/meta/table.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"

enum { STATEMENT_MOST = 16384 };

void tables_forget(struct connection *c)
{
    while (c->tables) {
        struct table *t = c->tables;
        c->tables = t->next;
        sqlite3_finalize(t->select);
        sqlite3_finalize(t->insert);
        sqlite3_finalize(t->remove);
        for (unsigned i = 0; i < t->update_count; i++)
            sqlite3_finalize(t->updates[i].stmt);
        for (int i = 0; i < t->columns; i++)
            free(t->column[i]);
        free(t->name);
        free(t);
    }
}

static struct table *table_load(struct connection *c, const char *name)
{
    struct table *t = calloc(1, sizeof *t);
    sqlite3_stmt *stmt;

    check(t && (t->name = strdup(name)));
    if (sqlite3_prepare_v2(c->db, "SELECT name, pk > 0 FROM pragma_table_info(?)", -1, &stmt, NULL) !=
        SQLITE_OK)
        connection_die(c->db, "table_info");
    sqlite3_bind_text(stmt, 1, name, -1, SQLITE_STATIC);
    while (sqlite3_step(stmt) == SQLITE_ROW) {
        check(t->columns < COLUMNS_MOST && sqlite3_column_text(stmt, 0));
        t->column[t->columns] = strdup((const char *)sqlite3_column_text(stmt, 0));
        check(t->column[t->columns] != NULL);
        t->key |= (uint64_t)(sqlite3_column_int(stmt, 1) != 0) << t->columns;
        t->columns++;
    }
    if (sqlite3_finalize(stmt) != SQLITE_OK)
        connection_die(c->db, "table_info");
    t->next = c->tables;
    c->tables = t;
    return t;
}

struct table *table_of(struct connection *c, const char *name)
{
    for (struct table *t = c->tables; t; t = t->next)
        if (strcmp(t->name, name) == 0)
            return t;
    return table_load(c, name);
}

/* --- statements --- */

static sqlite3_stmt *compile(struct connection *c, struct buf *text)
{
    sqlite3_stmt *stmt;

    check(!buf_err(text));
    if (sqlite3_prepare_v3(c->db, text->data, -1, SQLITE_PREPARE_PERSISTENT, &stmt, NULL) != SQLITE_OK)
        connection_die(c->db, text->data);
    buf_free(text);
    return stmt;
}

sqlite3_stmt *table_insert(struct connection *c, struct table *t)
{
    struct buf text;

    if (t->insert)
        return t->insert;
    buf_init(&text, STATEMENT_MOST);
    (void)buf_printf(&text, "INSERT INTO \"%s\" (", t->name);
    for (int i = 0; i < t->columns; i++)
        (void)buf_printf(&text, "%s\"%s\"", i ? ", " : "", t->column[i]);
    (void)buf_puts(&text, ") VALUES (");
    for (int i = 0; i < t->columns; i++)
        (void)buf_printf(&text, "%s?%d", i ? ", " : "", i + 1);
    (void)buf_puts(&text, ")");
    return t->insert = compile(c, &text);
}

/* A key is never NULL, so its columns can use "=" and their index; others need IS. */
static void put_where(struct buf *text, const struct table *t, uint64_t columns, int base)
{
    const char *word = " WHERE ";

    for (int i = 0; i < t->columns; i++)
        if (columns >> i & 1) {
            (void)buf_printf(text, "%s\"%s\" %s ?%d", word, t->column[i], t->key >> i & 1 ? "=" : "IS",
                             base + i + 1);
            word = " AND ";
        }
}

sqlite3_stmt *table_select(struct connection *c, struct table *t)
{
    struct buf text;

    if (t->select)
        return t->select;
    buf_init(&text, STATEMENT_MOST);
    (void)buf_printf(&text, "SELECT * FROM \"%s\"", t->name);
    put_where(&text, t, t->key, 0);
    return t->select = compile(c, &text);
}

sqlite3_stmt *table_remove(struct connection *c, struct table *t)
{
    struct buf text;

    if (t->remove)
        return t->remove;
    buf_init(&text, STATEMENT_MOST);
    (void)buf_printf(&text, "DELETE FROM \"%s\"", t->name);
    put_where(&text, t, UINT64_MAX, 0);
    return t->remove = compile(c, &text);
}

sqlite3_stmt *table_update(struct connection *c, struct table *t, uint64_t changed)
{
    const char *word = " SET ";
    struct update *u;
    struct buf text;

    for (unsigned i = 0; i < t->update_count; i++)
        if (t->updates[i].columns == changed)
            return t->updates[i].stmt;
    if (t->update_count == UPDATES_MOST)
        return NULL;
    buf_init(&text, STATEMENT_MOST);
    (void)buf_printf(&text, "UPDATE \"%s\"", t->name);
    for (int i = 0; i < t->columns; i++)
        if (changed >> i & 1) {
            (void)buf_printf(&text, "%s\"%s\" = ?%d", word, t->column[i], i + 1);
            word = ", ";
        }
    put_where(&text, t, t->key | changed, t->columns);
    u = &t->updates[t->update_count++];
    *u = (struct update){ changed, compile(c, &text) };
    return u->stmt;
}
