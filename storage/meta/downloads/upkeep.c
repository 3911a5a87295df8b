/* SPDX-License-Identifier: Apache-2.0 */
/* Merges batches, erases users, and keeps the history within its limits. A limit always removes the downloads
 * that were repeated longest ago. */
#include <sys/param.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/setting.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/downloads/internal.h"
#include "storage/meta/downloads/write.h"
#include "storage/meta/ops.h"

/* Most jobs have fetched their dependencies by then, so their set is written only once. */
enum { MERGE_AFTER_MS = 60 * 1000 };
/* To make room, a set loses this part of the history's length at once, instead of minute by minute. */
enum { TRIM_FRACTION = 32 };

/* --- merging --- */

/* Yields the downloader of the oldest batch if it has waited for ?2, even after the clock was set back. */
#define DUE_BATCH                                                                                            \
    "SELECT downloader_id FROM download_batch WHERE id = (SELECT min(id) FROM download_batch) "              \
    "AND abs(?1 - reported_ms) >= ?2"

/* Returns false if no batch has waited that long. */
static bool oldest_batch_merge(struct txn *t, int64_t wait_ms)
{
    struct sql *q = sql_query(t, DUE_BATCH, txn_now(t), wait_ms);
    bool is_due = sql_row(q);
    int64_t downloader_id = is_due ? sql_int(q, 0) : 0;
    sql_end(q);
    if (is_due)
        download_batches_merge(t, downloader_id);
    return is_due;
}

static bool merge_step(struct txn *t)
{
    while (oldest_batch_merge(t, MERGE_AFTER_MS))
        if (txn_spent(t))
            return true;
    return false;
}

/* --- downloaders and versions that nothing refers to --- */

#define OLDEST_ROW "SELECT min(last_ms) AS ms FROM download_record"
#define OLDEST_SET "SELECT min(oldest_ms) FROM download_set"
#define OLDEST_OF_ALL                                                                                        \
    "SELECT min(ms) FROM (" OLDEST_ROW " UNION ALL " OLDEST_SET                                              \
    " UNION ALL SELECT min(first_ms) FROM download_batch)"

/* Ends one of the queries above. Returns INT64_MAX if there is no such download. */
static int64_t oldest_time(struct sql *q)
{
    int64_t ms = sql_row(q) && !sql_null(q, 0) ? sql_int(q, 0) : INT64_MAX;

    sql_end(q);
    return ms;
}

/* A version's time is written only once a day, a node uses its id for DOWNLOAD_ID_VALID_MS, and a report can
 * be late by a day. So the id is unused three days after that time. */
static int64_t versions_unused_before(int64_t oldest_ms, int64_t settled_ms)
{
    return MIN(oldest_ms, settled_ms) - 3 * (int64_t)DAY_MS;
}

void download_version_keep(struct txn *t, int64_t version_id)
{
    check(sql_run(t,
                  "INSERT INTO download_use (version_id, used_ms) VALUES (?1, ?2) "
                  "ON CONFLICT DO UPDATE SET used_ms = ?2 WHERE used_ms < ?3",
                  version_id, txn_now(t), txn_now(t) - DAY_MS) == OK);
}

static void version_release(struct txn *t, int64_t version_id)
{
    if (sql_exists(t, "SELECT 1 FROM download_use WHERE version_id = ?", version_id))
        return;
    check(sql_run(t,
                  "DELETE FROM downloaded_version WHERE id = ?1 "
                  "AND NOT EXISTS (SELECT 1 FROM download_record WHERE version_id = ?1)",
                  version_id) == OK);
}

static bool unused_versions_step(struct txn *t, int64_t before_ms)
{
    do {
        struct sql *q = sql_query(t, "SELECT version_id FROM download_use WHERE used_ms < ?", before_ms);
        int64_t version_id = sql_first_number(q);
        if (!version_id)
            return false;
        check(sql_run(t, "DELETE FROM download_use WHERE version_id = ?", version_id) == OK);
        version_release(t, version_id);
    } while (!txn_spent(t));
    return true;
}

static bool unused_step(struct txn *t)
{
    int64_t oldest_ms = oldest_time(sql_txn(t, OLDEST_OF_ALL));

    return sql_run_repeatedly(
               t, "DELETE FROM downloader WHERE id = (SELECT id FROM downloader WHERE last_ms < ?)",
               oldest_ms) ||
           unused_versions_step(t, versions_unused_before(oldest_ms, txn_settled(t)));
}

/* --- limits --- */

int64_t download_oldest_kept_ms(const json_t *settings, int64_t now_ms)
{
    return now_ms - arg_int(settings, "keep_days", DOWNLOAD_KEEP_DAYS) * DAY_MS;
}

