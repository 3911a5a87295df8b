/* SPDX-License-Identifier: Apache-2.0 */
/* Users: rows as plain structs, and the operations that change them. Permissions are checked
 * elsewhere, except for a rule that only the leader can check: an administrator must remain
 * (admin.h). */
#include "pantera/meta/accounts/user.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/erasure.h"
#include "pantera/meta/accounts/role.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/time.h"
#include "storage/meta/accounts/admin.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/accounts/token_end.h"
#include "storage/meta/downloads/write.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define COLUMNS                                                                                              \
    "name, password, email, enabled, provider, must_change, epoch_ms, version, "                             \
    "created_ms, updated_ms"

static void user_of_row(struct sql *q, struct arena *a, struct user *ret)
{
    *ret = (struct user){
        .name = sql_str(q, 0, a),
        .password = sql_str(q, 1, a),
        .email = sql_str(q, 2, a),
        .enabled = sql_int(q, 3) != 0,
        .provider = sql_str(q, 4, a),
        .must_change = sql_int(q, 5) != 0,
        .epoch_ms = sql_int(q, 6),
        .version = sql_int(q, 7),
        .created_ms = sql_int(q, 8),
        .updated_ms = sql_int(q, 9),
    };
}

enum err user_get(struct meta_reader *r, struct arena *a, const char *name, struct user *ret, struct why *why)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM user WHERE name = ?");
    sql_bind(q, "s", name);
    bool found = sql_row(q);
    if (found)
        user_of_row(q, a, ret);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "User '%s' not found", name);
}

const char *user_by_email(struct meta_reader *r, struct arena *a, const char *email)
{
    struct sql *q = sql_read(
        r, "SELECT min(name), count(*) FROM user WHERE email = ? COLLATE NOCASE AND password IS NOT NULL");
    sql_bind(q, "s", email);
    const char *name = sql_row(q) && sql_int(q, 1) == 1 ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return name;
}

const char *user_full_name(struct meta_reader *r, struct arena *a, const char *name)
{
    struct sql *q = sql_read(r, "SELECT full_name FROM user WHERE name = ?");
    sql_bind(q, "s", name);
    const char *full_name = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return full_name;
}

bool user_awaits_erasure(struct meta_reader *r, const char *name)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM user WHERE name = ? AND erase_ms IS NOT NULL");
    sql_bind(q, "s", name);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

const char **user_roles(struct meta_reader *r, struct arena *a, const char *name, unsigned *ret_count)
{
    struct sql *q = sql_read(r, "SELECT count(*) FROM user_role WHERE user = ?");
    sql_snapshot_begin(r);
    sql_bind(q, "s", name);
    unsigned room = sql_row(q) ? (unsigned)sql_int(q, 0) : 0, n = 0;
    sql_end(q);
    const char **names = arena_alloc(a, (room + 1) * sizeof *names);
    q = sql_read(r, "SELECT role FROM user_role WHERE user = ? ORDER BY role");
    sql_bind(q, "s", name);
    while (n < room && sql_row(q))
        names[n++] = sql_str(q, 0, a);
    sql_end(q);
    sql_snapshot_end(r);
    *ret_count = n;
    return names;
}

/* A user also has the role of the provider and the role for everybody, as in role_list_of_user. */
#define LISTED                                                                                               \
    " FROM user WHERE (name LIKE ?1 ESCAPE '\\' OR ifnull(email, '') LIKE ?1 ESCAPE '\\')"                   \
    " AND (?2 IS NULL OR ?2 = 'default/' || provider OR " ROLE_IS_EVERYBODYS(                                \
        "?2") " OR name IN (SELECT user FROM user_role WHERE role = ?2))"
#define PAGE(order) "SELECT " COLUMNS LISTED " ORDER BY " order " LIMIT ?3 OFFSET ?4"

static struct sql *list_statement(struct meta_reader *r, const struct user_query *u)
{
    switch (u->sort) {
    case USER_BY_EMAIL:
        return u->descending ? sql_read(r, PAGE("ifnull(email, '') DESC, name DESC"))
                             : sql_read(r, PAGE("ifnull(email, ''), name"));
    case USER_BY_ENABLED:
        return u->descending ? sql_read(r, PAGE("enabled DESC, name DESC"))
                             : sql_read(r, PAGE("enabled, name"));
    case USER_BY_PROVIDER:
        return u->descending ? sql_read(r, PAGE("provider DESC, name DESC"))
                             : sql_read(r, PAGE("provider, name"));
    case USER_BY_NAME: break;
    }
    return u->descending ? sql_read(r, PAGE("name DESC")) : sql_read(r, PAGE("name"));
}

