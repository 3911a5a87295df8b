/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/table.h: the columns and the key of a table, and statements for one of its rows. The writer
 * prepares each statement once and keeps it until the schema changes. For record.c and apply.c.
 * Errors: the process ends if SQLite fails. */
#ifndef STORAGE_META_TABLE_H
#define STORAGE_META_TABLE_H

#include "storage/meta/internal.h"

enum { COLUMNS_MOST = 63, UPDATES_MOST = 32 };

struct table {
    struct table *next;
    char *name;
    int columns;  /* 0: the replica has no such table */
    uint64_t key; /* bit i: column i is a part of the primary key */
    char *column[COLUMNS_MOST];
    sqlite3_stmt *select, *insert, *remove;
    struct update {
        uint64_t columns; /* the changed ones, as bits */
        sqlite3_stmt *stmt;
    } updates[UPDATES_MOST];
    unsigned update_count;
};

/* Belongs to the connection, and is valid until tables_forget. */
struct table *table_of(struct connection *c, const char *name);

/* In each statement, parameter i + 1 is the value of column i. Reset the statement after use. */
sqlite3_stmt *table_select(struct connection *c, struct table *t); /* by the key; all columns */
sqlite3_stmt *table_insert(struct connection *c, struct table *t);
sqlite3_stmt *table_remove(struct connection *c, struct table *t); /* only if all columns match */
/* Sets the `changed` columns, if they and the key have the values of the parameters from `columns` + 1 on.
 * NULL: the table has had too many different sets of columns. */
sqlite3_stmt *table_update(struct connection *c, struct table *t, uint64_t changed);

#endif
