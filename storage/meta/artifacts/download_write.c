/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the record of downloads, and keeps it within its limits. Its counters:
 *   download_record_from   the record has all downloads since then, except in the gaps
 *   download_record_rows   the size of the table download_record
 *   downloader             the last id */
#include "storage/meta/artifacts/download_write.h"

#include <string.h>
#include <sys/param.h>

#include "pantera/base/json.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/artifacts/download_record.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/setting.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

enum { GAPS_MAX = 100, ERASED_DOWNLOADER = 0 };

/* Ends the query. 0: it has no row. */
static int64_t first_number(struct sql *q)
{
    int64_t number = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return number;
}

/* Returns the sum. */
static int64_t counter_increase(struct txn *t, const char *name, int64_t amount)
{
    check(
        sql_do(
            t,
            "INSERT INTO counter (name, value) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET value = value + ?2",
            "si", name, amount) == OK);
    struct sql *q = sql_txn(t, "SELECT value FROM counter WHERE name = ?");
    sql_bind(q, "s", name);
    return first_number(q);
}

/* --- the complete period --- */

static void period_begin_after(struct txn *t, int64_t ms)
{
    check(sql_do(t, "UPDATE counter SET value = ?1 + 1 WHERE name = 'download_record_from' AND value <= ?1",
                 "i", ms) == OK);
}

/* Gaps that nearly touch become one. Beyond GAPS_MAX, the period begins after the oldest gap. */
static void gap_add(struct txn *t, const struct download_gap *gap)
{
    check(sql_do(t,
                 "UPDATE download_gap SET from_ms = min(from_ms, ?1), until_ms = max(until_ms, ?2) "
                 "WHERE node = ?3 AND reason = ?4 AND until_ms + ?5 >= ?1",
                 "iiisi", gap->from_ms, gap->until_ms, gap->node, gap->reason,
                 (int64_t)DOWNLOAD_HEARTBEAT_MS) == OK);
    if (sql_changes(t))
        return;
    check(sql_do(t, "INSERT INTO download_gap (node, from_ms, until_ms, reason) VALUES (?, ?, ?, ?)", "iiis",
                 gap->node, gap->from_ms, gap->until_ms, gap->reason) == OK);
    int64_t last_old_id = sql_last_id(t) - GAPS_MAX;
    struct sql *q = sql_txn(t, "SELECT max(until_ms) FROM download_gap WHERE id <= ?");
    sql_bind(q, "i", last_old_id);
    period_begin_after(t, first_number(q));
    check(sql_do(t, "DELETE FROM download_gap WHERE id <= ?", "i", last_old_id) == OK);
}

void download_reporters_lose(struct txn *t, int64_t node, int64_t now_ms)
{
    if (!txn_has(t, "download_record"))
        return;
    /* In an old copy of the metadata, a stopped node may have run again. */
    struct sql *q = sql_txn(
        t, "SELECT node, complete_ms FROM download_reporter WHERE ?1 = 0 OR (node = ?1 AND NOT stopped)");
    sql_bind(q, "i", node);
    while (sql_row(q))
        gap_add(t, &(struct download_gap){ .node = sql_int(q, 0),
                                           .from_ms = sql_int(q, 1),
                                           .until_ms = now_ms,
                                           .reason = "unreported" });
    sql_end(q);
    check(sql_do(t, "DELETE FROM download_reporter WHERE ?1 IN (0, node)", "i", node) == OK);
}

/* A member that has not reported for a day is gone, for example after the recovery of the cluster. */
static void silent_reporter_lose(struct txn *t)
{
    struct sql *q = sql_txn(t, "SELECT node FROM download_reporter WHERE NOT stopped AND complete_ms < ?");

    sql_bind(q, "i", txn_settled(t) - DAY_MS);
    int64_t node = first_number(q);
    if (node)
        download_reporters_lose(t, node, txn_now(t));
}

/* --- limits and erasure --- */

