/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the record of downloads. download_write.c has the operations. */
#include "pantera/meta/artifacts/download_record.h"

#include <string.h>

#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/setting.h"
#include "storage/meta/sql.h"

enum { SILENT_MS = 2 * DOWNLOAD_HEARTBEAT_MS };

bool download_addresses_wanted(struct meta_reader *r)
{
    return !json_is_false(json_object_get(setting_now(r, "downloads"), "addresses"));
}

/* Completes `record` with each downloader of a version. False: `each` wants no more. */
static bool downloaders_each(struct meta_reader *r, int64_t version_id, struct download_record *record,
                             bool (*each)(const struct download_record *record, void *arg), void *arg)
{
    bool with_addresses = download_addresses_wanted(r), goes_on = true;
    struct sql *q = sql_read(
        r, "SELECT d.user, nullif(d.token, ''), d.label, d.origin, nullif(d.address, ''), r.first_ms, "
           "r.last_ms, r.count, r.downloader_id FROM download_record r "
           "LEFT JOIN downloader d ON d.id = r.downloader_id "
           "AND NOT EXISTS (SELECT 1 FROM download_erasure e WHERE e.user = d.user AND e.last_id >= d.id) "
           "WHERE r.version_id = ? ORDER BY r.downloader_id");

    sql_bind(q, "i", version_id);
    while (goes_on && sql_row(q)) {
        record->user = sql_str(q, 0, NULL);
        record->token = sql_str(q, 1, NULL);
        record->token_label = sql_str(q, 2, NULL);
        record->job = sql_str(q, 3, NULL);
        record->address = with_addresses ? sql_str(q, 4, NULL) : NULL;
        record->first_ms = sql_int(q, 5);
        record->last_ms = sql_int(q, 6);
        record->count = sql_int(q, 7);
        record->downloader_id = sql_int(q, 8);
        goes_on = each(record, arg);
    }
    sql_end(q);
    return goes_on;
}

void download_records_each(struct meta_reader *r, const char *family, const char *key, const char *range,
                           bool (*each)(const struct download_record *record, void *arg), void *arg)
{
    struct arena a;
    bool goes_on = true;

    if (!reader_has(r, "download_record"))
        return;
    arena_init(&a);
    const struct meta_format *rules = package_rules(&a, family, key);
    bool is_stem = rules->notation && rules != type_rules(family);
    struct sql *q =
        sql_read(r, "SELECT id, key, version, repo_id, proxied, name, path FROM downloaded_version "
                    "WHERE family = ? AND key BETWEEN ? AND ? ORDER BY key, version, repo_id");
    if (is_stem)
        sql_bind(q, "sss", family, arena_printf(&a, "%s/", key), arena_printf(&a, "%s/\x7f", key));
    else
        sql_bind(q, "sss", family, key, key);
    while (goes_on && sql_row(q)) {
        struct download_record record = { .version = sql_str(q, 2, NULL),
                                          .repo_id = sql_int(q, 3),
                                          .is_proxied = sql_int(q, 4) != 0,
                                          .name = sql_str(q, 5, NULL),
                                          .path = sql_str(q, 6, NULL) };
        if (is_stem)
            record.version = package_stem(&a, family, sql_str(q, 1, NULL)).versions;
        if (record.version && range_affects(rules, range, record.version))
            goes_on = downloaders_each(r, sql_int(q, 0), &record, each, arg);
    }
    sql_end(q);
    arena_release(&a);
}

void download_records_of_version(struct meta_reader *r, int64_t repo_id, const char *family, const char *key,
                                 const char *version,
                                 bool (*each)(const struct download_record *record, void *arg), void *arg)
{
    struct sql *q = sql_read(r, "SELECT id, proxied, name, path FROM downloaded_version "
                                "WHERE family = ? AND key = ? AND version = ? AND repo_id = ?");

    sql_bind(q, "sssi", family, key, version, repo_id);
    if (sql_row(q)) {
        struct download_record record = { .version = version,
                                          .repo_id = repo_id,
                                          .is_proxied = sql_int(q, 1) != 0,
                                          .name = sql_str(q, 2, NULL),
                                          .path = sql_str(q, 3, NULL) };
        (void)downloaders_each(r, sql_int(q, 0), &record, each, arg);
    }
    sql_end(q);
}