void user_list(struct meta_reader *r, struct arena *a, const struct user_query *query, struct user **ret,
               unsigned *ret_count, int64_t *ret_total)
{
    const char *like = sql_like(a, query->q ? query->q : "");
    unsigned n = 0;
    struct user *users = arena_alloc(a, (size_t)(query->limit + 1) * sizeof *users);
    sql_snapshot_begin(r);
    struct sql *q = sql_read(r, "SELECT count(*)" LISTED);
    sql_bind(q, "ss", like, query->role);
    *ret_total = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    q = list_statement(r, query);
    sql_bind(q, "ssii", like, query->role, query->limit, query->offset);
    while (n < query->limit && sql_row(q))
        user_of_row(q, a, &users[n++]);
    sql_end(q);
    sql_snapshot_end(r);
    *ret = users;
    *ret_count = n;
}

/* --- operations --- */

struct current {
    bool found, enabled;
    const char *password;
};

static void current_read(struct txn *t, const char *name, struct current *ret)
{
    struct sql *q = sql_txn(t, "SELECT enabled, password FROM user WHERE name = ?");
    *ret = (struct current){ 0 };
    sql_bind(q, "s", name);
    if (sql_row(q))
        *ret = (struct current){ true, sql_int(q, 0) != 0, sql_str(q, 1, txn_arena(t)) };
    sql_end(q);
}

static enum err name_arg(const json_t *args, const char **ret, struct why *why)
{
    *ret = arg_text(args, "name");
    if (!*ret || !name_valid(*ret))
        return fail(why, ERR_BAD_REQUEST, "invalid user name");
    return OK;
}

/* Replaces the user's roles; each new one must exist. */
static enum err roles_replace(struct txn *t, const char *user, const json_t *roles, struct why *why)
{
    size_t i;
    const json_t *role;
    enum err e = sql_do(t, "DELETE FROM user_role WHERE user = ?", "s", user);
    if (e)
        return e;
    json_array_foreach (roles, i, role) {
        const char *name = json_string_value(role);
        if (!name)
            return fail(why, ERR_BAD_REQUEST, "roles must be an array of strings");
        struct sql *q = sql_txn(t, "SELECT 1 FROM role WHERE name = ?");
        sql_bind(q, "s", name);
        bool exists = sql_row(q);
        sql_end(q);
        if (!exists)
            return fail_input(why, name, "Role '%s' not found", name);
        if ((e = sql_do(t, "INSERT OR IGNORE INTO user_role (user, role) VALUES (?, ?)", "ss", user, name)))
            return e;
    }
    return OK;
}

static enum err user_insert(struct txn *t, const json_t *args, const char *name)
{
    const json_t *must = json_object_get(args, "must_change");
    const char *provider = arg_text(args, "provider");
    int64_t now = txn_now(t);
    return sql_do(t,
                  "INSERT INTO user (name, password, email, enabled, provider, must_change,"
                  " epoch_ms, version, created_ms, updated_ms)"
                  " VALUES (?, ?, ?, 1, ?, ?, ?, 1, ?, ?)",
                  "ssssiiii", name, arg_text(args, "password"), arg_text(args, "email"),
                  provider ? provider : "local", (int64_t)json_is_true(must), now, now, now);
}

static enum err user_update(struct txn *t, const json_t *args, const char *name)
{
    const json_t *email = json_object_get(args, "email"), *must = json_object_get(args, "must_change");
    const char *password = arg_text(args, "password"), *provider = arg_text(args, "provider");
    int64_t now = txn_now(t);
    enum err e = sql_do(t, "UPDATE user SET updated_ms = ? WHERE name = ?", "is", now, name);
    if (!e && password)
        e = sql_do(t, "UPDATE user SET password = ?, version = version + 1 WHERE name = ?", "ss", password,
                   name);
    if (!e && email)
        e = sql_do(t, "UPDATE user SET email = ? WHERE name = ?", "ss", json_string_value(email), name);
    if (!e && provider)
        e = sql_do(t, "UPDATE user SET provider = ? WHERE name = ?", "ss", provider, name);
    if (!e && json_is_boolean(must))
        e = sql_do(t, "UPDATE user SET must_change = ? WHERE name = ?", "is", (int64_t)json_is_true(must),
                   name);
    return e;
}

/* Only the passwords of local users are checked, so an unlinked user of a provider becomes local. That takes
 * an administrator: a change by the user, for example with a mail, has `old_hash`. */
