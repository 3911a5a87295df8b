/* SPDX-License-Identifier: Apache-2.0 */
/* Tells imported files from those that were published here, and sets their original dates. Two columns of a
 * file's row say so:
 *
 *   origin      where an import has the file from; NULL if it was published here
 *   origin_ms   its date at that source. If that is NULL, the import is *undated*.
 *
 * A promoted copy of an undated import has the origin "": it has no date, but it was published here. */
#include "storage/meta/artifacts/origin.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"

const char *import_origin(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    return sql_text(r, a, "SELECT nullif(origin, '') FROM artifact WHERE repo_id = ? AND path = ?", repo_id,
                    path);
}

bool import_is_undated(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r,
                      "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ? "
                      "AND origin IS NOT NULL AND origin_ms IS NULL",
                      repo_id, path);
}

struct file_origin origin_parse(const json_t *args)
{
    const json_t *origin = json_object_get(args, "origin");

    return (struct file_origin){ .from = json_string_at(origin, "from"),
                                 .ms = json_integer_value(json_object_get(origin, "ms")),
                                 .overwrite = json_flag_at(origin, "overwrite"),
                                 .includes_purged = json_flag_at(origin, "include_purged") };
}

bool origin_protects(struct txn *t, int64_t repo_id, const char *path, struct file_origin origin)
{
    if (!origin.from || origin.overwrite)
        return false;
    /* The commands of 0.3.0 sent no origin, but their idempotency keys show what they wrote. */
    return sql_exists(t,
                      "SELECT 1 FROM artifact a JOIN blob b ON b.id = a.blob_id "
                      "WHERE a.repo_id = ?1 AND a.path = ?2 AND ifnull(a.origin, '') = '' AND NOT EXISTS ("
                      "SELECT 1 FROM import_session s WHERE s.repo_id = ?1 AND s.path = ?2 "
                      "AND s.sha256 = b.sha256 AND instr(s.key, 'pantera-import-') AND s.had_origin IS NULL)",
                      repo_id, path);
}

void origin_write(struct txn *t, int64_t repo_id, const char *path, struct file_origin origin)
{
    int64_t ms = origin.ms < txn_now(t) ? origin.ms : 0;

    check(sql_run(t,
                  "UPDATE artifact SET origin = ?1, origin_ms = nullif(?2, 0), "
                  "created_ms = iif(?2 > 0, ?2, created_ms) "
                  "WHERE repo_id = ?3 AND path = ?4 AND ifnull(origin, ?1) IS NOT NULL",
                  origin.from, ms, repo_id, path) == OK);
    if (ms > 0)
        package_date_changed(t, repo_id, path);
}

static bool item_does(const json_t *item, const char *action)
{
    return strcmp(json_get_text(item, "do"), action) == 0;
}

static bool repeats_undated_import(struct txn *t, int64_t repo_id, const json_t *item)
{
    if (!item_does(item, "put") && !item_does(item, "link"))
        return false;
    return sql_exists(
        t,
        "SELECT 1 FROM artifact a JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ? "
        "AND a.path = ? AND lower(hex(b.sha256)) = ? AND a.origin <> '' AND a.origin_ms IS NULL",
        repo_id, json_get_text(item, "path"), json_get_text(item, "sha256"));
}

bool origin_dates_add(struct txn *t, const json_t *commit)
{
    const json_t *items = json_object_get(commit, "items"), *item;
    int64_t repo_id = json_integer_value(json_object_get(commit, "repo_id"));
    const struct file_origin origin = origin_parse(commit);
    bool has_dated = false;
    size_t i;

    if (!origin.from || !origin.ms || !repository_hosts_images(t, repo_id))
        return false;
    json_array_foreach (items, i, item)
        if (!item_does(item, "expect") && !repeats_undated_import(t, repo_id, item))
            return false;
    json_array_foreach (items, i, item) {
        if (item_does(item, "expect"))
            continue;
        origin_write(t, repo_id, json_get_text(item, "path"), origin);
        has_dated = true;
    }
    return has_dated;
}

void file_date_set(struct txn *t, int64_t repo_id, const char *path, int64_t created_ms)
{
    check(sql_run(t, "UPDATE artifact SET created_ms = ? WHERE repo_id = ? AND path = ?", created_ms, repo_id,
                  path) == OK);
    package_date_changed(t, repo_id, path);
}

enum err file_authorship_copy(struct txn *t, int64_t from_repo_id, const char *from_path, int64_t repo_id,
                              const char *path)
{
    enum err e =
        sql_run(t,
                "UPDATE artifact SET (owner, created_ms) = (SELECT owner, created_ms FROM artifact "
                "WHERE repo_id = ?1 AND path = ?2) WHERE repo_id = ?3 AND path = ?4 AND modified_ms >= ?5",
                from_repo_id, from_path, repo_id, path, txn_date(t));

    if (e == OK && import_is_undated(txn_reader(t), from_repo_id, from_path))
        e = sql_run(t,
                    "UPDATE artifact SET origin = '' "
                    "WHERE repo_id = ? AND path = ? AND modified_ms >= ? AND origin IS NULL",
                    repo_id, path, txn_date(t));
    package_date_changed(t, repo_id, path);
    return e;
}
