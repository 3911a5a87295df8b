/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes folders in bounded steps, and reads name and version from
 * a path. */
#include <string.h>

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/search/search.h"
#include "pantera/meta/artifacts/contents_queue.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

/* --- artifact.delete_tree --- */

enum { TREE_STEP = 500 };

struct victim {
    const char *path, *name;
    int64_t blob, size;
};

#define VICTIM "path, blob_id, size, iif(doc IS NULL, NULL, name)" /* a hidden document has no name */

/* Lists the file `path` and all files below the folder `path`: '0' is the byte after '/'. */
static unsigned victims(struct txn *t, int64_t repo_id, const char *path, int64_t limit, struct victim *ret)
{
    struct arena *a = txn_arena(t);
    struct sql *q = sql_txn(t, "SELECT " VICTIM " FROM artifact WHERE repo_id = ?1 AND path = ?2 "
                               "UNION ALL SELECT " VICTIM " FROM artifact WHERE repo_id = ?1 "
                               "AND path > ?3 AND path < ?4 LIMIT ?5");
    unsigned n = 0;

    sql_bind(q, "isssi", repo_id, path, arena_printf(a, "%s/", path), arena_printf(a, "%s0", path), limit);
    while (n < (unsigned)limit && sql_row(q)) {
        ret[n].path = sql_str(q, 0, a);
        ret[n].size = sql_int(q, 2);
        ret[n].name = sql_str(q, 3, a);
        ret[n++].blob = sql_int(q, 1);
    }
    sql_end(q);
    return n;
}

enum err op_artifact_delete_tree(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path"), *type;
    int64_t repo_id = arg_int(args, "repo_id", 0), limit = arg_int(args, "limit", TREE_STEP);
    int64_t bytes = 0, period;
    struct victim *rows;
    bool hidden = false;
    unsigned n;

    if (!path || !*path || limit < 1 || limit > TREE_STEP)
        return fail(why, ERR_BAD_REQUEST, "artifact.delete_tree: bad arguments");
    rows = arena_alloc(txn_arena(t), (size_t)(limit + 1) * sizeof *rows);
    n = victims(t, repo_id, path, limit, rows);
    if (n == 0)
        return fail(why, ERR_NOT_FOUND, "'%.200s' not found", path);
    type = retired_type(t, repo_id);
    period = deleted_period(t, repo_id, &hidden);
    for (unsigned i = 0; i < n; i++) {
        retired_add(t, repo_id, type, rows[i].path, rows[i].name);
        bool kept = deleted_keep(t, repo_id, rows[i].path, period, true);
        check(!sql_do(t, "DELETE FROM artifact WHERE repo_id = ? AND path = ?", "is", repo_id, rows[i].path));
        contents_changed(t, repo_id, rows[i].path);
        if (!kept) {
            blob_unref(t, rows[i].blob);
            properties_drop(t, repo_id, rows[i].path);
        }
        bytes += rows[i].size;
    }
    stats_add(t, repo_id, -(int64_t)n, -bytes);
    if (txn_has(t, "made_folder"))
        check(op_folder_forget(t, args, NULL, why) == OK);
    *ret_result = json_pack("{s:i, s:b}", "deleted", (int)n, "more", n == (unsigned)limit);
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
