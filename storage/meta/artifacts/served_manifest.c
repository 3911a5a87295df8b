/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers when a client first got a proxy's manifest, in the column upstream.served_ms. It is 0 while the
 * manifest is stored but nobody has got it. In rows from earlier releases it is NULL, and the time of the
 * last check stands in for it. */
#include "pantera/meta/artifacts/served_manifest.h"

#include <string.h>

#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

int64_t manifest_served_ms(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_number(r, "SELECT ifnull(served_ms, checked_ms) FROM upstream WHERE repo_id = ? AND path = ?",
                      repo_id, path);
}

bool manifest_awaits_client(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r, "SELECT 1 FROM upstream WHERE repo_id = ? AND path = ? AND served_ms = 0", repo_id,
                      path);
}

void manifest_row_prepare(struct txn *t, int64_t repo_id, const char *path)
{
    if (!strstr(path, "/_manifests/"))
        return;
    check(
        sql_run(t,
                "INSERT OR IGNORE INTO upstream (repo_id, path, remote, released_ms, checked_ms, served_ms) "
                "VALUES (?, ?, '', 0, 0, 0)",
                repo_id, path) == OK);
}

enum err op_manifest_served(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path");

    if (!path)
        return fail(why, ERR_BAD_REQUEST, "manifest.served: bad arguments");
    return sql_run(t, "UPDATE upstream SET served_ms = ? WHERE repo_id = ? AND path = ? AND served_ms = 0",
                   txn_now(t), arg_int(args, "repo_id", 0), path);
}
