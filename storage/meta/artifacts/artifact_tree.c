/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes folders in bounded steps, and reads name and version from
 * a path. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/search/search.h"
#include "pantera/meta/contents/queue.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/import_label.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/pin.h"
#include "storage/meta/ops.h"

/* --- artifact.delete_tree --- */

struct victim {
    const char *path, *name;
    int64_t blob, size;
};

#define VICTIM "path, blob_id, size, iif(doc IS NULL, NULL, name)" /* a hidden document has no name */

#define IS_NO_INDEX "(doc IS NOT NULL OR version <> '')" /* an index is hidden, and belongs to no version */

/* Ends `q`. */
static bool victim_read(struct sql *q, struct arena *a, struct victim *ret)
{
    bool found = sql_row(q);
    if (found)
        *ret = (struct victim){
            .path = sql_str(q, 0, a), .blob = sql_int(q, 1), .size = sql_int(q, 2), .name = sql_str(q, 3, a)
        };
    sql_end(q);
    return found;
}

/* Finds the file `path`, or the first file below the folder `path`: '0' is the byte after '/'. */
static bool file_find(struct txn *t, int64_t repo_id, const char *path, struct victim *ret)
{
    struct sql *q = sql_txn(t, "SELECT " VICTIM " FROM artifact WHERE repo_id = ?1 AND path = ?2 "
                               "UNION ALL SELECT " VICTIM " FROM artifact WHERE repo_id = ?1 "
                               "AND path > ?2 || '/' AND path < ?2 || '0' LIMIT 1");

    sql_bind(q, "is", repo_id, path);
    return victim_read(q, txn_arena(t), ret);
}

/* As file_find, but skips indexes. They stay, so the search continues behind the previous `file`. */
static bool indexed_file_find(struct txn *t, int64_t repo_id, const char *path, struct victim *file)
{
    struct sql *q =
        sql_query(t,
                  "SELECT " VICTIM " FROM artifact WHERE repo_id = ?1 AND path = ?2 AND " IS_NO_INDEX
                  " UNION ALL SELECT " VICTIM " FROM artifact WHERE repo_id = ?1 "
                  "AND path > max(?2 || '/', ?3) AND path < ?2 || '0' AND " IS_NO_INDEX " LIMIT 1",
                  repo_id, path, file->path ? file->path : "");

    return victim_read(q, txn_arena(t), file);
}

/* The folder of an image takes along the server's own files about it: lists of referrers, and marks. */
static bool victim_find(struct txn *t, int64_t repo_id, const char *path, bool keeps_indexes,
                        struct victim *ret)
{
    struct arena *a = txn_arena(t);

    if (keeps_indexes)
        return indexed_file_find(t, repo_id, path, ret);
    if (file_find(t, repo_id, path, ret))
        return true;
    if (!repository_hosts_images(t, repo_id))
        return false;
    return file_find(t, repo_id, arena_printf(a, ".%s/%s", retired_type(t, repo_id), path), ret) ||
           file_find(t, repo_id, arena_printf(a, RETENTION_MARKS "%s", path), ret);
}

/* Deletes the folder's imports of metadata only. True: more may be left. */
static bool bare_labels_delete(struct txn *t, int64_t repo_id, const char *path)
{
    while (import_label_delete_bare(t, repo_id, path, true))
        if (txn_spent(t))
            return true;
    return false;
}

/* If `path` is the document of a package, the repository's indexes must drop that package. */
static void document_queue(struct txn *t, int64_t repo_id, const json_t *args, const char *path)
{
    const char *prefix = arg_text(args, "queue_prefix"), *suffix = arg_text(args, "queue_suffix");

    if (!prefix || !suffix || strncmp(path, prefix, strlen(prefix)) != 0)
        return;
    const char *package = text_without_suffix(txn_arena(t), path + strlen(prefix), suffix);
    if (package)
        check(index_queue_add(t, repo_id, package, NULL) == OK);
}

enum err op_artifact_delete_tree(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path"), *type;
    int64_t repo_id = arg_int(args, "repo_id", 0), deleted = 0, bytes = 0;
    bool keeps_indexes = json_is_true(json_object_get(args, "keeps_indexes"));
    struct victim file = { 0 };
    bool more;

    if (!path || !*path)
        return fail(why, ERR_BAD_REQUEST, "artifact.delete_tree: bad arguments");
    if (!victim_find(t, repo_id, path, keeps_indexes, &file)) {
        if (!import_label_delete_bare(t, repo_id, path, true))
            return fail(why, ERR_NOT_FOUND, "'%.200s' not found", path);
        *ret_result = json_pack("{s:i, s:b}", "deleted", 0, "more", bare_labels_delete(t, repo_id, path));
        return OK;
    }
    if (protected_image_refuses(t, repo_id, path, why) != OK)
        return ERR_FORBIDDEN;
    type = retired_type(t, repo_id);
    do {
        retired_add(t, repo_id, type, file.path, file.name);
        pin_deleted(t, repo_id, file.path);
        bool kept = deleted_keep(
            t, &(struct file_removal){
                   .repo_id = repo_id, .path = file.path, .keeps_hidden = true, .is_collected = true });
        artifact_row_delete(t, repo_id, file.path);
        if (!kept) {
            blob_unref(t, file.blob);
            properties_drop(t, repo_id, file.path);
            import_label_file_gone(t, repo_id, file.path);
        }
        document_queue(t, repo_id, args, file.path);
        deleted++;
        bytes += file.size;
        more = victim_find(t, repo_id, path, keeps_indexes, &file);
    } while (more && !txn_spent(t));
    if (!more)
        more = bare_labels_delete(t, repo_id, path);
    stats_add(t, repo_id, -deleted, -bytes);
    check(op_folder_forget(t, args, NULL, why) == OK);
    *ret_result = json_pack("{s:I, s:b}", "deleted", (json_int_t)deleted, "more", more);
    return OK;
}

/* --- names --- */

static const char *segment_before(struct arena *a, const char *path, const char *end, const char **ret_start)
{
    const char *start = end;

    while (start > path && start[-1] != '/')
        start--;
    *ret_start = start;
    return arena_strndup(a, start, (size_t)(end - start));
}

void artifact_name_of(struct arena *a, const char *path, const char **ret_name, const char **ret_version)
{
    const char *end = path + strlen(path), *at, *file = segment_before(a, path, end, &at), *name, *version;
    size_t n, m;

    if (at > path) {
        version = segment_before(a, path, at - 1, &at);
        if (at > path) {
            name = segment_before(a, path, at - 1, &at);
            n = strlen(name);
            m = strlen(version);
            /* maven: a/b/1.0/b-1.0.jar */
            if (m && strncmp(file, name, n) == 0 && file[n] == '-' &&
                strncmp(file + n + 1, version, m) == 0) {
                *ret_name = name;
                *ret_version = version;
                return;
            }
        }
    }
    *ret_name = file;
    *ret_version = "";
}
