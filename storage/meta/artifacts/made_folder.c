/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers empty folders for a day: pantera/meta/artifacts/made_folder.h. */
#include "pantera/meta/artifacts/made_folder.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define KEPT_MS (24LL * 3600 * 1000)
/* Stored paths have a slash at each end, and '0' is the byte after the slash. The byte 1
 * comes before every name. */
#define AT_OR_BELOW                                                                                          \
    "repo_id = ?1 AND path >= rtrim('/' || ?2, '/') || '/' AND path < rtrim('/' || ?2, '/') || '0'"

enum { FORGOTTEN_AT_ONCE = 1000 };

bool made_folder_exists(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r, "SELECT 1 FROM made_folder WHERE " AT_OR_BELOW " AND made_ms > ?3", repo_id, path,
                      (int64_t)(clock_wall_ms() - KEPT_MS));
}

/* Returns the first stored path from `start` on and before `end`, or NULL. */
static const char *stored_first(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *start,
                                const char *end, int64_t *ret_made_ms)
{
    const char *path = NULL;

    struct sql *q = sql_query(r,
                              "SELECT path, made_ms FROM made_folder WHERE repo_id = ? AND path >= ? "
                              "AND path < ? AND made_ms > ? ORDER BY path LIMIT 1",
                              repo_id, start, end, (int64_t)(clock_wall_ms() - KEPT_MS));
    if (sql_row(q)) {
        path = sql_str(q, 0, a);
        *ret_made_ms = sql_int(q, 1);
    }
    sql_end(q);
    return path;
}

/* A shallow listing jumps over the folders below each child, so its cost follows its length. */
json_t *made_folders(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path, bool is_deep)
{
    json_t *folders = json_in(a, json_object());
    const char *parent = *path ? arena_printf(a, "/%s", path) : "";
    const char *start = arena_printf(a, "%s/\1", parent), *end = arena_printf(a, "%s0", parent), *stored;
    size_t prefix_length = strlen(parent) + 1;
    int64_t made_ms;

    while ((stored = stored_first(r, a, repo_id, start, end, &made_ms))) {
        size_t length = is_deep ? strlen(stored) - 1 : prefix_length + strcspn(stored + prefix_length, "/");
        const char *folder = arena_strndup(a, stored, length);
        json_object_set_new(folders, folder + 1, json_integer(made_ms));
        start = arena_printf(a, is_deep ? "%s/\1" : "%s0", folder);
    }
    return folders;
}

enum err op_folder_make(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = json_get_text(args, "path");
    enum err e = read_only_refuses(t, arg_int(args, "repo_id", 0), why);

    if (e != OK)
        return e;
    sql_run_repeatedly(t,
                       "DELETE FROM made_folder WHERE (repo_id, path) = "
                       "(SELECT repo_id, path FROM made_folder WHERE made_ms < ?)",
                       txn_now(t) - KEPT_MS);
    check(sql_run(t,
                  "INSERT INTO made_folder (repo_id, path, made_ms) SELECT ?1, '/' || ?2 || '/', ?3 "
                  "WHERE NOT EXISTS (SELECT 1 FROM artifact WHERE repo_id = ?1 AND path = ?2) "
                  "ON CONFLICT DO UPDATE SET made_ms = ?3",
                  arg_int(args, "repo_id", 0), path, txn_now(t)) == OK);
    return sql_changes(t) ? OK
                          : fail(why, ERR_CONFLICT, "'%.200s' is a file, so it cannot be a folder", path);
}

enum err op_folder_forget(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    check(sql_run(t,
                  "DELETE FROM made_folder WHERE repo_id = ?1 AND path IN (SELECT path FROM made_folder "
                  "WHERE " AT_OR_BELOW " LIMIT ?3)",
                  arg_int(args, "repo_id", 0), arg_text(args, "path"), (int64_t)FORGOTTEN_AT_ONCE) == OK);
    if (ret_result)
        *ret_result = json_pack("{s:b}", "more", sql_changes(t) == FORGOTTEN_AT_ONCE);
    return OK;
}
