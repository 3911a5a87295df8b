/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens: rows of issued refresh and API tokens, and of revoked access tokens. auth signs the
 * tokens; they are not stored. */
#include "pantera/meta/accounts/token.h"

#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/meta/accounts/token_limit.h"
#include "pantera/meta/setting.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/accounts/token_end.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

/* Limits per user, and per component (pantera/auth/component.h). */
enum { API_TOKENS = 1000, SESSIONS = 1000, COMPONENT_KEYS = 100000 };

static void token_of_row(struct sql *q, struct arena *a, struct token *ret)
{
    *ret = (struct token){
        .id = sql_str(q, 0, a),
        .type = sql_str(q, 1, a),
        .label = sql_str(q, 2, a),
        .family = sql_str(q, 3, a),
        .created_ms = sql_int(q, 4),
        .expires_ms = sql_null(q, 5) ? 0 : sql_int(q, 5),
        .revoked = !sql_null(q, 6),
    };
}

#define OF_PROJECTS "user GLOB '" PROJECT_OWNER "*'"
#define COLUMNS "id, type, label, family, created_ms, expires_ms, revoked_ms"

enum err token_get(struct meta_reader *r, struct arena *a, const char *user, const char *id,
                   struct token *ret, struct why *why)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM current_token WHERE user = ? AND id = ?");
    sql_bind(q, "ss", user, id);
    bool found = sql_row(q);
    if (found)
        token_of_row(q, a, ret);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "Token not found");
}

const char *token_owner_find(struct meta_reader *r, struct arena *a, const char *id)
{
    struct sql *q =
        sql_read(r, "SELECT t.user FROM user u CROSS JOIN token t ON t.user = u.name AND t.id = ?1 "
                    "UNION ALL SELECT user FROM token WHERE id = ?1 AND secret IS NOT NULL "
                    "UNION ALL SELECT user FROM token WHERE id = ?1 AND " OF_PROJECTS);
    sql_bind(q, "s", id);
    const char *owner = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return owner;
}

void token_list(struct meta_reader *r, struct arena *a, const char *user, const char *type,
                struct token **ret, unsigned *ret_count)
{
    unsigned n = 0;
    struct token *tokens = arena_alloc(a, API_TOKENS * sizeof *tokens);
    struct sql *q =
        sql_read(r, "SELECT " COLUMNS " FROM token WHERE user = ?1 AND id IN (SELECT id FROM unrevoked_token "
                    "WHERE user = ?1 AND kind = ?2) ORDER BY created_ms DESC, id");
    sql_bind(q, "ss", user, type);
    while (n < API_TOKENS && sql_row(q))
        token_of_row(q, a, &tokens[n++]);
    sql_end(q);
    *ret = tokens;
    *ret_count = n;
}

bool token_use_get(struct meta_reader *r, struct arena *a, const char *user, const char *id,
                   struct token_use *ret)
{
    struct sql *q = sql_read(r, "SELECT scope, ifnull(used_ms, 0) FROM token WHERE user = ? AND id = ?");
    sql_bind(q, "ss", user, id);
    bool found = sql_row(q);
    if (found)
        *ret = (struct token_use){ a ? scope_resolve(r, a, sql_str(q, 0, NULL)) : NULL, sql_int(q, 1) };
    sql_end(q);
    return found;
}

bool token_family_ended(struct meta_reader *r, const char *user, const char *family)
{
    struct sql *q = sql_read(r, "SELECT count(*) > 0 AND count(*) = count(revoked_ms) FROM token"
                                " WHERE user = ? AND family = ?");
    sql_bind(q, "ss", user, family);
    bool ended = sql_row(q) && sql_int(q, 0);
    sql_end(q);
    return ended;
}

/* --- tokens with a secret --- */

#define WITH_SECRET(select, rest) select " FROM current_token WHERE secret IS NOT NULL" rest
#define SECRETS(rest) WITH_SECRET("SELECT " COLUMNS ", user, secret", rest)

static void secret_of_row(struct sql *q, struct arena *a, struct token *ret)
{
    token_of_row(q, a, ret);
    ret->user = sql_str(q, 7, a);
    ret->secret = sql_str(q, 8, a);
}

