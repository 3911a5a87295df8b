/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes one file, with everything that the other tables know about it. */
#include "pantera/meta/artifacts/tag_history.h"
#include "pantera/meta/search/summary.h"
#include "pantera/meta/contents/queue.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/import_label.h"
#include "storage/meta/artifacts/part_claim.h"
#include "storage/meta/artifacts/pin.h"
#include "storage/meta/audit/audit_change.h"

void artifact_row_delete(struct txn *t, int64_t repo_id, const char *path)
{
    audit_note_file(t, "artifact.delete", repo_id, path);
    tag_history_add(t, repo_id, path, NULL, "delete");
    content_stay_end(t, repo_id, path);
    store_count_file(t, repo_id, path, -1);
    check(sql_run(t, "DELETE FROM artifact WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
    document_tail_drop(t, repo_id, path);
    incomplete_release_prune(t, repo_id, path);
    contents_changed(t, repo_id, path);
    summary_file_changed(t, repo_id, path);
}

enum err file_delete(struct txn *t, int64_t repo_id, const char *path, const json_t *item, struct why *why)
{
    const struct file_removal removal = { .repo_id = repo_id,
                                          .path = path,
                                          .is_collected = json_is_true(json_object_get(item, "collected")),
                                          .cause = json_object_get(item, "cause") };
    struct sql *q = sql_query(t,
                              "SELECT blob_id, size, iif(doc IS NULL, NULL, name) FROM artifact "
                              "WHERE repo_id = ? AND path = ?",
                              repo_id, path);
    int64_t blob = 0, size = 0;
    const char *name = NULL;

    if (sql_row(q)) {
        blob = sql_int(q, 0);
        size = sql_int(q, 1);
        name = sql_str(q, 2, txn_arena(t));
    }
    sql_end(q);
    if (!blob && import_label_delete_bare(t, repo_id, path, false))
        return OK;
    if (!blob)
        return fail(why, ERR_NOT_FOUND, "'%.200s' not found", path);
    if (name && !json_is_true(json_object_get(item, "was_purged")) &&
        protected_tag_refuses(t, repo_id, path, why) != OK)
        return ERR_FORBIDDEN;
    retired_add(t, repo_id, retired_type(t, repo_id), path, name);
    pin_deleted(t, repo_id, path);
    bool kept = deleted_keep(t, &removal);
    if (removal.is_collected)
        collected_part_add(t, repo_id, path);
    else
        part_claims_drop(t, repo_id, path);
    artifact_row_delete(t, repo_id, path);
    if (!kept) {
        blob_unref(t, blob);
        properties_drop_or_defer(t, repo_id, path);
        import_label_file_gone(t, repo_id, path);
    }
    stats_add(t, repo_id, -1, -size);
    return OK;
}

enum err path_delete(struct txn *t, int64_t repo_id, const char *path, struct why *why)
{
    return file_delete(t, repo_id, path, NULL, why);
}
