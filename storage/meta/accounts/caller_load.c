/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up the requests of the busiest callers by minute. */
#include "pantera/meta/accounts/caller_load.h"

#include "storage/meta/sql.h"

void caller_loads_each(struct meta_reader *r, int64_t first_minute, int64_t limit,
                       void (*each)(const struct caller_load *load, void *arg), void *arg)
{
    struct sql *q = sql_query(r,
                              "SELECT caller, sum(requests), sum(rejected), sum(bytes) FROM caller_minute "
                              "WHERE minute >= ? GROUP BY caller ORDER BY 2 DESC, 1 LIMIT ?",
                              first_minute, limit);
    while (sql_row(q))
        each(&(struct caller_load){ sql_str(q, 0, NULL), sql_int(q, 1), sql_int(q, 2), sql_int(q, 3) }, arg);
    sql_end(q);
}

static int64_t number_at(const json_t *row, size_t index)
{
    return json_integer_value(json_array_get(row, index));
}

void caller_loads_store(struct txn *t, const json_t *callers)
{
    int64_t minute = txn_now(t) / 60000;

    for (size_t i = 0; i < json_array_size(callers) && i < CALLER_LOAD_REPORTED; i++) {
        const json_t *row = json_array_get(callers, i);
        const char *name = json_string_value(json_array_get(row, 0));
        if (name)
            check(sql_run(t,
                          "INSERT INTO caller_minute (minute, caller, requests, rejected, bytes) "
                          "VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE SET requests = requests + ?3, "
                          "rejected = rejected + ?4, bytes = bytes + ?5",
                          minute, name, number_at(row, 1), number_at(row, 2), number_at(row, 3)) == OK);
    }
    /* Minutes in the future come from a leader whose clock was wrong. */
    sql_run_repeatedly(
        t,
        "DELETE FROM caller_minute WHERE minute = (SELECT minute FROM caller_minute WHERE minute < ?1 "
        "UNION ALL SELECT minute FROM caller_minute WHERE minute > ?2)",
        minute - CALLER_LOAD_MINUTES, minute + 1);
}