enum err token_find(struct meta_reader *r, struct arena *a, const char *id, struct token *ret,
                    struct why *why)
{
    struct sql *q = sql_read(r, SECRETS(" AND id = ?"));
    sql_bind(q, "s", id);
    bool found = sql_row(q);
    if (found)
        secret_of_row(q, a, ret);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "Token not found");
}

int64_t token_each(struct meta_reader *r, struct arena *a, const char *user, int64_t offset, int64_t limit,
                   void (*each)(const struct token *t, void *arg), void *arg)
{
    const char *first = user ? user : COMPONENT_OWNER;
    const char *last = user ? user : COMPONENT_OWNER "\xf4\x8f\xbf\xbf"; /* U+10FFFF sorts after every name */
    struct token token;
    sql_snapshot_begin(r);
    struct sql *q = sql_read(r, WITH_SECRET("SELECT count(*)", " AND user BETWEEN ? AND ?"));
    sql_bind(q, "ss", first, last);
    int64_t total = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    q = sql_read(r, SECRETS(" AND user BETWEEN ? AND ? ORDER BY created_ms DESC, id LIMIT ? OFFSET ?"));
    sql_bind(q, "ssii", first, last, limit, offset);
    while (sql_row(q)) {
        secret_of_row(q, a, &token);
        each(&token, arg);
    }
    sql_end(q);
    sql_snapshot_end(r);
    return total;
}

const char *token_aad(struct arena *a, const char *id)
{
    return arena_printf(a, "token/%s", id);
}

/* --- operations --- */

static enum err ids_arg(const json_t *args, const char **ret_user, const char **ret_id, struct why *why)
{
    *ret_user = arg_text(args, "user");
    *ret_id = arg_text(args, "id");
    if (!*ret_user || !*ret_id || strlen(*ret_id) > 64)
        return fail(why, ERR_BAD_REQUEST, "'user' and a valid 'id' are required");
    return OK;
}

static enum err component_stands(struct txn *t, const char *name, struct why *why)
{
    json_t *all = setting_of(t, COMPONENTS_SETTING);
    bool stands = json_object_get(all, name) != NULL;
    json_decref(all);
    return stands ? OK : fail(why, ERR_NOT_FOUND, "component '%.100s' not found", name);
}

/* Another node signed the token. If the user was deleted, disabled or given a new epoch since then,
 * the token is already invalid and must not get a row. */
static enum err user_stands(struct txn *t, const json_t *args, const char *user, struct why *why)
{
    size_t prefix = strlen(COMPONENT_OWNER);
    if (strncmp(user, COMPONENT_OWNER, prefix) == 0)
        return component_stands(t, user + prefix, why);
    struct sql *q = sql_txn(t, "SELECT 1 FROM user WHERE name = ? AND enabled AND epoch_ms = ?");
    sql_bind(q, "si", user, arg_int(args, "epoch_ms", -1));
    bool stands = sql_row(q);
    sql_end(q);
    return stands ? OK
                  : fail(why, ERR_UNAUTHORIZED, "the account was modified by another request; sign in again");
}

static bool token_exists(struct txn *t, const char *user, const char *id)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM token WHERE user = ? AND id = ?");
    sql_bind(q, "ss", user, id);
    bool exists = sql_row(q);
    sql_end(q);
    return exists;
}

static bool token_is_unrevoked(struct txn *t, const char *user, const char *id, const char *type)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM current_token "
                               "WHERE user = ? AND id = ? AND type = ? AND revoked_ms IS NULL");
    sql_bind(q, "sss", user, id, type);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

static enum err token_insert(struct txn *t, const char *user, const char *id, const char *type,
                             const char *label, const char *family, int64_t expires_ms)
{
    enum err e = sql_do(t,
                        "INSERT INTO token (user, id, type, label, family, created_ms, expires_ms)"
                        " VALUES (?, ?, ?, ?, ?, ?, nullif(?, 0))",
                        "sssssii", user, id, type, label, family, txn_now(t), expires_ms);
    if (!e)
        token_set_generation(t, user, id);
    return e;
}

static enum err oldest_session_delete(struct txn *t, const char *user)
{
    struct sql *q =
        sql_txn(t, "SELECT id FROM token WHERE user = ?1 AND id IN (SELECT id FROM unrevoked_token "
                   "WHERE user = ?1 AND kind = 'refresh' AND valid_until_ms > ?2)"
                   " ORDER BY created_ms LIMIT 1");
    sql_bind(q, "si", user, txn_now(t));
    const char *id = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;
    sql_end(q);
    return sql_do(t, "DELETE FROM token WHERE user = ? AND id = ?", "ss", user, id);
}