static enum err password_prepare(struct txn *t, const char *old_hash, const char *name, struct why *why)
{
    if (is_service_account(t, name))
        return fail_input(
            why, name, "'%.100s' is a service account, which uses tokens and cannot have a password", name);
    if (sql_exists(t,
                   "SELECT 1 FROM user WHERE name = ?1 AND provider <> 'local' "
                   "AND (?2 IS NOT NULL OR name IN (SELECT user FROM user_link))",
                   name, old_hash))
        return fail_input(why, name,
                          "'%.100s' signs in through a provider and has no local password. To make the user "
                          "local, unlink the identity, then set a password",
                          name);
    return sql_do(t, "UPDATE user SET provider = 'local' WHERE name = ? AND provider <> 'local'", "s", name);
}

enum err op_user_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    struct current old;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    current_read(t, name, &old);
    /* The caller's node checked both permissions; only the leader knows whether the user exists. */
    if (!json_is_true(json_object_get(args, old.found ? "update" : "create")))
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: your roles don't grant '%s' in 'api_user_permissions'",
                    old.found ? "update" : "create");
    if (!old.found && (e = typed_name_check(name, why)))
        return e;
    if (arg_text(args, "password") && (e = password_prepare(t, NULL, name, why)))
        return e;
    if (json_is_true(json_object_get(args, "must_change")) &&
        sql_exists(t, "SELECT 1 FROM user WHERE name = ? AND provider <> ? AND NOT must_change", name,
                   "local"))
        return fail_input(why, "must_change_password",
                          "'must_change_password' would lock out '%.100s', who has no local password", name);
    bool had_admin = admin_remains(t);
    e = old.found ? user_update(t, args, name) : user_insert(t, args, name);
    if (!e && old.found && arg_text(args, "password"))
        e = sessions_end(t, name, why);
    const json_t *roles = json_object_get(args, "roles");
    if (!e && roles) {
        dormant_grants_replace(t, args, HOLDER_MEMBER, name);
        e = roles_replace(t, name, roles, why);
    }
    if (!e && json_object_get(args, "enabled"))
        e = op_user_enable(t, args, ret_result, why);
    if (!e && had_admin && !admin_remains(t))
        e = fail(why, ERR_CONFLICT, "'%s' is the last enabled administrator", name);
    if (!e)
        *ret_result = json_pack("{s:b}", "created", !old.found);
    return e;
}

enum err op_user_service(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    json_t *put = json_in(txn_arena(t), json_copy((json_t *)args));
    const char *name, *description = arg_text(args, "description");
    struct current old;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    current_read(t, name, &old);
    if (old.found && !is_service_account(t, name))
        return fail(why, ERR_CONFLICT, "'%.100s' is already the name of a user; choose a different name",
                    name);
    json_object_set_new(put, "provider", json_string(PROVIDER_SERVICE));
    e = op_user_put(t, put, ret_result, why);
    if (!e && description)
        e = sql_do(t, "UPDATE user SET full_name = ? WHERE name = ?", "ss", description, name);
    return e;
}

enum err op_user_register(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    enum err e;
    if ((e = name_arg(args, &name, why)))
        return e;
    if (sql_exists(t, "SELECT 1 FROM user WHERE name = ? OR email = ? COLLATE NOCASE", name,
                   arg_text(args, "email")))
        return fail(why, ERR_CONFLICT, "a user with this email address already exists");
    check(!user_insert(t, args, name));
    check(
        !sql_do(t, "UPDATE user SET full_name = ? WHERE name = ?", "ss", arg_text(args, "full_name"), name));
    return roles_replace(t, name, json_object_get(args, "roles"), why);
}

static enum err user_remove(struct txn *t, const char *name, struct why *why)
{
    enum err e = sql_do(t, "DELETE FROM user WHERE name = ?", "s", name);
    if (e)
        return e;
    if (sql_changes(t) == 0)
        return fail(why, ERR_NOT_FOUND, "User '%s' not found", name);
    e = sql_do(t, "DELETE FROM user_role WHERE user = ?", "s", name);
    /* The name may later belong to another person. */
    tokens_forget(t, name);
    sign_ins_forget(t, name);
    threat_reporter_forget(t, name);
    agents_forget_account(t, name);
    trust_rules_forget(t, name);
    dormant_grants_drop(t, HOLDER_MEMBER, name);
    downloads_erase_user(t, name);
    if (!e && !(e = sql_do(t, "DELETE FROM user_mfa WHERE user = ?", "s", name)) &&
        !(e = sql_do(t, "DELETE FROM user_mfa_code WHERE user = ?", "s", name)))
        e = sql_do(t, "DELETE FROM user_link WHERE user = ?", "s", name);
    return e;
}

