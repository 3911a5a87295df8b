/* SPDX-License-Identifier: Apache-2.0 */
/* Roles: rows as plain structs, and the operations that change them. The API validates permissions
 * before it proposes them; here they are text. */
#include "pantera/meta/accounts/role.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/meta/accounts/link_state.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/scim.h"
#include "pantera/meta/accounts/trust.h"
#include "storage/meta/accounts/admin.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

static void role_of_row(struct sql *q, struct arena *a, struct role *ret)
{
    *ret = (struct role){ sql_str(q, 0, a), sql_str(q, 1, a), sql_int(q, 2) != 0 };
}

enum err role_get(struct meta_reader *r, struct arena *a, const char *name, struct role *ret, struct why *why)
{
    struct sql *q = sql_read(r, "SELECT name, permissions, enabled FROM role WHERE name = ?");
    sql_bind(q, "s", name);
    bool found = sql_row(q);
    if (found)
        role_of_row(q, a, ret);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "Role '%s' not found", name);
}

bool role_get_anonymous(struct meta_reader *r, struct arena *a, struct role *ret)
{
    struct sql *q = sql_read(r, "SELECT name, permissions, enabled FROM role"
                                " WHERE enabled AND " ROLE_IS_EVERYBODYS("name"));
    bool found = sql_row(q);
    if (found)
        role_of_row(q, a, ret);
    sql_end(q);
    return found;
}

#define OF_USER                                                                                              \
    " FROM role WHERE enabled AND (name IN (SELECT role FROM user_role WHERE user = ?1)"                     \
    " OR name = ?2 OR " ROLE_IS_EVERYBODYS("name") ")"

void role_list_of_user(struct meta_reader *r, struct arena *a, const char *user, const char *provider,
                       struct role **ret, unsigned *ret_count)
{
    sql_snapshot_begin(r);
    const char *implied = link_refuses(r, user) ? NULL : arena_printf(a, "default/%s", provider);
    struct sql *q = sql_read(r, "SELECT count(*)" OF_USER);
    sql_bind(q, "ss", user, implied);
    unsigned room = sql_row(q) ? (unsigned)sql_int(q, 0) : 0, n = 0;
    sql_end(q);
    struct role *roles = arena_alloc(a, (room + 1) * sizeof *roles);
    q = sql_read(r, "SELECT name, permissions, enabled" OF_USER);
    sql_bind(q, "ss", user, implied);
    while (n < room && sql_row(q))
        role_of_row(q, a, &roles[n++]);
    sql_end(q);
    sql_snapshot_end(r);
    *ret = roles;
    *ret_count = n;
}

/* instr, not LIKE, because names may contain % and _. */
#define LISTED " FROM role WHERE instr(lower(name), lower(?1)) > 0"
#define PAGE(order) "SELECT name, permissions, enabled" LISTED " ORDER BY " order " LIMIT ?2 OFFSET ?3"

static struct sql *list_statement(struct meta_reader *r, const struct role_query *l)
{
    if (l->by_enabled)
        return l->descending ? sql_read(r, PAGE("enabled DESC, name DESC"))
                             : sql_read(r, PAGE("enabled, name"));
    return l->descending ? sql_read(r, PAGE("name DESC")) : sql_read(r, PAGE("name"));
}

void role_list(struct meta_reader *r, struct arena *a, const struct role_query *query, struct role **ret,
               unsigned *ret_count, int64_t *ret_total)
{
    const char *needle = query->q ? query->q : "";
    unsigned n = 0;
    struct role *roles = arena_alloc(a, (size_t)(query->limit + 1) * sizeof *roles);
    sql_snapshot_begin(r);
    struct sql *q = sql_read(r, "SELECT count(*)" LISTED);
    sql_bind(q, "s", needle);
    *ret_total = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    q = list_statement(r, query);
    sql_bind(q, "sii", needle, query->limit, query->offset);
    while (n < query->limit && sql_row(q))
        role_of_row(q, a, &roles[n++]);
    sql_end(q);
    sql_snapshot_end(r);
    *ret = roles;
    *ret_count = n;
}

/* --- operations --- */

/* Two forms of permissions grant everything: {"all_permission": …} and {"*": [… "*" …]}. A service account
 * does not count, because nobody can sign in as it. */
#define ADMIN_ROLES(and_user, and_admitted)                                                                  \
    "SELECT 1 FROM role r WHERE " GRANTS_EVERYTHING                                                          \
    " AND (EXISTS (SELECT 1 FROM user_role x CROSS JOIN user u WHERE x.role = r.name AND u.name = "          \
    "x.user" AND_IS_PERSON and_user ") OR (r.name GLOB 'default/*' AND EXISTS (SELECT 1 FROM user u"         \
    " WHERE r.name = 'default/' || u.provider" AND_IS_PERSON and_user and_admitted ")))"
#define GRANTS_EVERYTHING                                                                                    \
    "r.enabled AND (json_type(r.permissions, '$.all_permission') IS NOT NULL"                                \
    "  OR EXISTS (SELECT 1 FROM json_each(r.permissions, '$.\"*\"') j WHERE j.value = '*'))"
