/* SPDX-License-Identifier: Apache-2.0 */
/* Read-only mode, of one repository or of all. */
#include "pantera/meta/repositories/read_only.h"

#include <string.h>

#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define OF_REPOSITORY                                                                                        \
    "SELECT o.reason, r.name FROM read_only o LEFT JOIN repository r ON r.id = o.repo_id "                   \
    "WHERE o.repo_id IN (0, ?) ORDER BY o.repo_id DESC"

static enum err judge(struct sql *q, int64_t repo_id, struct why *why)
{
    enum err e = OK;

    sql_bind(q, "i", repo_id);
    if (sql_row(q)) {
        const char *reason = sql_str(q, 0, NULL), *colon = *reason ? ": " : "";
        if (sql_null(q, 1))
            e = fail(why, ERR_FORBIDDEN, "all repositories are read-only%s%s", colon, reason);
        else
            e = fail(why, ERR_FORBIDDEN, "repository '%.100s' is read-only%s%s", sql_str(q, 1, NULL), colon,
                     reason);
    }
    sql_end(q);
    return e;
}

enum err read_only_check(struct meta_reader *r, int64_t repo_id, struct why *why)
{
    return judge(sql_read(r, OF_REPOSITORY), repo_id, why);
}

enum err read_only_refuses(struct txn *t, int64_t repo_id, struct why *why)
{
    return judge(sql_txn(t, OF_REPOSITORY), repo_id, why);
}

void read_only_list(struct meta_reader *r, struct arena *a, struct read_only_row **ret, unsigned *ret_count)
{
    unsigned n = 0, capacity = 0;
    struct sql *q;

    sql_snapshot_begin(r);
    q = sql_read(r, "SELECT count(*) FROM read_only");
    capacity = sql_row(q) ? (unsigned)sql_int(q, 0) : 0;
    sql_end(q);
    *ret = arena_alloc(a, (capacity + 1) * sizeof **ret);
    q = sql_read(r, "SELECT r.name, o.reason, o.created_by, o.since_ms FROM read_only o "
                    "LEFT JOIN repository r ON r.id = o.repo_id ORDER BY r.name");
    while (n < capacity && sql_row(q))
        (*ret)[n++] = (struct read_only_row){ .repo = sql_str(q, 0, a),
                                              .reason = sql_str(q, 1, a),
                                              .by = sql_str(q, 2, a),
                                              .since_ms = sql_int(q, 3) };
    sql_end(q);
    sql_snapshot_end(r);
    *ret_count = n;
}

/* --- operations --- */

/* Without a name: 0, all repositories. */
static enum err target(struct txn *t, const json_t *args, int64_t *ret, struct why *why)
{
    const char *name = arg_text(args, "name");
    struct sql *q;
    bool found;

    *ret = 0;
    if (!name)
        return OK;
    q = sql_txn(t, "SELECT id FROM repository WHERE name = ?");
    sql_bind(q, "s", name);
    if ((found = sql_row(q)))
        *ret = sql_int(q, 0);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", name);
}

enum err op_read_only_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *reason = arg_text(args, "reason");
    int64_t id;
    enum err e = target(t, args, &id, why);

    return e ? e
             : sql_do(t,
                      "INSERT INTO read_only (repo_id, reason, since_ms, created_by) VALUES (?, ?, ?, ?) "
                      "ON CONFLICT (repo_id) DO UPDATE SET reason = excluded.reason",
                      "isis", id, reason ? reason : "", txn_now(t), arg_text(args, "by"));
}

enum err op_read_only_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id;
    enum err e = target(t, args, &id, why);

    return e ? e : sql_do(t, "DELETE FROM read_only WHERE repo_id = ?", "i", id);
}
