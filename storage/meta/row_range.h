/* SPDX-License-Identifier: Apache-2.0 */
/* Divides any table into ranges of rows, by its primary key, for work in small steps.
 * A key is a list of SQL literals, such as 7,'a/b'. Texts are in the arena of the transaction.
 * Errors: the process ends if SQLite fails. */
#ifndef STORAGE_META_ROW_RANGE_H
#define STORAGE_META_ROW_RANGE_H

#include "storage/meta/internal.h"

struct row_range {
    const char *where; /* the condition that selects the rows */
    const char *last;  /* the key of the last row; NULL: the range reaches to the end of the table */
};

/* The next `rows` rows behind the key `after`, or from the first row if that is NULL. NOT_FOUND: there is no
 * such table with a primary key. BAD_REQUEST: `after` does not fit it. */
enum err row_range_next(struct txn *t, const char *table, const char *after, int rows, struct row_range *ret,
                        struct why *why);

#endif