#define UNUSED_DOWNLOADERS                                                                                   \
    "FROM downloader WHERE last_ms < ifnull((SELECT min(last_ms) FROM download_record), "                    \
    "9223372036854775807)"

static int64_t oldest_kept_ms(const json_t *settings, int64_t settled_ms)
{
    return settled_ms - arg_int(settings, "keep_days", DOWNLOAD_KEEP_DAYS) * DAY_MS;
}

/* Removes the row that was used longest ago, if that was before `before_ms`. */
static bool oldest_remove(struct txn *t, int64_t before_ms)
{
    struct sql *q = sql_txn(t, "SELECT version_id, downloader_id, last_ms FROM download_record "
                               "WHERE last_ms < ? ORDER BY last_ms LIMIT 1");

    sql_bind(q, "i", before_ms);
    if (!sql_row(q)) {
        sql_end(q);
        return false;
    }
    int64_t version_id = sql_int(q, 0), downloader_id = sql_int(q, 1), last_ms = sql_int(q, 2);
    sql_end(q);
    check(sql_do(t, "DELETE FROM download_record WHERE version_id = ? AND downloader_id = ?", "ii",
                 version_id, downloader_id) == OK);
    check(sql_do(t,
                 "DELETE FROM downloaded_version WHERE id = ?1 "
                 "AND NOT EXISTS (SELECT 1 FROM download_record WHERE version_id = ?1)",
                 "i", version_id) == OK);
    period_begin_after(t, last_ms);
    return true;
}

/* Keeps pace with the `added` rows even if the budget is spent. True: more may be left. */
static bool limits_apply(struct txn *t, const json_t *settings, int64_t added)
{
    int64_t excess =
        counter_increase(t, "download_record_rows", added) - arg_int(settings, "max_rows", DOWNLOAD_MAX_ROWS);
    int64_t before_ms = oldest_kept_ms(settings, txn_settled(t)), removed = 0;
    bool is_spent = false;

    while (!is_spent && oldest_remove(t, removed < excess ? INT64_MAX : before_ms))
        is_spent = ++removed >= added && txn_spent(t);
    counter_increase(t, "download_record_rows", -removed);
    return sql_repeat(t, "DELETE FROM downloader WHERE id = (SELECT id " UNUSED_DOWNLOADERS ")", "") ||
           is_spent;
}

/* True: more may be left. */
static bool erasure_step(struct txn *t)
{
    return sql_repeat(t,
                      "DELETE FROM downloader WHERE id = (SELECT d.id FROM download_erasure e "
                      "CROSS JOIN downloader d ON d.user = e.user AND +d.id <= e.last_id)",
                      "") ||
           sql_repeat(t, "DELETE FROM download_erasure WHERE user = (SELECT user FROM download_erasure)", "");
}

void downloads_erase_user(struct txn *t, const char *user)
{
    if (!txn_has(t, "download_record"))
        return;
    check(sql_do(t,
                 "INSERT INTO download_erasure (user, last_id) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET "
                 "last_id = ?2",
                 "si", user, counter_increase(t, "downloader", 0)) == OK);
    erasure_step(t);
}

bool download_sweep_due(struct meta_reader *r, int64_t settled_ms)
{
    if (!reader_has(r, "download_record"))
        return false;
    const json_t *settings = setting_now(r, "downloads");
    struct sql *q = sql_read(r, "SELECT 1 FROM download_erasure UNION ALL "
                                "SELECT 1 " UNUSED_DOWNLOADERS " UNION ALL "
                                "SELECT 1 FROM download_record WHERE last_ms < ? UNION ALL "
                                "SELECT 1 FROM counter WHERE name = 'download_record_rows' AND value > ?");
    /* The nodes' reports apply the limit of age too, so a sweep is needed only if they fall behind. */
    sql_bind(q, "ii", oldest_kept_ms(settings, settled_ms) - DOWNLOAD_HEARTBEAT_MS,
             arg_int(settings, "max_rows", DOWNLOAD_MAX_ROWS));
    return first_number(q) != 0;
}

