/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the contents of files that are gone. A deleted image may still be running, so its contents stay
 * for as long as the record of downloads has a pull of it, or an agent reports it. They also stay for as
 * long as it can be restored.
 *
 * content_kept says when to check such a file next (kept_check_one). A file that is no longer needed is
 * *forgotten*: its row loses its path. sweep_one then deletes its items one at a time, so that the operation
 * can stop when it has done enough work. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/fleet/need.h"
#include "storage/meta/contents/internal.h"
#include "storage/meta/ops.h"

/* The first check waits until the last pulls are reported, and the image's other files are deleted too. */
enum { FIRST_CHECK_MS = 3600 * 1000, NEXT_CHECK_MS = 7 * 24 * 3600 * 1000 };

bool contents_sweep_due(struct meta_reader *r)
{
    struct sql *q = sql_query(r, "SELECT 1 FROM content_file WHERE path IS NULL");
    bool found = sql_row(q);

    sql_end(q);
    if (found)
        return true;
    q = sql_query(r, "SELECT 1 FROM content_kept WHERE check_ms <= ?", clock_wall_ms());
    found = sql_row(q);
    sql_end(q);
    return found;
}

static void check_schedule(struct txn *t, int64_t repo_id, const char *path, int64_t delay_ms)
{
    check(sql_run(t, "INSERT INTO content_kept VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET check_ms = ?3",
                  repo_id, path, txn_now(t) + delay_ms) == OK);
}

void content_file_keep(struct txn *t, int64_t repo_id, const char *path)
{
    check_schedule(t, repo_id, path, FIRST_CHECK_MS);
}

#define OF_FILE "WHERE file_id = (SELECT id FROM content_file WHERE repo_id = ? AND path = ?)"

void content_file_forget(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, "DELETE FROM content_link " OF_FILE, repo_id, path) == OK);
    check(sql_run(t, "DELETE FROM content_image " OF_FILE, repo_id, path) == OK);
    check(sql_run(t, "DELETE FROM content_blob " OF_FILE, repo_id, path) == OK);
    check(sql_run(t, "UPDATE content_file SET path = NULL, due_ms = NULL WHERE repo_id = ? AND path = ?",
                  repo_id, path) == OK);
}

/* --- which contents are still needed --- */

static bool file_exists(struct txn *t, int64_t repo_id, const char *path)
{
    return path_has_row(t, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?", repo_id, path);
}

static bool file_is_restorable(struct txn *t, int64_t repo_id, const char *path)
{
    return path_has_row(t, "SELECT 1 FROM deleted_artifact WHERE repo_id = ? AND path = ?", repo_id, path);
}

static bool manifest_has_tag(struct txn *t, int64_t repo_id, const char *path)
{
    struct manifest_name m = manifest_name_of(txn_arena(t), repo_id, path);

    if (!m.digest)
        return false;
    struct sql *q = sql_txn(t, SELECT_TAGS);
    manifest_tags_bind(q, txn_arena(t), &m);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

/* True if the file is, or belongs to, a deleted image that may be running. In doubt it is true: a file
 * that very many images share stays until they are fewer. */
static bool belongs_to_used_image(struct txn *t, int64_t repo_id, const char *path)
{
    enum { WHOLES_MAX = 200 };
    struct arena *a = txn_arena(t);
    const char *family = image_family_among(sql_txn(t, SELECT_DOWNLOADED_FAMILIES), a);
    struct sql *q =
        sql_query(t,
                  "WITH RECURSIVE reached (path) AS (SELECT ?2 UNION SELECT l.whole FROM reached x "
                  "CROSS JOIN content_link l ON l.repo_id = ?1 AND l.part = x.path LIMIT ?3) "
                  "SELECT path FROM reached",
                  repo_id, path, (int64_t)WHOLES_MAX);
    unsigned count = 0;
    bool found = false;

    for (; !found && sql_row(q); count++) {
        struct manifest_name m = manifest_name_of(a, repo_id, sql_str(q, 0, NULL));
        if (!m.digest || file_exists(t, repo_id, m.path))
            continue;
        found = (family && manifest_was_pulled(sql_txn(t, SELECT_PULL), a, family, &m)) ||
                needed_image_refuses(t, repo_id, m.path, NEED_REPORTED, NULL) != OK;
    }
    sql_end(q);
    return found || count == WHOLES_MAX;
}

/* content_image lacks the images that the leader has not read. Their manifests still have a blob, whether
 * they are stored or can be restored. */
static bool scan_has_image(struct txn *t, const char *path)
{
    const char *digest = arena_strndup(txn_arena(t), path, strcspn(path, "/"));
    const char *colon = strchr(digest, ':');

    if (!colon) /* the upload of this scan was never finished */
        return false;
    return sql_exists(t,
                      "SELECT 1 FROM content_image WHERE digest = ?1 "
                      "UNION ALL SELECT 1 FROM " BLOBS_WITH("?2"),
                      digest, sql_bytes(sha256_of_hex(txn_arena(t), colon + 1), SHA256_BYTES));
}

static bool contents_are_needed(struct txn *t, int64_t repo_id, const char *path)
{
    if (repo_id == SCANS_REPO_ID)
        return scan_has_image(t, path);
    return file_is_restorable(t, repo_id, path) || manifest_has_tag(t, repo_id, path) ||
           belongs_to_used_image(t, repo_id, path);
}

/* False: no check is due. */
static bool kept_check_one(struct txn *t)
{
    struct sql *q = sql_query(t,
                              "SELECT repo_id, path FROM content_kept WHERE check_ms <= ? "
                              "ORDER BY check_ms LIMIT 1",
                              txn_now(t));
    const char *path = sql_row(q) ? sql_str(q, 1, txn_arena(t)) : NULL;
    int64_t repo_id = path ? sql_int(q, 0) : 0;
    sql_end(q);
    if (!path)
        return false;

    check(sql_run(t, "DELETE FROM content_kept WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
    if (file_exists(t, repo_id, path)) /* an upgrade hands in the manifests that proxies have cached */
        cached_manifest_queue(t, repo_id, path);
    else if (contents_are_needed(t, repo_id, path))
        check_schedule(t, repo_id, path, NEXT_CHECK_MS);
    else
        content_file_forget(t, repo_id, path);
    return true;
}

/* --- deleting rows --- */

/* Deletes one item of a file that is gone, or the file's row after its last item. False: nothing is left. */
static bool sweep_one(struct txn *t)
{
    struct sql *q = sql_query(t, "SELECT f.id, i.package_id FROM content_file f "
                                 "LEFT JOIN content_item i ON i.file_id = f.id WHERE f.path IS NULL LIMIT 1");
    int64_t file_id = sql_row(q) ? sql_int(q, 0) : 0;
    int64_t package_id = file_id ? sql_int(q, 1) : 0;

    sql_end(q);
    if (!file_id)
        return false;
    if (!package_id)
        return sql_run(t, "DELETE FROM content_file WHERE id = ?", file_id) == OK;
    check(sql_run(t, "DELETE FROM content_item WHERE file_id = ? AND package_id = ?", file_id, package_id) ==
          OK);
    return sql_run(t,
                   "DELETE FROM content_package WHERE id = ?1 AND "
                   "NOT EXISTS (SELECT 1 FROM content_item WHERE package_id = ?1)",
                   package_id) == OK;
}

enum err op_contents_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool is_spent = false;

    while (!is_spent && (sweep_one(t) || kept_check_one(t)))
        is_spent = txn_spent(t);
    *ret_result = json_pack("{s:b}", "more", is_spent);
    return OK;
}