/* This and the next function return the time of the latest download that they have removed. */
static int64_t oldest_row_remove(struct txn *t)
{
    struct sql *q = sql_query(
        t, "SELECT version_id, downloader_id, last_ms FROM download_record ORDER BY last_ms LIMIT 1");

    check(sql_row(q));
    int64_t version_id = sql_int(q, 0), downloader_id = sql_int(q, 1), last_ms = sql_int(q, 2);
    sql_end(q);
    check(sql_run(t, "DELETE FROM download_record WHERE version_id = ? AND downloader_id = ?", version_id,
                  downloader_id) == OK);
    download_rows_add(t, -1);
    version_release(t, version_id);
    return last_ms;
}

static int64_t oldest_set_trim(struct txn *t, int64_t before_ms)
{
    int64_t set_id = sql_first_number(sql_txn(t, "SELECT id FROM download_set ORDER BY oldest_ms LIMIT 1"));

    return download_set_trim(t, set_id, before_ms);
}

/* Returns false if the history is within its limits. */
static bool oldest_remove(struct txn *t, int64_t kept_ms, int64_t max_rows)
{
    int64_t row_ms = oldest_time(sql_txn(t, OLDEST_ROW));
    int64_t set_ms = oldest_time(sql_txn(t, OLDEST_SET));
    int64_t oldest_ms = MIN(row_ms, set_ms);
    bool has_expired = oldest_ms < kept_ms;

    if (!has_expired && download_rows_add(t, 0) <= max_rows)
        return false;
    if (oldest_ms == INT64_MAX)
        return oldest_batch_merge(t, 0);
    int64_t before_ms = has_expired ? kept_ms : oldest_ms + MAX((txn_now(t) - oldest_ms) / TRIM_FRACTION, 1);
    int64_t removed_ms = row_ms <= set_ms ? oldest_row_remove(t) : oldest_set_trim(t, before_ms);
    download_period_begin_after(t, removed_ms);
    if (!has_expired)
        check(sql_run(t,
                      "INSERT INTO counter (name, value) VALUES ('download_record_cut', ?1) "
                      "ON CONFLICT DO UPDATE SET value = max(value, ?1)",
                      removed_ms) == OK);
    return true;
}

bool download_limits_apply(struct txn *t, const json_t *settings, int64_t rows_before)
{
    int64_t kept_ms = download_oldest_kept_ms(settings, txn_settled(t));
    bool is_spent = false;

    while (!is_spent && oldest_remove(t, kept_ms, arg_int(settings, "max_rows", DOWNLOAD_MAX_ROWS)))
        is_spent = txn_spent(t) && download_rows_add(t, 0) <= rows_before;
    return unused_step(t) || content_history_trim(t, kept_ms) || is_spent;
}

/* --- erasure --- */

static bool erasure_step(struct txn *t)
{
    return sql_run_repeatedly(t, "DELETE FROM downloader WHERE id = (SELECT d.id FROM download_erasure e "
                                 "CROSS JOIN downloader d ON d.user = e.user AND +d.id <= e.last_id)") ||
           sql_run_repeatedly(
               t, "DELETE FROM download_erasure WHERE user = (SELECT user FROM download_erasure)");
}

void downloads_erase_user(struct txn *t, const char *user)
{
    check(sql_run(t,
                  "INSERT INTO download_erasure (user, last_id) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET "
                  "last_id = ?2",
                  user, downloader_ids_add(t, 0)) == OK);
    erasure_step(t);
}

/* --- the sweep: each step returns true if more may be left --- */

bool download_sweep_due(struct meta_reader *r, int64_t settled_ms)
{
    const json_t *settings = setting_now(r, "downloads");
    int64_t oldest_ms = oldest_time(sql_read(r, OLDEST_OF_ALL));

    /* The nodes' reports apply the limit of age too, so a sweep is needed only if they fall behind. */
    int64_t overdue_ms = download_oldest_kept_ms(settings, settled_ms) - DOWNLOAD_HEARTBEAT_MS;
    if (oldest_ms < overdue_ms || content_history_has_older(r, overdue_ms))
        return true;
    struct sql *q = sql_query(r,
                              "SELECT 1 FROM download_erasure UNION ALL "
                              "SELECT 1 FROM downloader WHERE last_ms < ? UNION ALL "
                              "SELECT 1 FROM counter WHERE name = 'download_record_rows' AND value > ?",
                              oldest_ms, arg_int(settings, "max_rows", DOWNLOAD_MAX_ROWS));
    if (sql_first_number(q))
        return true;
    q = sql_query(r, "SELECT 1 FROM (" DUE_BATCH ") UNION ALL SELECT 1 FROM download_use WHERE used_ms < ?3",
                  clock_wall_ms(), (int64_t)MERGE_AFTER_MS, versions_unused_before(oldest_ms, settled_ms));
    return sql_first_number(q) != 0;
}

enum err op_download_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *settings = json_in(txn_arena(t), setting_of(t, "downloads"));
    bool more = erasure_step(t) || merge_step(t) || download_limits_apply(t, settings, INT64_MAX);

    *ret_result = json_pack("{s:b}", "more", more);
    return OK;
}
