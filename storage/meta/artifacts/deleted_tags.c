/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the tags that one deletion has removed with an image (pantera/meta/artifacts/deleted.h). */
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/sql.h"

/* Retention deletes the tags first. Without a record, the manifest's mark dates that commit. */
static int64_t deletion_began_ms(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                 const struct deleted_row *manifest)
{
    const char *path = arena_printf(a, RETENTION_MARKS "%s", manifest->path);
    struct deletion deletion;
    struct deleted_row mark;

    if (deletion_get(r, a, deleted_deletion_id(r, manifest->id), &deletion) == OK)
        return deletion.deleted_ms;
    if (deleted_before(r, a, repo_id, path, INT64_MAX, &mark) == OK && mark.id > manifest->id)
        return mark.created_ms;
    return manifest->deleted_ms;
}

json_t *deleted_tags_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *manifest)
{
    json_t *tags = json_in(a, json_array());
    struct deleted_row row;

    if (deleted_before(r, a, repo_id, manifest, INT64_MAX, &row) != OK)
        return tags;
    int64_t since_ms = deletion_began_ms(r, a, repo_id, &row);
    const char *folder = image_reference_path(a, image_reference_at(a, manifest).package, "");
    struct sql *q =
        sql_query(r,
                  "SELECT path FROM deleted_artifact d INDEXED BY deleted_artifact_by_blob "
                  "WHERE repo_id = ?2 AND instr(path, ?3) = 1 AND deleted_ms >= ?4 "
                  "AND id = (SELECT max(id) FROM deleted_artifact "
                  "WHERE repo_id = ?2 AND path = d.path) AND blob_id IN " BLOBS_WITH("?1"),
                  sql_bytes(row.digests.sha256, sizeof row.digests.sha256), repo_id, folder, since_ms);
    while (sql_row(q))
        json_array_append_new(tags, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return tags;
}