enum err op_user_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    if (is_service_account(t, name) && (e = account_deletion_check(t, name, why)))
        return e;
    bool had_admin = admin_remains(t);
    e = user_remove(t, name, why);
    if (!e && had_admin && !admin_remains(t))
        e = fail(why, ERR_CONFLICT, "'%s' is the last enabled administrator", name);
    return e;
}

enum err op_user_enable(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    struct current old;
    bool enabled = json_is_true(json_object_get(args, "enabled"));
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    current_read(t, name, &old);
    if (!old.found)
        return fail(why, ERR_NOT_FOUND, "User '%s' not found", name);
    scim_deactivation_forget(t, name);
    if (old.enabled == enabled)
        return OK;
    bool had_admin = admin_remains(t);
    e = sql_do(t, "UPDATE user SET enabled = ?, updated_ms = ? WHERE name = ?", "iis", (int64_t)enabled,
               txn_now(t), name);
    /* The tokens stay revoked when the user is enabled again. */
    if (!e && !enabled)
        e = sessions_end(t, name, why);
    if (!e && enabled)
        e = sql_do(t, "UPDATE user SET erase_ms = NULL WHERE name = ?", "s", name);
    if (!e && had_admin && !admin_remains(t))
        e = fail(why, ERR_CONFLICT, "'%s' is the last enabled administrator", name);
    return e;
}

enum err op_user_erase(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t due = txn_date(t) + arg_int(args, "after_ms", 0);
    json_t *disable = json_pack("{s:O?, s:b}", "name", json_object_get(args, "name"), "enabled", 0);
    enum err e = op_user_enable(t, disable, ret_result, why);
    json_decref(disable);
    if (!e)
        e = sql_do(t, "UPDATE user SET erase_ms = ? WHERE name = ?", "is", due, arg_text(args, "name"));
    if (!e)
        *ret_result = json_pack("{s:I}", "due_ms", (json_int_t)due);
    return e;
}

enum err users_erase_due(struct txn *t, int64_t now, struct why *why)
{
    const char *name = NULL;
    struct sql *q = sql_txn(t, "SELECT name FROM user WHERE erase_ms < ? LIMIT 1");
    sql_bind(q, "i", now);
    if (sql_row(q))
        name = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    if (!name)
        return OK;
    deleted_review_owner(t, name);
    return user_remove(t, name, why);
}

enum err op_user_password(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name, *password = arg_text(args, "password"), *verified = arg_text(args, "old");
    struct current old;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    if (!password)
        return fail(why, ERR_BAD_REQUEST, "password is missing");
    current_read(t, name, &old);
    if (!old.found)
        return fail(why, ERR_NOT_FOUND, "User '%s' not found", name);
    if ((e = password_prepare(t, verified, name, why)))
        return e;
    if (old.password && strcmp(old.password, password) == 0) { /* a retry: each hash has its own salt */
        if (json_object_get(args, "session"))
            *ret_result = json_pack("{s:b}", "session", 1);
        return OK;
    }
    /* Another node verified the old password. Was it changed since? */
    if (verified && (!old.password || strcmp(old.password, verified) != 0))
        return fail(why, ERR_UNAUTHORIZED, "Invalid old password");
    e = sql_do(t,
               "UPDATE user SET password = ?, version = version + 1, must_change = 0,"
               " updated_ms = ? WHERE name = ?",
               "sis", password, txn_now(t), name);
    return e ? e : sessions_replace(t, name, args, ret_result, why);
}

enum err op_user_first_password(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name, *password = arg_text(args, "password");
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    if (!password)
        return fail(why, ERR_BAD_REQUEST, "password is missing");
    return sql_do(t,
                  "UPDATE user SET password = ?, version = version + 1, updated_ms = ?"
                  " WHERE name = ? AND password IS NULL AND provider = 'local'",
                  "sis", password, txn_now(t), name);
}

enum err op_user_revoke(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    int64_t ended = tokens_count_valid(t, name, "api") + tokens_count_valid(t, name, "refresh") +
                    job_tokens_count_valid(t, name);
    e = sessions_end(t, name, why);
    if (!e)
        *ret_result = json_pack("{s:I}", "tokens_revoked", (json_int_t)ended);
    return e;
}