int64_t token_downloads_each(struct meta_reader *r, const char *token_id, int64_t offset, int64_t limit,
                             void (*each)(const struct token_download *download, void *arg), void *arg)
{
    if (!reader_has(r, "download_record"))
        return 0;
    bool with_addresses = download_addresses_wanted(r);
    int64_t total = 0;
    struct sql *q = sql_read(
        r, "SELECT (SELECT name FROM repository WHERE id = v.repo_id), v.family, v.name, v.version, "
           "(SELECT nullif(address, '') FROM downloader WHERE id = r.downloader_id), "
           "r.first_ms, r.last_ms, r.count "
           "FROM download_record r NOT INDEXED CROSS JOIN downloaded_version v ON v.id = r.version_id "
           "WHERE +r.downloader_id IN (SELECT id FROM downloader d WHERE token = ? AND NOT EXISTS "
           "(SELECT 1 FROM download_erasure e WHERE e.user = d.user AND e.last_id >= d.id)) "
           "ORDER BY +r.last_ms DESC, r.version_id, r.downloader_id");

    sql_bind(q, "s", token_id);
    for (; sql_row(q); total++) {
        if (total < offset || total >= offset + limit)
            continue;
        each(&(struct token_download){ .repository = sql_str(q, 0, NULL),
                                       .format = sql_str(q, 1, NULL),
                                       .name = sql_str(q, 2, NULL),
                                       .version = sql_str(q, 3, NULL),
                                       .address = with_addresses ? sql_str(q, 4, NULL) : NULL,
                                       .first_ms = sql_int(q, 5),
                                       .last_ms = sql_int(q, 6),
                                       .count = sql_int(q, 7) },
             arg);
    }
    sql_end(q);
    return total;
}

void download_versions_each(struct meta_reader *r, const char *family, const char *key,
                            void (*each)(const char *version, int64_t since_ms, void *arg), void *arg)
{
    if (!reader_has(r, "download_record"))
        return;
    struct sql *q = sql_read(r, "SELECT version, min(first_ms) FROM downloaded_version "
                                "WHERE family = ? AND key = ? AND proxied GROUP BY version");
    sql_bind(q, "ss", family, key);
    while (sql_row(q))
        each(sql_str(q, 0, NULL), sql_int(q, 1), arg);
    sql_end(q);
}

int64_t download_used_since(struct meta_reader *r, const char *family, const char *key, const char *version)
{
    if (!reader_has(r, "download_record"))
        return 0;
    struct sql *q = sql_read(r, "SELECT min(first_ms) FROM downloaded_version "
                                "WHERE family = ? AND key = ? AND version = ? AND proxied");
    sql_bind(q, "sss", family, key, version);
    int64_t since_ms = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return since_ms;
}

struct download_period download_period_get(struct meta_reader *r, struct arena *a, int64_t now_ms,
                                           const char *unreachable)
{
    struct download_period period = { 0 };

    if (!reader_has(r, "download_record"))
        return period;
    struct sql *q = sql_read(r, "SELECT value, max(value, (SELECT ifnull(min(complete_ms), 0) "
                                "FROM download_reporter WHERE NOT stopped)) "
                                "FROM counter WHERE name = 'download_record_from'");
    if (sql_row(q)) {
        period.from_ms = sql_int(q, 0);
        period.until_ms = sql_int(q, 1);
    }
    sql_end(q);
    q = sql_read(r,
                 "SELECT node, from_ms, until_ms, reason FROM download_gap WHERE until_ms >= ?1 UNION ALL "
                 "SELECT node, complete_ms, 0, 'silent' FROM download_reporter "
                 "WHERE NOT stopped AND (complete_ms < ?2 OR node IN (SELECT value FROM json_each(?3))) "
                 "UNION ALL SELECT value, ?1, 0, 'silent' FROM json_each(?3) WHERE value NOT IN "
                 "(SELECT node FROM download_reporter UNION SELECT id FROM excluded_member) ORDER BY 2 DESC");
    sql_bind(q, "iis", period.from_ms, now_ms - SILENT_MS, unreachable);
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
