/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that sign a repository's indexes, with sealed private halves. */
#include "pantera/meta/repositories/repo_key.h"

#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

void repo_key_list(struct meta_reader *r, struct arena *a, int64_t repo_id, struct repo_key_row **ret,
                   unsigned *ret_count)
{
    struct repo_key_row *rows = arena_alloc(a, REPO_KEYS * sizeof *rows);
    struct sql *q =
        sql_read(r, "SELECT id, issuer, private, certificate, created_by, created_ms FROM repo_key "
                    "WHERE repo_id = ? ORDER BY created_ms DESC, id");
    unsigned n = 0;

    sql_bind(q, "i", repo_id);
    while (n < REPO_KEYS && sql_row(q))
        rows[n++] = (struct repo_key_row){ sql_str(q, 0, a), sql_str(q, 1, a), sql_str(q, 2, a),
                                           sql_str(q, 3, a), sql_str(q, 4, a), sql_int(q, 5) };
    sql_end(q);
    *ret = rows;
    *ret_count = n;
}

const char *repo_key_aad(struct arena *a, int64_t repo_id, const char *id)
{
    return arena_printf(a, "repo_key/%lld/%s", (long long)repo_id, id);
}

void repo_keys_drop(struct txn *t, int64_t repo_id)
{
    check(sql_do(t, "DELETE FROM repo_key WHERE repo_id = ?", "i", repo_id) == OK);
}

/* --- operations --- */

/* Counts the keys. `newest` is the arena's, or NULL. */
static int64_t keys_count(struct txn *t, int64_t repo_id, const char **newest, int64_t *newest_ms)
{
    struct sql *q =
        sql_txn(t, "SELECT id, created_ms FROM repo_key WHERE repo_id = ? ORDER BY created_ms DESC, id");
    int64_t n = 0;

    *newest = NULL;
    *newest_ms = 0;
    sql_bind(q, "i", repo_id);
    for (; sql_row(q); n++)
        if (!n) {
            *newest = sql_str(q, 0, txn_arena(t));
            *newest_ms = sql_int(q, 1);
        }
    sql_end(q);
    return n;
}

enum err op_repo_key_add(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *id = arg_text(args, "id"), *issuer = arg_text(args, "issuer"), *newest;
    const char *private = arg_text(args, "private"), *certificate = arg_text(args, "certificate");
    int64_t repo_id = arg_int(args, "repo_id", 0), newest_ms, now = txn_now(t);

    if (!id || !issuer || !private || !certificate)
        return fail(why, ERR_BAD_REQUEST, "repo_key.add: bad arguments");
    struct sql *q = sql_txn(t, "SELECT 1 FROM repository WHERE id = ?");
    sql_bind(q, "i", repo_id);
    bool exists = sql_row(q);
    sql_end(q);
    if (!exists)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    int64_t count = keys_count(t, repo_id, &newest, &newest_ms);
    if (count && json_is_true(json_object_get(args, "first"))) {
        *ret_result = json_pack("{s:s}", "id", newest);
        return OK;
    }
    if (count >= REPO_KEYS)
        return fail(why, ERR_CONFLICT,
                    "the repository has reached the limit of %d signing keys; delete an old one first",
                    REPO_KEYS);
    if (sql_do(t,
               "INSERT INTO repo_key (repo_id, id, issuer, private, certificate, created_ms, created_by) "
               "VALUES (?, ?, ?, ?, ?, ?, ?)",
               "issssis", repo_id, id, issuer, private, certificate, now > newest_ms ? now : newest_ms + 1,
               arg_text(args, "by")))
        return fail(why, ERR_CONFLICT, "the repository already has the signing key %s", id);
    *ret_result = json_pack("{s:s}", "id", id);
    return OK;
}

enum err op_repo_key_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *id = arg_text(args, "id"), *newest;
    int64_t repo_id = arg_int(args, "repo_id", 0), newest_ms;

    (void)ret_result;
    int64_t count = keys_count(t, repo_id, &newest, &newest_ms);
    if (!id || sql_do(t, "DELETE FROM repo_key WHERE repo_id = ? AND id = ?", "is", repo_id, id) ||
        !sql_changes(t))
        return fail(why, ERR_NOT_FOUND, "the repository has no signing key '%.60s'", id ? id : "");
    if (count == 1) /* the operation's savepoint takes the deletion back */
        return fail(why, ERR_CONFLICT, "this is the only signing key; create a new one first");
    return OK;
}
