/* SPDX-License-Identifier: Apache-2.0 */
/* Tells imported files from those that were published here, and sets their original dates. */
#include "storage/meta/artifacts/origin.h"

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"

const char *import_origin(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    if (!reader_has(r, ORIGIN_SCHEMA))
        return NULL;
    return sql_text(r, a, "SELECT origin FROM artifact WHERE repo_id = ? AND path = ?", repo_id, path);
}

bool import_is_undated(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return reader_has(r, ORIGIN_SCHEMA) && sql_exists(r,
                                                      "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ? "
                                                      "AND origin IS NOT NULL AND origin_ms IS NULL",
                                                      repo_id, path);
}

struct file_origin origin_parse(const json_t *args)
{
    const json_t *origin = json_object_get(args, "origin");

    return (struct file_origin){ .from = json_string_at(origin, "from"),
                                 .ms = json_integer_value(json_object_get(origin, "ms")),
                                 .overwrite = json_flag_at(origin, "overwrite") };
}

bool origin_protects(struct txn *t, int64_t repo_id, const char *path, struct file_origin origin)
{
    if (!origin.from || origin.overwrite || !txn_has(t, ORIGIN_SCHEMA))
        return false;
    /* The commands of 0.3.0 send no origin, but their idempotency keys show what they wrote. */
    return sql_exists(t,
                      "SELECT 1 FROM artifact a JOIN blob b ON b.id = a.blob_id "
                      "WHERE a.repo_id = ?1 AND a.path = ?2 AND a.origin IS NULL AND NOT EXISTS ("
                      "SELECT 1 FROM import_session s WHERE s.repo_id = ?1 AND s.path = ?2 "
                      "AND s.sha256 = b.sha256 AND instr(s.key, 'pantera-import-') AND s.had_origin IS NULL)",
                      repo_id, path);
}

void origin_write(struct txn *t, int64_t repo_id, const char *path, struct file_origin origin)
{
    int64_t ms = origin.ms < txn_now(t) ? origin.ms : 0;

    if (txn_has(t, ORIGIN_SCHEMA))
        check(sql_do(t,
                     "UPDATE artifact SET origin = ?1, origin_ms = nullif(?2, 0), "
                     "created_ms = iif(?2 > 0, ?2, created_ms) "
                     "WHERE repo_id = ?3 AND path = ?4 AND ifnull(origin, ?1) IS NOT NULL",
                     "siis", origin.from, ms, repo_id, path) == OK);
    if (ms > 0)
        package_date_changed(t, repo_id, path);
}

void file_date_set(struct txn *t, int64_t repo_id, const char *path, int64_t created_ms)
{
    check(sql_do(t, "UPDATE artifact SET created_ms = ? WHERE repo_id = ? AND path = ?", "iis", created_ms,
                 repo_id, path) == OK);
    package_date_changed(t, repo_id, path);
}

enum err file_authorship_copy(struct txn *t, int64_t from_repo_id, const char *from_path, int64_t repo_id,
                              const char *path)
{
    enum err e =
        sql_do(t,
               "UPDATE artifact SET (owner, created_ms) = (SELECT owner, created_ms FROM artifact "
               "WHERE repo_id = ?1 AND path = ?2) WHERE repo_id = ?3 AND path = ?4 AND modified_ms >= ?5",
               "isisi", from_repo_id, from_path, repo_id, path, txn_date(t));

    package_date_changed(t, repo_id, path);
    return e;
}