/* Makes room for one more token: refuses too many API tokens, but ends the oldest session. */
static enum err room_for(struct txn *t, const char *user, bool api, struct why *why)
{
    int64_t count = tokens_count_valid(t, user, api ? "api" : "refresh");
    int64_t most = strncmp(user, COMPONENT_OWNER, strlen(COMPONENT_OWNER)) ? API_TOKENS : COMPONENT_KEYS;
    if (api && count >= most)
        return fail(why, ERR_CONFLICT, "the limit of %lld API tokens has been reached; revoke some first",
                    (long long)most);
    return !api && count >= SESSIONS ? oldest_session_delete(t, user) : OK;
}

static enum err scope_keep(struct txn *t, const char *user, const char *id, const char *scope)
{
    return sql_do(t, "UPDATE token SET scope = ? WHERE user = ? AND id = ?", "sss",
                  scope_pin(txn_reader(t), txn_arena(t), scope), user, id);
}

static enum err token_shorten(struct txn *t, const char *user, const char *id, int64_t left_ms,
                              struct why *why)
{
    if (!token_is_unrevoked(t, user, id, "api"))
        return fail_input(why, "replaces", "'replaces': token '%.70s' not found", id);
    /* A replacement without an overlap is a revocation, which also stops running requests. */
    return sql_do(
        t,
        "UPDATE token SET expires_ms = min(ifnull(expires_ms, ?3), ?3), revoked_ms = iif(?4, NULL, ?3) "
        "WHERE user = ?1 AND id = ?2",
        "ssii", user, id, txn_now(t) + left_ms, left_ms);
}

enum err op_token_add(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *user, *id, *type = arg_text(args, "type");
    enum err e = ids_arg(args, &user, &id, why);
    if (e)
        return e;
    bool api = type && strcmp(type, "api") == 0;
    if (!api && (!type || strcmp(type, "refresh") != 0))
        return fail(why, ERR_BAD_REQUEST, "only refresh tokens and API tokens can be stored");
    if ((e = user_stands(t, args, user, why)))
        return e;
    if (token_exists(t, user, id))
        return OK; /* a retry */
    if ((e = room_for(t, user, api, why)))
        return e;
    e = token_insert(t, user, id, type, arg_text(args, "label"), arg_text(args, "family"),
                     arg_int(args, "expires_ms", 0));
    if (!e && arg_text(args, "replaces"))
        e = token_shorten(t, user, arg_text(args, "replaces"), arg_int(args, "overlap_ms", 0), why);
    if (!e && arg_text(args, "scope"))
        e = scope_keep(t, user, id, arg_text(args, "scope"));
    const char *secret = arg_text(args, "secret");
    if (e || !secret)
        return e;
    return sql_do(t, "UPDATE token SET secret = ? WHERE user = ? AND id = ?", "sss", secret, user, id);
}

/* The row names a client already, so the token's first use is not worth an audit entry. */
enum err op_project_token(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *project = arg_text(args, "project"), *id = arg_text(args, "id");

    if (!project || !id)
        return fail(why, ERR_BAD_REQUEST, "project.token: bad arguments");
    if (!sql_exists(t, "SELECT 1 FROM repository WHERE name = ?", project))
        return fail(why, ERR_NOT_FOUND, "project '%.100s' not found", project);
    const char *owner = arena_printf(txn_arena(t), PROJECT_OWNER "%s", project);
    enum err e = token_insert(t, owner, id, "api", "hosting", NULL, arg_int(args, "expires_ms", 0));
    if (e != OK)
        return e;
    return sql_do(t, "UPDATE token SET scope = ?, client = 'hosting' WHERE user = ? AND id = ?", "sss",
                  scope_pin(txn_reader(t), txn_arena(t), arg_text(args, "scope")), owner, id);
}

static enum err family_end(struct txn *t, const char *user, const char *id, const char *family)
{
    if (!family)
        return sql_do(t,
                      "UPDATE token SET revoked_ms = ?1 WHERE user = ?2 AND id = ?3"
                      " AND revoked_ms IS NULL",
                      "iss", txn_now(t), user, id);
    return sql_do(t,
                  "UPDATE token SET revoked_ms = ?1 WHERE user = ?2 AND family = ?3"
                  " AND revoked_ms IS NULL",
                  "iss", txn_now(t), user, family);
}

