/* SPDX-License-Identifier: Apache-2.0 */
/* Revokes many tokens by writing one row. A busy service account has hundreds of thousands of tokens, too
 * many to update in one transaction, and its access must end at once. So each token carries the value that
 * a counter had when the token was made. A revocation (an "end") raises the counter, and stores the new
 * value for the user or the trust rule: their tokens with a lower value are invalid. token_sweep.c updates
 * the rows of those tokens later. */
#include "storage/meta/accounts/token_end.h"

#include "storage/meta/artifacts/objects.h"
#include "storage/meta/internal.h"

/* True if each token's row must be updated at once. A restore compares the rows of tokens directly, and
 * has no write budget to keep. */
static bool changes_each_row(struct txn *t)
{
    return !t->meta;
}

void tokens_end(struct txn *t, const char *user, const char *family)
{
    if (changes_each_row(t)) {
        check(sql_run(t,
                      "UPDATE token SET revoked_ms = ?1 WHERE user = ?2 AND ?3 IN ('', family) "
                      "AND revoked_ms IS NULL AND ifnull(expires_ms > ?1, true)",
                      txn_now(t), user, family) == OK);
        return;
    }
    /* Tokens of a trust rule always expire, so only a user's revocation is pending for the sweep. */
    check(sql_run(t,
                  "INSERT INTO token_end (user, family, generation, ended_ms, deleted_below, is_pending) "
                  "VALUES (?1, ?2, ?3, ?4, 0, ?2 = '') "
                  "ON CONFLICT DO UPDATE SET generation = ?3, ended_ms = ?4, is_pending = ?2 = ''",
                  user, family, counter_next(t, "token_end"), txn_now(t)) == OK);
}

void tokens_forget(struct txn *t, const char *user)
{
    if (changes_each_row(t)) {
        /* No list shows the expired tokens of jobs, so they can wait for the sweep. */
        check(sql_run(t,
                      "DELETE FROM token WHERE user = ? AND (family GLOB 'trust/*' AND expires_ms <= ?) IS "
                      "NOT true",
                      user, txn_now(t)) == OK);
        return;
    }
    tokens_end(t, user, "");
    check(sql_run(t, "UPDATE token_end SET deleted_below = generation WHERE user = ? AND family = ''",
                  user) == OK);
}

void token_set_generation(struct txn *t, const char *user, const char *id)
{
    check(sql_run(t,
                  "UPDATE token SET generation = ifnull((SELECT value FROM counter WHERE name = "
                  "'token_end'), 0) WHERE user = ? AND id = ?",
                  user, id) == OK);
}

int64_t tokens_count_valid(struct txn *t, const char *user, const char *kind)
{
    struct sql *q = sql_txn(t, "SELECT count(*) FROM unrevoked_token "
                               "WHERE kind = ? AND user = ? AND valid_until_ms > ?");

    return sql_first_number(sql_with(q, kind, user, txn_now(t)));
}
