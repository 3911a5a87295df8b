/* SPDX-License-Identifier: Apache-2.0 */
/* Notes when files were used last, and compares that with what a deletion expects (file_use.h). */
#include "storage/meta/artifacts/file_use.h"

#include <string.h>

#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/time.h"
#include "storage/meta/ops.h"

#define SELECT_DATES                                                                                         \
    "SELECT a.modified_ms, ifnull(d.used_ms, 0) FROM artifact a "                                            \
    "LEFT JOIN download d ON d.repo_id = a.repo_id AND d.path = a.path WHERE a.repo_id = ? AND a.path = ?"

enum { RECENT_MS = 3600 * 1000 }; /* far less than the day for which a part must rest */

struct file_dates {
    bool exists;
    int64_t modified_ms, used_ms;
};

static struct file_dates dates_read(struct sql *q, int64_t repo_id, const char *path)
{
    struct file_dates dates = { 0 };

    sql_with(q, repo_id, path);
    if (sql_row(q))
        dates = (struct file_dates){ .exists = true, .modified_ms = sql_int(q, 0), .used_ms = sql_int(q, 1) };
    sql_end(q);
    return dates;
}

static bool is_idle(struct file_dates dates, int64_t now_ms)
{
    return dates.exists && dates.modified_ms < now_ms - RECENT_MS && dates.used_ms < now_ms - RECENT_MS;
}

bool file_is_idle(struct meta_reader *r, int64_t repo_id, const char *path, int64_t now_ms)
{
    return is_idle(dates_read(sql_read(r, SELECT_DATES), repo_id, path), now_ms);
}

/* While a package has marks, a collection can take parts that were used lately. It reads the marks before the
 * parts, so it sees every commit that came before them. */
static bool package_has_marks(struct txn *t, int64_t repo_id, const char *path)
{
    const char *package_end = strstr(path, "/_");

    if (!package_end)
        return false;
    return sql_exists(t,
                      "SELECT 1 FROM artifact WHERE repo_id = ?1 "
                      "AND path > ?2 || '/_' AND path < ?2 || '/`' LIMIT 1",
                      repo_id,
                      arena_printf(txn_arena(t), RETENTION_MARKS "%.*s", (int)(package_end - path), path));
}

void file_use_note(struct txn *t, int64_t repo_id, const char *path)
{
    if (!repository_hosts_images(t, repo_id))
        return;
    int64_t date_ms = txn_date(t);
    struct file_dates dates = dates_read(sql_txn(t, SELECT_DATES), repo_id, path);
    if (!is_idle(dates, date_ms) && !package_has_marks(t, repo_id, path))
        return;
    check(sql_run(t,
                  "INSERT INTO download (repo_id, path, day, count, used_ms) VALUES (?1, ?2, ?3, 0, ?4) "
                  "ON CONFLICT DO UPDATE SET day = max(day, ?3), used_ms = ?4",
                  repo_id, path, date_ms / DAY_MS,
                  date_ms > dates.used_ms ? date_ms : dates.used_ms + 1) == OK);
}

enum err file_use_check(struct txn *t, int64_t repo_id, const json_t *item, struct why *why)
{
    const char *path = arg_text(item, "path");
    int64_t modified_ms = arg_int(item, "if_modified_ms", -1), used_ms = arg_int(item, "if_used_ms", -1);

    if (modified_ms < 0)
        return OK;
    struct file_dates dates = dates_read(sql_txn(t, SELECT_DATES), repo_id, path);
    if (dates.exists && (dates.modified_ms != modified_ms || (used_ms >= 0 && dates.used_ms != used_ms)))
        return fail(why, ERR_PRECONDITION, "'%.200s' was not deleted: it was just modified or used", path);
    return OK;
}