/* Not every client keeps the new refresh token. False: the successor was used, or the session has ended. */
static bool unused_successor_revoke(struct txn *t, const char *user, const char *id, const char *family)
{
    check(sql_do(t,
                 "UPDATE token SET revoked_ms = ?1 WHERE user = ?2 AND id = "
                 "(SELECT id FROM unused_successor WHERE user = ?2 AND family = ?3 AND predecessor = ?4)",
                 "isss", txn_now(t), user, family, id) == OK);
    return sql_changes(t) > 0;
}

enum err op_token_refresh(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *user, *id, *new_id = arg_text(args, "new_id"), *family, *label;
    enum err e = ids_arg(args, &user, &id, why);
    if (e)
        return e;
    if (!new_id || strlen(new_id) > 64)
        return fail(why, ERR_BAD_REQUEST, "new_id is missing");
    if ((e = user_stands(t, args, user, why)))
        return e;
    struct sql *q = sql_txn(t, "SELECT family, revoked_ms IS NOT NULL, ifnull(expires_ms, ?3), label"
                               " FROM token WHERE user = ?1 AND id = ?2 AND type = 'refresh'");
    sql_bind(q, "ssi", user, id, (int64_t)INT64_MAX);
    if (!sql_row(q)) {
        sql_end(q);
        return fail(why, ERR_UNAUTHORIZED, "Refresh token expired or revoked");
    }
    family = sql_str(q, 0, txn_arena(t));
    bool spent = sql_int(q, 1) != 0, expired = sql_int(q, 2) <= txn_now(t);
    label = sql_str(q, 3, txn_arena(t));
    sql_end(q);
    if (spent && token_exists(t, user, new_id)) {
        *ret_result = json_pack("{s:b}", "reused", false); /* our own retry */
        return OK;
    }
    if (expired)
        return fail(why, ERR_UNAUTHORIZED, "Refresh token expired or revoked");
    if (spent && !unused_successor_revoke(t, user, id, family)) {
        /* Somebody has a copy of the token. Return OK, because an error would undo the
         * revocation. */
        *ret_result = json_pack("{s:b}", "reused", true);
        return family_end(t, user, id, family);
    }
    e = sql_do(t, "UPDATE token SET revoked_ms = ? WHERE user = ? AND id = ?", "iss", txn_now(t), user, id);
    if (!e)
        e = token_insert(t, user, new_id, "refresh", label, family, arg_int(args, "expires_ms", 0));
    if (!e)
        e = sql_do(t, "UPDATE token SET predecessor = ? WHERE user = ? AND id = ?", "sss", id, user, new_id);
    if (!e)
        *ret_result = json_pack("{s:b}", "reused", false);
    return e;
}

/* The refresh token that has replaced `id` in its session, or else `id`. */
static const char *session_current_token(struct txn *t, const char *user, const char *id)
{
    struct sql *q = sql_txn(t, "SELECT id FROM token INDEXED BY token_by_family "
                               "WHERE user = ?1 AND type = 'refresh' AND revoked_ms IS NULL "
                               "AND family = (SELECT family FROM token WHERE user = ?1 AND id = ?2)");
    sql_bind(q, "ss", user, id);
    const char *current = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : id;
    sql_end(q);
    return current;
}

enum err op_token_revoke(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *user, *id, *type = arg_text(args, "type");
    enum err e = ids_arg(args, &user, &id, why);
    if (e)
        return e;
    if (type && strcmp(type, "access") == 0) {
        /* Only a revoked access token has a row, until after its expiry. */
        if (!arg_int(args, "expires_ms", 0))
            return fail(why, ERR_BAD_REQUEST, "expires_ms is missing");
        e = sql_do(t,
                   "INSERT INTO token (user, id, type, created_ms, expires_ms, revoked_ms)"
                   " VALUES (?1, ?2, 'access', ?3, ?4, ?3) ON CONFLICT DO NOTHING",
                   "ssii", user, id, txn_now(t), arg_int(args, "expires_ms", 0));
        if (!e && sql_changes(t))
            token_set_generation(t, user, id);
        return e;
    }
    if (type && strcmp(type, "refresh") == 0)
        id = session_current_token(t, user, id);
    if (!token_is_unrevoked(t, user, id, type ? type : "api"))
        return fail(why, ERR_NOT_FOUND, "Token not found");
    return sql_do(t, "UPDATE token SET revoked_ms = ? WHERE user = ? AND id = ?", "iss", txn_now(t), user,
                  id);
}