#define AND_IS_PERSON " AND u.enabled AND u.provider <> '" PROVIDER_SERVICE "'"
#define AND_NOT_REFUSED " AND NOT EXISTS (" LINK_REFUSING("u.name") ")"

bool admin_remains(struct txn *t)
{
    return sql_exists(t, ADMIN_ROLES("", AND_NOT_REFUSED));
}

json_t *local_admins(struct meta_reader *r)
{
    struct sql *q =
        sql_read(r, "SELECT name FROM user u WHERE provider = 'local' AND EXISTS (SELECT 1 FROM role r"
                    " WHERE " GRANTS_EVERYTHING " AND (r.name = 'default/local'"
                    " OR r.name IN (SELECT role FROM user_role WHERE user = u.name))) ORDER BY name");
    json_t *names = json_array();

    while (sql_row(q))
        if (scim_account_state(r, sql_str(q, 0, NULL)) != SCIM_DEACTIVATED) /* SCIM would undo a reset */
            json_array_append_new(names, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return names;
}

#define AND_CAN_SIGN_IN                                                                                      \
    " AND ((u.provider = 'local' AND u.password NOT NULL) OR EXISTS (SELECT 1 FROM user_link k"              \
    " JOIN auth_provider p ON p.type = k.provider WHERE k.user = u.name AND p.enabled))"

bool admin_can_sign_in(struct txn *t)
{
    return sql_exists(t, ADMIN_ROLES(AND_CAN_SIGN_IN, AND_NOT_REFUSED));
}

/* Only a change of such a role can remove the last administrator, so other changes need not read them all. */
static bool makes_an_admin(struct txn *t, const char *role)
{
    return sql_exists(t, ADMIN_ROLES("", "") " AND r.name = ?", role);
}

static enum err name_arg(const json_t *args, const char **ret, struct why *why)
{
    const char *name = *ret = arg_text(args, "name");
    if (!name)
        return fail(why, ERR_BAD_REQUEST, "name is missing");
    if (!name_valid(strncmp(name, "default/", 8) == 0 ? name + 8 : name))
        return fail(why, ERR_BAD_REQUEST, "invalid role name");
    return OK;
}

static enum err admin_kept(struct txn *t, bool had_admin, struct why *why)
{
    if (had_admin && !admin_remains(t))
        return fail(why, ERR_CONFLICT, "this change would leave no enabled administrator");
    return OK;
}

enum err op_role_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    const json_t *permissions = json_object_get(args, "permissions");
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    if (!json_is_object(permissions))
        return fail(why, ERR_BAD_REQUEST, "permissions must be an object");
    struct sql *q = sql_txn(t, "SELECT 1 FROM role WHERE name = ?");
    sql_bind(q, "s", name);
    bool found = sql_row(q);
    sql_end(q);
    if (!json_is_true(json_object_get(args, found ? "update" : "create")))
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: your roles don't grant '%s' in 'api_role_permissions'",
                    found ? "update" : "create");
    if (!found && (e = typed_name_check(name, why)))
        return e;
    bool had_admin = makes_an_admin(t, name);
    char *dumped = json_dumps(permissions, JSON_COMPACT);
    check(dumped != NULL);
    const char *text = arena_strdup(txn_arena(t), dumped);
    free(dumped);
    int64_t now = txn_now(t);
    dormant_grants_replace(t, args, HOLDER_ROLE, name);
    e = sql_do(t,
               "INSERT INTO role (name, permissions, enabled, created_ms, updated_ms)"
               " VALUES (?1, ?2, ?1 <> '" ROLE_ANONYMOUS "', ?3, ?3) ON CONFLICT (name)"
               " DO UPDATE SET permissions = excluded.permissions, updated_ms = excluded.updated_ms",
               "ssi", name, text, now);
    if (!e && json_object_get(args, "enabled"))
        e = op_role_enable(t, args, ret_result, why);
    if (!e && !(e = admin_kept(t, had_admin, why)))
        *ret_result = json_pack("{s:b}", "created", !found);
    return e;
}

enum err op_role_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    bool had_admin = makes_an_admin(t, name);
    if ((e = sql_do(t, "DELETE FROM role WHERE name = ?", "s", name)))
        return e;
    if (sql_changes(t) == 0)
        return fail(why, ERR_NOT_FOUND, "Role '%s' not found", name);
    if ((e = role_deletion_check(t, name, why)))
        return e;
    dormant_grants_drop(t, HOLDER_ROLE, name);
    if ((e = sql_do(t, "DELETE FROM user_role WHERE role = ?", "s", name)))
        return e;
    return admin_kept(t, had_admin, why);
}

enum err op_role_enable(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name;
    enum err e = name_arg(args, &name, why);
    if (e)
        return e;
    bool had_admin = makes_an_admin(t, name);
    if ((e = sql_do(t, "UPDATE role SET enabled = ?, updated_ms = ? WHERE name = ?", "iis",
                    (int64_t)json_is_true(json_object_get(args, "enabled")), txn_now(t), name)))
        return e;
    if (sql_changes(t) == 0)
        return fail(why, ERR_NOT_FOUND, "Role '%s' not found", name);
    return admin_kept(t, had_admin, why);
}
