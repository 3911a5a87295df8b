/* SPDX-License-Identifier: Apache-2.0 */
/* Queries with a single result: sql_exists, sql_number and sql_text of sql.h. */
#include "storage/meta/sql.h"

bool sql_has_row(struct sql *q)
{
    bool found = sql_row(q);

    sql_end(q);
    return found;
}

int64_t sql_first_number(struct sql *q)
{
    int64_t number = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return number;
}

const char *sql_first_text(struct sql *q, struct arena *a)
{
    const char *text = sql_row(q) ? sql_str(q, 0, a) : NULL;

    sql_end(q);
    return text;
}
