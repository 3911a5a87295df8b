/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers empty folders for a day: pantera/meta/artifacts/made_folder.h. */
#include "pantera/meta/artifacts/made_folder.h"

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define KEPT_MS (24LL * 3600 * 1000)
/* Stored paths have a slash at each end, and '0' is the byte after the slash. */
#define AT_OR_BELOW                                                                                          \
    "repo_id = ?1 AND path >= rtrim('/' || ?2, '/') || '/' AND path < rtrim('/' || ?2, '/') || '0'"

json_t *made_folders(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    json_t *folders = json_in(a, json_object());

    struct sql *q = sql_query(r,
                              "SELECT trim(path, '/'), made_ms FROM made_folder WHERE " AT_OR_BELOW
                              " AND made_ms > ?3 LIMIT 1000",
                              repo_id, path, (int64_t)(clock_wall_ms() - KEPT_MS));
    while (sql_row(q))
        json_object_set_new(folders, sql_str(q, 0, NULL), json_integer(sql_int(q, 1)));
    sql_end(q);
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
    return sql_run(t,
                   "DELETE FROM made_folder WHERE repo_id = ?1 AND path IN (SELECT path FROM made_folder "
                   "WHERE " AT_OR_BELOW " LIMIT 1000)",
                   arg_int(args, "repo_id", 0), arg_text(args, "path"));
}