enum err op_download_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool more = erasure_step(t) || limits_apply(t, json_in(txn_arena(t), setting_of(t, "downloads")), 0);

    *ret_result = json_pack("{s:b}", "more", more);
    return OK;
}

/* --- reports --- */

static const char *field_text(const json_t *download, enum download_field field)
{
    const char *text = json_string_value(json_array_get(download, field));

    return text ? text : "";
}

static int64_t field_number(const json_t *download, enum download_field field)
{
    return json_integer_value(json_array_get(download, field));
}

static bool user_is_deleted(struct txn *t, const char *user)
{
    if (!*user || *user == ':') /* COMPONENT_OWNER and PROJECT_OWNER have no rows */
        return false;
    return !sql_exists(t, "SELECT 1 FROM user WHERE name = ?", "s", user, NULL);
}

static int64_t downloader_put(struct txn *t, const json_t *download, bool with_address, int64_t last_ms)
{
    const char *user = field_text(download, DOWNLOAD_USER), *token = field_text(download, DOWNLOAD_TOKEN);
    const char *address = with_address ? field_text(download, DOWNLOAD_ADDRESS) : "";
    struct sql *q = sql_txn(t, "SELECT id FROM downloader WHERE user = ? AND token = ? AND address = ?");

    sql_bind(q, "sss", user, token, address);
    int64_t id = first_number(q);
    if (id) {
        check(sql_do(t, "UPDATE downloader SET last_ms = ?1 WHERE id = ?2 AND last_ms < ?1", "ii", last_ms,
                     id) == OK);
        return id;
    }
    if (user_is_deleted(t, user))
        return ERASED_DOWNLOADER;
    id = counter_increase(t, "downloader", 1);
    check(sql_do(t,
                 "INSERT INTO downloader (id, user, token, address, last_ms, label, origin) "
                 "SELECT ?1, ?2, ?3, ?4, ?5, max(label), max(origin) FROM token WHERE user = ?2 AND id = ?3",
                 "isssi", id, user, token, address, last_ms) == OK);
    return id;
}

/* 0: the file is no part of a version, in a format that has versions. */
static int64_t version_put(struct txn *t, const json_t *download, int64_t first_ms)
{
    struct arena *a = txn_arena(t);
    const char *type = field_text(download, DOWNLOAD_TYPE), *path = field_text(download, DOWNLOAD_PATH);
    struct written stored = { field_text(download, DOWNLOAD_NAME), field_text(download, DOWNLOAD_VERSION) };
    struct written subject = package_of_file(a, type, path, stored);
    int64_t repo_id = field_number(download, DOWNLOAD_REPO_ID);

    if (!subject.versions || (!*subject.versions && package_rules(a, type, subject.name)->notation))
        return 0;
    const char *family = type_family(a, type), *key = package_key(a, type, subject.name);
    struct sql *q = sql_txn(
        t, "SELECT id FROM downloaded_version WHERE family = ? AND key = ? AND version = ? AND repo_id = ?");
    sql_bind(q, "sssi", family, key, subject.versions, repo_id);
    int64_t id = first_number(q);
    if (id)
        return id;
    check(sql_do(
              t,
              "INSERT INTO downloaded_version (family, key, version, name, path, repo_id, proxied, first_ms) "
              "VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
              "sssssiii", family, key, subject.versions, *stored.name ? stored.name : subject.name, path,
              repo_id, (int64_t)type_is_proxy(type), first_ms) == OK);
    return sql_last_id(t);
}

