/* SPDX-License-Identifier: Apache-2.0 */
/* The history's rows in the table `counter`:
 *   downloader             the last id
 *   download_record_rows   its size, in the unit of `max_rows`
 *   download_record_from   it has all downloads since then, except in the gaps (period.c)
 *   download_record_cut    `max_rows` has removed downloads up to then (upkeep.c) */
#include "storage/meta/downloads/internal.h"

/* Returns the sum. */
static int64_t counter_increase(struct txn *t, const char *name, int64_t amount)
{
    check(
        sql_run(
            t,
            "INSERT INTO counter (name, value) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = value + ?2",
            name, amount) == OK);
    return sql_number(t, "SELECT value FROM counter WHERE name = ?", name);
}

int64_t downloader_ids_add(struct txn *t, int64_t count)
{
    return counter_increase(t, "downloader", count);
}

int64_t download_rows_add(struct txn *t, int64_t count)
{
    return counter_increase(t, "download_record_rows", count);
}