bool token_awaits_client(struct meta_reader *r, const char *user, const char *id)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM token WHERE user = ? AND id = ? AND client IS NULL");
    sql_bind(q, "ss", user, id);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

enum err op_token_connect(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *user, *id;
    enum err e = ids_arg(args, &user, &id, why);
    if (!e)
        e = sql_do(t, "UPDATE token SET client = ? WHERE user = ? AND id = ? AND client IS NULL", "sss",
                   arg_text(args, "client"), user, id);
    if (!e && sql_changes(t))
        audit_append(t, &(struct audit_entry){ .actor = user,
                                               .address = arg_text(args, "address"),
                                               .token_id = id,
                                               .action = "token.connect",
                                               .type = "token",
                                               .resource = id,
                                               .after = args });
    return e;
}

enum err op_token_use(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *user, *id;
    enum err e = ids_arg(args, &user, &id, why);
    if (!e)
        e = sql_do(t,
                   "UPDATE token SET used_ms = ?1 WHERE user = ?2 AND id = ?3 AND ifnull(used_ms, 0) <= ?4",
                   "issi", txn_now(t), user, id, txn_now(t) - TOKEN_USE_STEP_MS);
    return e;
}

/* --- revoking all tokens of a user --- */

static enum err epoch_set(struct txn *t, const char *user, int64_t epoch_ms)
{
    tokens_end(t, user, "");
    return sql_do(t, "UPDATE user SET epoch_ms = ?, updated_ms = ? WHERE name = ?", "iis", epoch_ms,
                  txn_now(t), user);
}

static enum err epoch_get(struct txn *t, const char *user, int64_t *ret, struct why *why)
{
    struct sql *q = sql_txn(t, "SELECT epoch_ms FROM user WHERE name = ?");
    sql_bind(q, "s", user);
    bool found = sql_row(q);
    if (found)
        *ret = sql_int(q, 0);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "User '%s' not found", user);
}

/* A token carries the user's epoch and is valid only while the user still has it. A new epoch is
 * later than the old one, even if the clock went back. */
enum err sessions_end(struct txn *t, const char *user, struct why *why)
{
    int64_t now = txn_now(t), old;
    enum err e = epoch_get(t, user, &old, why);
    return e ? e : epoch_set(t, user, now > old ? now : old + 1);
}

/* Runs a query for the first name after `name`. Returns NULL after the last one. */
static const char *name_after(struct txn *t, const char *query, const char *name)
{
    struct sql *q = sql_txn(t, query);
    sql_bind(q, "s", name);
    const char *next = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;
    sql_end(q);
    return next;
}

void sessions_end_all(struct txn *t)
{
    const char *name = "";
    while ((name = name_after(t, "SELECT min(name) FROM user WHERE name > ?", name)))
        check(sessions_end(t, name, NULL) == OK);
    name = PROJECT_OWNER;
    while ((name = name_after(t, "SELECT min(user) FROM token WHERE user > ? AND " OF_PROJECTS, name)))
        tokens_end(t, name, "");
}

enum err sessions_replace(struct txn *t, const char *user, const json_t *args, json_t **ret_result,
                          struct why *why)
{
    const json_t *session = json_object_get(args, "session");
    const char *id = arg_text(session, "id");
    int64_t old, epoch_ms = arg_int(session, "epoch_ms", 0);
    if (!session)
        return sessions_end(t, user, why);
    if (!id || strlen(id) > 64)
        return fail(why, ERR_BAD_REQUEST, "the session ID is missing or too long");
    enum err e = epoch_get(t, user, &old, why);
    if (!e && epoch_ms <= old)
        e = fail(why, ERR_AGAIN, "the account was modified by another request; try again");
    if (!e)
        e = epoch_set(t, user, epoch_ms);
    if (!e)
        e = token_insert(t, user, id, "refresh", arg_text(session, "label"), arg_text(session, "family"),
                         arg_int(session, "expires_ms", 0));
    if (!e)
        *ret_result = json_pack("{s:b}", "session", 1);
    return e;
}