/* True: the record has one more row. */
static bool download_put(struct txn *t, const json_t *download, bool with_address, int64_t clock_offset)
{
    int64_t first_ms = field_number(download, DOWNLOAD_FIRST) + clock_offset;
    int64_t last_ms = field_number(download, DOWNLOAD_LAST) + clock_offset;
    int64_t count = field_number(download, DOWNLOAD_COUNT), version_id = version_put(t, download, first_ms);

    if (!version_id)
        return false;
    int64_t downloader_id = downloader_put(t, download, with_address, last_ms);
    check(sql_do(t,
                 "UPDATE download_record SET first_ms = min(first_ms, ?), last_ms = max(last_ms, ?), "
                 "count = count + ? WHERE version_id = ? AND downloader_id = ?",
                 "iiiii", first_ms, last_ms, count, version_id, downloader_id) == OK);
    if (sql_changes(t))
        return false;
    check(sql_do(t,
                 "INSERT INTO download_record (first_ms, last_ms, count, version_id, downloader_id) "
                 "VALUES (?, ?, ?, ?, ?)",
                 "iiiii", first_ms, last_ms, count, version_id, downloader_id) == OK);
    return true;
}

/* False: the report was applied before. */
static bool reporter_advance(struct txn *t, const json_t *args, int64_t complete_ms)
{
    int64_t node = arg_int(args, "node", 0), sequence = arg_int(args, "sequence", 0);
    const char *incarnation = arg_text(args, "incarnation");
    struct sql *q = sql_txn(t, "SELECT sequence FROM download_reporter WHERE node = ? AND incarnation = ?");

    sql_bind(q, "is", node, incarnation);
    int64_t applied = first_number(q);
    if (sequence <= applied)
        return false;
    if (!applied)
        download_reporters_lose(t, node, txn_now(t));
    q = sql_txn(t, "SELECT 1 FROM excluded_member WHERE id = ?");
    sql_bind(q, "i", node);
    bool has_ended = first_number(q) || json_flag_at(args, "stopped");
    check(sql_do(t,
                 "INSERT INTO download_reporter (node, incarnation, sequence, complete_ms, stopped) "
                 "VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE SET sequence = ?3, complete_ms = ?4, "
                 "stopped = ?5",
                 "isiii", node, incarnation, sequence, complete_ms, (int64_t)has_ended) == OK);
    return true;
}

enum err op_download_record(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *downloads = json_object_get(args, "downloads"), *dropped = json_object_get(args, "dropped");
    const json_t *settings = json_in(txn_arena(t), setting_of(t, "downloads"));
    bool with_addresses = !json_is_false(json_object_get(settings, "addresses"));
    int64_t node = arg_int(args, "node", 0), added = 0;

    if (node <= 0 || !arg_text(args, "incarnation") || json_array_size(downloads) > DOWNLOAD_BATCH)
        return fail(why, ERR_BAD_REQUEST, "download.record: bad arguments");
    /* A node with a wrong clock must neither date rows beyond the limit of age nor vouch for the future. */
    int64_t sent_ms = MIN(arg_int(args, "wall_ms", 0), txn_now(t));
    int64_t clock_offset = MAX(sent_ms, txn_now(t) - DOWNLOAD_TIMEOUT_MS) - arg_int(args, "sent", 0);
    int64_t complete_ms = arg_int(args, "complete", 0) + clock_offset;
    silent_reporter_lose(t);
    if (!reporter_advance(t, args, complete_ms))
        return OK;
    check(sql_do(t, "INSERT OR IGNORE INTO counter (name, value) VALUES ('download_record_from', ?)", "i",
                 txn_now(t)) == OK);
    if (dropped)
        gap_add(t, &(struct download_gap){
                       .node = node,
                       .from_ms = json_integer_value(json_array_get(dropped, 0)) + clock_offset,
                       .until_ms = json_integer_value(json_array_get(dropped, 1)) + clock_offset,
                       .reason = "dropped" });
    for (size_t i = 0; i < json_array_size(downloads); i++)
        added += download_put(t, json_array_get(downloads, i), with_addresses, clock_offset);
    limits_apply(t, settings, added);
    return OK;
}
