/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the period for which the history is complete, from the nodes' reports and the gaps between them.
 *
 * A *reporter* is one process of a node, which its `incarnation` tells from earlier ones. It has reported all
 * downloads up to its `complete_ms`, so the period ends at the earliest of these times. A *gap* is a stretch
 * of time from which some of a node's downloads may be missing. */
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/setting.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/downloads/internal.h"
#include "storage/meta/downloads/write.h"
#include "storage/meta/ops.h"

enum { GAPS_MAX = 100, SILENT_MS = 2 * DOWNLOAD_HEARTBEAT_MS };

void download_period_begin_after(struct txn *t, int64_t ms)
{
    check(sql_run(t, "UPDATE counter SET value = ?1 + 1 WHERE name = 'download_record_from' AND value <= ?1",
                  ms) == OK);
}

/* Gaps that nearly touch become one. Beyond GAPS_MAX, the period begins after the oldest gap. */
void download_gap_add(struct txn *t, const struct download_gap *gap)
{
    check(sql_run(t,
                  "UPDATE download_gap SET from_ms = min(from_ms, ?1), until_ms = max(until_ms, ?2) "
                  "WHERE node = ?3 AND reason = ?4 AND until_ms + ?5 >= ?1",
                  gap->from_ms, gap->until_ms, gap->node, gap->reason, DOWNLOAD_HEARTBEAT_MS) == OK);
    if (sql_changes(t))
        return;
    check(sql_run(t, "INSERT INTO download_gap (node, from_ms, until_ms, reason) VALUES (?, ?, ?, ?)",
                  gap->node, gap->from_ms, gap->until_ms, gap->reason) == OK);
    int64_t last_old_id = sql_last_id(t) - GAPS_MAX;
    struct sql *q = sql_query(t, "SELECT max(until_ms) FROM download_gap WHERE id <= ?", last_old_id);
    download_period_begin_after(t, sql_first_number(q));
    check(sql_run(t, "DELETE FROM download_gap WHERE id <= ?", last_old_id) == OK);
}

void download_reporters_lose(struct txn *t, int64_t node, int64_t now_ms)
{
    /* In an old copy of the metadata, a stopped node may have run again. */
    struct sql *q = sql_query(
        t, "SELECT node, complete_ms FROM download_reporter WHERE ?1 = 0 OR (node = ?1 AND NOT stopped)",
        node);
    while (sql_row(q))
        download_gap_add(t, &(struct download_gap){ .node = sql_int(q, 0),
                                                    .from_ms = sql_int(q, 1),
                                                    .until_ms = now_ms,
                                                    .reason = "unreported" });
    sql_end(q);
    check(sql_run(t, "DELETE FROM download_reporter WHERE ?1 IN (0, node)", node) == OK);
}

/* A member that has not reported for a day is gone, for example after the recovery of the cluster. */
static void silent_reporter_lose(struct txn *t)
{
    struct sql *q = sql_query(t, "SELECT node FROM download_reporter WHERE NOT stopped AND complete_ms < ?",
                              txn_settled(t) - DAY_MS);

    int64_t node = sql_first_number(q);
    if (node)
        download_reporters_lose(t, node, txn_now(t));
}

enum report_standing download_reporter_advance(struct txn *t, const json_t *args, int64_t complete_ms)
{
    int64_t node = arg_int(args, "node", 0), sequence = arg_int(args, "sequence", 0);
    const char *incarnation = arg_text(args, "incarnation");

    silent_reporter_lose(t);
    struct sql *q = sql_query(t, "SELECT sequence FROM download_reporter WHERE node = ? AND incarnation = ?",
                              node, incarnation);
    int64_t applied = sql_first_number(q);
    if (sequence <= applied)
        return REPORT_REPEATED;
    if (!applied)
        download_reporters_lose(t, node, txn_now(t));
    q = sql_query(t, "SELECT 1 FROM excluded_member WHERE id = ?", node);
    bool has_ended = sql_first_number(q) || json_flag_at(args, "stopped");
    check(sql_run(t,
                  "INSERT INTO download_reporter (node, incarnation, sequence, complete_ms, stopped) "
                  "VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE SET sequence = ?3, complete_ms = ?4, "
                  "stopped = ?5",
                  node, incarnation, sequence, complete_ms, has_ended) == OK);
    check(sql_run(t, "INSERT OR IGNORE INTO counter (name, value) VALUES ('download_record_from', ?)",
                  txn_now(t)) == OK);
    return applied ? REPORT_NEXT : REPORT_FIRST;
}

bool download_history_is_shortened(struct meta_reader *r, int64_t now_ms)
{
    int64_t cut_ms =
        sql_first_number(sql_read(r, "SELECT value FROM counter WHERE name = 'download_record_cut'"));

    return cut_ms && cut_ms >= download_oldest_kept_ms(setting_now(r, "downloads"), now_ms);
}

struct download_period download_period_get(struct meta_reader *r, struct arena *a, int64_t now_ms,
                                           const char *unreachable)
{
    struct download_period period = { 0 };

    period.is_shortened = download_history_is_shortened(r, now_ms);
    struct sql *q = sql_query(r, "SELECT value, max(value, (SELECT ifnull(min(complete_ms), 0) "
                                 "FROM download_reporter WHERE NOT stopped)) "
                                 "FROM counter WHERE name = 'download_record_from'");
    if (sql_row(q)) {
        period.from_ms = sql_int(q, 0);
        period.until_ms = sql_int(q, 1);
    }
    sql_end(q);
    q = sql_query(r,
                  "SELECT node, from_ms, until_ms, reason FROM download_gap WHERE until_ms >= ?1 UNION ALL "
                  "SELECT node, complete_ms, 0, 'silent' FROM download_reporter "
                  "WHERE NOT stopped AND (complete_ms < ?2 OR node IN (SELECT value FROM json_each(?3))) "
                  "UNION ALL SELECT value, ?1, 0, 'silent' FROM json_each(?3) WHERE value NOT IN "
                  "(SELECT node FROM download_reporter UNION SELECT id FROM excluded_member) ORDER BY 2 DESC",
                  period.from_ms, now_ms - SILENT_MS, unreachable);
    while (sql_row(q)) {
        struct download_gap gap = { .node = sql_int(q, 0),
                                    .from_ms = sql_int(q, 1),
                                    .until_ms = sql_int(q, 2),
                                    .reason = sql_str(q, 3, a),
                                    .next = period.gaps };
        period.gaps = arena_memdup(a, &gap, sizeof gap);
    }
    sql_end(q);
    return period;
}
