/* SPDX-License-Identifier: Apache-2.0 */
/* The operation token.sweep: deletes the rows of old tokens, and finishes the ends of token_end.c. Each kind
 * of work is one function, which handles one row and returns false if it has found none. */
#include "pantera/meta/accounts/token.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

/* How long a revoked permanent token is kept, to find out why a job fails. */
#define KEEP_REVOKED_MS (30LL * 24 * 3600 * 1000)
/* Longer than the period for which meta/time.h distrusts a jump of the clock, so that a wrong clock does
 * not delete valid tokens. */
#define KEEP_EXPIRED_MS (14LL * 24 * 3600 * 1000)

bool token_sweep_due(struct meta_reader *r, int64_t settled_ms)
{
    if (sql_exists(r, "SELECT 1 FROM token WHERE expires_ms < ?", settled_ms - KEEP_EXPIRED_MS) ||
        sql_exists(r, "SELECT 1 FROM user WHERE erase_ms < ?", settled_ms))
        return true;
    return sql_exists(r,
                      "SELECT 1 FROM token_end WHERE is_pending UNION ALL "
                      "SELECT 1 FROM local_revoked_permanent_token WHERE revoked_ms < ?",
                      settled_ms - KEEP_REVOKED_MS);
}

static bool delete_expired(struct txn *t, int64_t settled_ms)
{
    check(sql_run(t,
                  "DELETE FROM token WHERE (user, id) = "
                  "(SELECT user, id FROM token WHERE expires_ms < ? LIMIT 1)",
                  settled_ms - KEEP_EXPIRED_MS) == OK);
    return sql_changes(t) > 0;
}

static bool delete_revoked(struct txn *t, int64_t settled_ms)
{
    check(sql_run(t,
                  "DELETE FROM token WHERE (user, id) = "
                  "(SELECT user, id FROM local_revoked_permanent_token WHERE revoked_ms < ? LIMIT 1)",
                  settled_ms - KEEP_REVOKED_MS) == OK);
    return sql_changes(t) > 0;
}

/* --- ends --- */

/* The name may belong to a new user by now, whose tokens stay. */
static bool delete_of_deleted_user(struct txn *t, const char *user, int64_t deleted_below)
{
    if (deleted_below == 0)
        return false;
    check(sql_run(t,
                  "DELETE FROM token WHERE user = ?1 AND id = "
                  "(SELECT id FROM token WHERE user = ?1 AND ifnull(generation, 0) < ?2 LIMIT 1)",
                  user, deleted_below) == OK);
    return sql_changes(t) > 0;
}

/* The other ended tokens go when they have expired. */
static bool revoke_permanent(struct txn *t, const char *user)
{
    check(sql_run(t,
                  "UPDATE token SET revoked_ms = e.ended_ms FROM token_end e "
                  "WHERE e.user = ?1 AND e.family = '' AND token.user = ?1 AND token.id = "
                  "(SELECT id FROM local_unrevoked_token i WHERE kind IN ('api', 'refresh') AND i.user = ?1 "
                  "AND valid_until_ms = 1 << 62 AND i.generation < e.generation LIMIT 1)",
                  user) == OK);
    return sql_changes(t) > 0;
}

static bool finish_end(struct txn *t)
{
    struct sql *q = sql_query(t, "SELECT user, deleted_below FROM token_end WHERE is_pending LIMIT 1");
    bool found = sql_row(q);
    const char *user = found ? sql_str(q, 0, txn_arena(t)) : NULL;
    int64_t deleted_below = found ? sql_int(q, 1) : 0;

    sql_end(q);
    if (!found)
        return false;
    if (delete_of_deleted_user(t, user, deleted_below) || revoke_permanent(t, user))
        return true;
    check(sql_run(t, "DELETE FROM token_end WHERE user = ? AND generation <= ?", user, deleted_below) == OK);
    check(sql_run(t,
                  "UPDATE token_end SET deleted_below = 0, is_pending = false WHERE user = ? AND family = ''",
                  user) == OK);
    return true;
}

enum err op_token_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t settled_ms = txn_settled(t);
    bool more;
    enum err e = users_erase_due(t, settled_ms, why);

    if (e != OK)
        return e;
    do
        more = delete_expired(t, settled_ms) || finish_end(t) || delete_revoked(t, settled_ms);
    while (more && !txn_spent(t));
    *ret_result = json_pack("{s:b}", "more", more);
    return OK;
}
