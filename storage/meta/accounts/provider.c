/* SPDX-License-Identifier: Apache-2.0 */
/* Authentication providers, unfinished sign-ins, and the identities that are linked to users. A
 * user is found by issuer and subject, never by a name from the provider, because a name can pass
 * to another person. */
#include "pantera/meta/accounts/provider.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/meta/accounts/link_state.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/secret.h"
#include "storage/meta/accounts/admin.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define COLUMNS "id, type, priority, config, enabled"

const char *provider_aad(struct arena *a, int64_t id)
{
    return arena_printf(a, "auth_provider:%lld", (long long)id);
}

/* A directory's servers may change, but its ids stay. Ids from another attribute are other identities. */
static const char *directory_issuer(struct arena *a, const json_t *config)
{
    const char *attribute = json_string_value(json_object_get(config, "id-attribute"));
    if (!attribute)
        attribute =
            strcmp(json_get_text(config, "schema"), "active-directory") == 0 ? "objectGUID" : "entryUUID";
    return text_lower(a, arena_printf(a, "ldap:%s", attribute));
}

const char *provider_issuer(struct arena *a, const char *type, const json_t *config)
{
    if (strcmp(type, PROVIDER_LDAP) == 0)
        return directory_issuer(a, config);
    bool keycloak = strcmp(type, "keycloak") == 0;
    const char *base = json_string_value(json_object_get(config, keycloak ? "url" : "issuer"));
    const char *realm = json_string_value(json_object_get(config, "realm"));
    if (!base || (keycloak && !realm))
        return NULL;
    size_t n = strlen(base);
    while (n && base[n - 1] == '/')
        n--;
    return keycloak ? arena_printf(a, "%.*s/realms/%s", (int)n, base, percent_encode(a, realm, false))
                    : arena_strndup(a, base, n);
}

static void provider_of_row(struct sql *q, struct arena *a, struct provider_row *ret)
{
    *ret = (struct provider_row){
        .id = sql_int(q, 0),
        .type = sql_str(q, 1, a),
        .priority = sql_int(q, 2),
        .config = sql_str(q, 3, a),
        .enabled = sql_int(q, 4) != 0,
    };
}

void provider_list(struct meta_reader *r, struct arena *a, struct provider_row **ret, unsigned *ret_count)
{
    unsigned n = 0;
    struct provider_row *rows = arena_alloc(a, PROVIDERS * sizeof *rows);
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM auth_provider"
                                " ORDER BY id <> 1, priority, id LIMIT 16");
    while (n < PROVIDERS && sql_row(q))
        provider_of_row(q, a, &rows[n++]);
    sql_end(q);
    *ret = rows;
    *ret_count = n;
}

static enum err found_one(struct sql *q, struct arena *a, struct provider_row *ret, struct why *why)
{
    bool found = sql_row(q);
    if (found)
        provider_of_row(q, a, ret);
    sql_end(q);
    return found ? OK : fail(why, ERR_NOT_FOUND, "Auth provider not found");
}

enum err provider_get(struct meta_reader *r, struct arena *a, const char *type, struct provider_row *ret,
                      struct why *why)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM auth_provider WHERE type = ?");
    sql_bind(q, "s", type);
    return found_one(q, a, ret, why);
}

enum err provider_get_id(struct meta_reader *r, struct arena *a, int64_t id, struct provider_row *ret,
                         struct why *why)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM auth_provider WHERE id = ?");
    sql_bind(q, "i", id);
    return found_one(q, a, ret, why);
}

json_t *provider_groups_of_user(struct meta_reader *r, const char *user)
{
    json_t *groups = json_array();
    struct sql *q = sql_read(r, "SELECT DISTINCT g.value FROM user_link l, json_each(l.group_names) g"
                                " WHERE l.user = ? ORDER BY g.value");
    sql_bind(q, "s", user);
    while (sql_row(q))
        json_array_append_new(groups, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return groups;
}

bool provider_link_get(struct meta_reader *r, struct arena *a, const char *issuer, const char *subject,
                       struct provider_link *ret)
{
    struct sql *q = sql_read(r, "SELECT user, group_names FROM user_link WHERE issuer = ? AND subject = ?");
    sql_bind(q, "ss", issuer, subject);
    bool found = sql_row(q);
    if (found)
        *ret = (struct provider_link){ subject, sql_str(q, 0, a), sql_str(q, 1, a) };
    sql_end(q);
    return found;
}

unsigned provider_links(struct meta_reader *r, struct arena *a, const char *issuer,
                        struct provider_link **ret)
{
    unsigned count = 0;
    struct sql *q = sql_read(r, "SELECT l.subject, l.user FROM user_link l JOIN user u ON u.name = l.user"
                                " WHERE l.issuer = ? AND u.enabled");
    sql_bind(q, "s", issuer);
    for (*ret = NULL; sql_row(q); count++) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count] = (struct provider_link){ .subject = sql_str(q, 0, a), .user = sql_str(q, 1, a) };
    }
    sql_end(q);
    return count;
}

const char *provider_subject_of(struct meta_reader *r, struct arena *a, const char *issuer, const char *user)
{
    struct sql *q = sql_read(r, "SELECT subject FROM user_link INDEXED BY user_link_by_user"
                                " WHERE user = ? AND issuer = ?");
    sql_bind(q, "ss", user, issuer);
    const char *subject = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return subject;
}

/* A sign-in finds a link by its issuer, so the link also serves another provider with that issuer. */
static bool provider_linked(struct meta_reader *r, struct arena *a, const struct provider_row *row,
                            const char *user)
{
    json_t *config = json_loads(row->config, 0, NULL);
    const char *issuer = provider_issuer(a, row->type, config);
    json_decref(config);
    struct sql *q = sql_read(r, "SELECT 1 FROM user_link WHERE user = ? AND (provider = ? OR issuer = ?)");
    sql_bind(q, "sss", user, row->type, issuer);
    bool linked = sql_row(q);
    sql_end(q);
    return linked;
}

const char *provider_admitting(struct meta_reader *r, struct arena *a, const char *user,
                               const char *preferred)
{
    struct provider_row *rows;
    unsigned count;
    const char *type = NULL;
    provider_list(r, a, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        if (rows[i].enabled && (!type || strcmp(rows[i].type, preferred) == 0) &&
            provider_linked(r, a, &rows[i], user))
            type = rows[i].type;
    return type;
}

/* --- operations on providers --- */

static enum err row_read(struct txn *t, const json_t *args, struct provider_row *ret, struct why *why)
{
    struct sql *q = sql_txn(t, "SELECT " COLUMNS " FROM auth_provider WHERE id = ?");
    sql_bind(q, "i", arg_int(args, "id", 0));
    enum err e = found_one(q, txn_arena(t), ret, why);
    if (!e && strcmp(ret->type, PROVIDER_LOCAL) == 0)
        e = fail_input(why, "local", "the provider 'local' is built in and has no configuration");
    return e;
}

/* Stores a copy of `given` with sealed secrets. `old`: the previous configuration, or NULL. */
static enum err config_write(struct txn *t, int64_t id, const json_t *given, const json_t *old,
                             struct why *why)
{
    struct arena *a = txn_arena(t);
    json_t *config = json_deep_copy(given);
    enum err e = json_is_object(config) ? OK : fail(why, ERR_BAD_REQUEST, "config must be an object");
    if (!e)
        e = secrets_seal(a, txn_seal_key(t), provider_aad(a, id), config, old, why);
    if (!e) {
        char *text = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);
        check(text != NULL);
        e = sql_do(t, "UPDATE auth_provider SET config = ?, updated_ms = ? WHERE id = ?", "sii", text,
                   txn_now(t), id);
        free(text);
    }
    json_decref(config);
    return e;
}

enum err op_provider_create(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *type = arg_text(args, "type");
    const json_t *enabled = json_object_get(args, "enabled");
    int64_t now = txn_now(t);
    if (!type)
        return fail(why, ERR_BAD_REQUEST, "type is missing");
    struct sql *q = sql_txn(t, "SELECT count(*) FROM auth_provider");
    bool full = sql_row(q) && sql_int(q, 0) >= PROVIDERS;
    sql_end(q);
    if (full)
        return fail(why, ERR_CONFLICT, "the limit of %d providers has been reached", PROVIDERS);
    if (sql_do(t,
               "INSERT INTO auth_provider (type, priority, config, enabled, created_ms, updated_ms)"
               " VALUES (?, ?, '{}', ?, ?, ?)",
               "siiii", type, arg_int(args, "priority", 100), (int64_t)!json_is_false(enabled), now, now))
        return fail(why, ERR_CONFLICT, "Auth provider '%s' already exists", type);
    int64_t id = sql_last_id(t);
    enum err e = config_write(t, id, json_object_get(args, "config"), NULL, why);
    if (!e)
        *ret_result = json_pack("{s:I}", "id", (json_int_t)id);
    return e;
}

enum err op_provider_config(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct provider_row row;
    const json_t *config = json_object_get(args, "config");
    enum err e = row_read(t, args, &row, why);
    if (e)
        return e;
    dormant_grants_replace(t, args, HOLDER_PROVIDER, row.type);
    json_t *old = json_loads(row.config, 0, NULL);
    e = config_write(t, row.id, config, old, why);
    json_decref(old);
    if (!e && json_object_get(args, "enabled"))
        e = op_provider_enable(t, args, ret_result, why);
    if (!e)
        e = sql_do(t, "UPDATE auth_provider SET priority = ? WHERE id = ?", "ii",
                   arg_int(args, "priority", row.priority), row.id);
    return e;
}

enum err op_provider_enable(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct provider_row row;
    enum err e = row_read(t, args, &row, why);
    return e ? e
             : sql_do(t, "UPDATE auth_provider SET enabled = ?, updated_ms = ? WHERE id = ?", "iii",
                      (int64_t)json_is_true(json_object_get(args, "enabled")), txn_now(t), row.id);
}

enum err op_provider_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct provider_row row;
    enum err e = row_read(t, args, &row, why);
    if (e)
        return e;
    sign_in_deadlines_keep(t, row.type);
    dormant_grants_drop(t, HOLDER_PROVIDER, row.type);
    e = sql_do(t, "DELETE FROM auth_provider WHERE id = ?", "i", row.id);
    if (!e)
        e = sql_do(t, "DELETE FROM comparison_failure WHERE provider = ?", "i", row.id);
    /* Identities stay linked: a new provider with the same issuer finds its users again. */
    return e;
}

/* --- unfinished sign-ins --- */

static enum err sso_expire(struct txn *t, int64_t before_ms)
{
    return sql_do(t,
                  "DELETE FROM sso_state WHERE state IN (SELECT state FROM sso_state"
                  " WHERE expires_ms <= ? ORDER BY expires_ms LIMIT 100)",
                  "i", before_ms);
}

static bool sso_full(struct txn *t)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM sso_state ORDER BY expires_ms LIMIT 1 OFFSET ?");
    sql_bind(q, "i", (int64_t)SSO_STATES - 1);
    bool full = sql_row(q);
    sql_end(q);
    return full;
}

enum err op_sso_begin(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *state = arg_text(args, "state"), *callback = arg_text(args, "callback");
    const char *nonce = arg_text(args, "nonce"), *verifier = arg_text(args, "verifier");
    int64_t now = txn_now(t);
    if (!state || !callback || !nonce || !verifier)
        return fail(why, ERR_BAD_REQUEST, "sso.begin: bad arguments");
    /* Uses the settled time, so that a jump of the clock does not end unfinished sign-ins. */
    enum err e = sso_expire(t, txn_settled(t));
    if (sso_full(t))
        e = sso_expire(t, now);
    bool full = sso_full(t);
    if (full)
        return fail(why, ERR_UNAVAILABLE, "too many sign-ins are in progress");
    return e ? e
             : sql_do(t,
                      "INSERT INTO sso_state (state, provider, callback, nonce, verifier, expires_ms)"
                      " VALUES (?, ?, ?, ?, ?, ?)",
                      "sisssi", state, arg_int(args, "provider", 0), callback, nonce, verifier,
                      now + SSO_STATE_MS);
}

enum err op_sso_take(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *state = arg_text(args, "state");
    struct arena *a = txn_arena(t);
    json_t *result = NULL;
    if (!state)
        return fail(why, ERR_BAD_REQUEST, "state is missing");
    struct sql *q = sql_txn(t, "SELECT p.type, p.id, s.callback, s.nonce, s.verifier FROM sso_state s"
                               " JOIN auth_provider p ON p.id = s.provider"
                               " WHERE s.state = ? AND s.expires_ms > ?");
    sql_bind(q, "si", state, txn_now(t));
    if (sql_row(q))
        result = json_pack("{s:s, s:I, s:s, s:s, s:s}", "provider", sql_str(q, 0, a), "id",
                           (json_int_t)sql_int(q, 1), "callback", sql_str(q, 2, a), "nonce", sql_str(q, 3, a),
                           "verifier", sql_str(q, 4, a));
    sql_end(q);
    if (!result)
        return fail(why, ERR_NOT_FOUND, "no pending sign-in matches the 'state' parameter");
    *ret_result = result;
    return sql_do(t, "DELETE FROM sso_state WHERE state = ?", "s", state);
}

/* --- the user behind an identity --- */

static const char *linked_user(struct txn *t, const char *issuer, const char *subject)
{
    struct sql *q = sql_txn(t, "SELECT user FROM user_link WHERE issuer = ? AND subject = ?");
    sql_bind(q, "ss", issuer, subject);
    const char *name = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;
    sql_end(q);
    return name;
}

static bool user_exists(struct txn *t, const char *name, bool *ret_enabled)
{
    struct sql *q = sql_txn(t, "SELECT enabled FROM user WHERE name = ?");
    sql_bind(q, "s", name);
    bool found = sql_row(q);
    *ret_enabled = found && sql_int(q, 0) != 0;
    sql_end(q);
    return found;
}

static enum err link_add(struct txn *t, const char *issuer, const char *subject, const char *name,
                         const char *provider)
{
    return sql_do(t,
                  "INSERT INTO user_link (issuer, subject, user, provider, created_ms)"
                  " VALUES (?, ?, ?, ?, ?)",
                  "ssssi", issuer, subject, name, provider, txn_now(t));
}

/* Creates the user. Never takes over an existing user of that name, who may be another person. */
static enum err provision(struct txn *t, const json_t *args, const char *issuer, const char *subject,
                          const char *name, struct why *why)
{
    bool enabled;
    int64_t now = txn_now(t);
    const char *provider = arg_text(args, "provider");
    if (user_exists(t, name, &enabled))
        return fail(why, ERR_CONFLICT,
                    "the user '%.100s' already exists and is not linked to this identity; ask an "
                    "administrator to link the identity to that user, but only if it is your own account",
                    name);
    enum err e = sql_do(t,
                        "INSERT INTO user (name, password, email, enabled, provider, must_change,"
                        " epoch_ms, version, created_ms, updated_ms)"
                        " VALUES (?, NULL, ?, 1, ?, 0, ?, 1, ?, ?)",
                        "sssiii", name, arg_text(args, "email"), provider, now, now, now);
    return e ? e : link_add(t, issuer, subject, name, provider);
}

static void roles_set(struct txn *t, const char *name, const json_t *roles, json_t *skipped)
{
    size_t i;
    const json_t *role;
    check(!sql_do(t, "DELETE FROM user_role WHERE user = ?", "s", name));
    json_array_foreach (roles, i, role) {
        const char *text = json_string_value(role);
        struct sql *q = sql_txn(t, "SELECT 1 FROM role WHERE name = ?");
        sql_bind(q, "s", text ? text : "");
        bool exists = sql_row(q);
        sql_end(q);
        if (exists)
            check(!sql_do(t, "INSERT OR IGNORE INTO user_role (user, role) VALUES (?, ?)", "ss", name, text));
        else if (skipped && text)
            json_array_append_new(skipped, json_string(text));
    }
}

/* Replaces the user's roles with those that the provider's groups mean. If no administrator would
 * remain, the user keeps the old roles. */
static void roles_follow(struct txn *t, const char *name, const json_t *roles, json_t *skipped)
{
    bool had_admin = admin_remains(t);
    json_t *old = json_array();
    struct sql *q = sql_txn(t, "SELECT role FROM user_role WHERE user = ?");
    sql_bind(q, "s", name);
    while (sql_row(q))
        json_array_append_new(old, json_string(sql_str(q, 0, txn_arena(t))));
    sql_end(q);
    roles_set(t, name, roles, skipped);
    dormant_grants_drop(t, HOLDER_MEMBER, name); /* The user may have left the group since. */
    if (had_admin && !admin_remains(t)) {
        log_warn("storage",
                 "not updating the roles of '%s' from the provider's groups, because that would leave no "
                 "enabled administrator",
                 name);
        roles_set(t, name, old, NULL);
    }
    json_decref(old);
}

/* Keeps the groups for display only; roles never come from these rows. The limit of a provider's
 * answer bounds their size. */
static enum err groups_keep(struct txn *t, const char *issuer, const char *subject, const json_t *groups)
{
    if (!json_is_array(groups))
        return OK;
    char *text = json_dumps(groups, JSON_COMPACT);
    check(text != NULL);
    enum err e = sql_do(t,
                        "UPDATE user_link SET group_names = ?1"
                        " WHERE issuer = ?2 AND subject = ?3 AND group_names IS NOT ?1",
                        "sss", text, issuer, subject);
    free(text);
    return e;
}

/* A change of the user's row makes every node check the cached sessions of that user again. */
static enum err user_touch(struct txn *t, const char *name)
{
    return sql_do(t, "UPDATE user SET updated_ms = max(updated_ms + 1, ?) WHERE name = ?", "is", txn_now(t),
                  name);
}

/* As in roles_follow, the last administrator loses no role. */
static enum err state_keep(struct txn *t, const char *name, const json_t *args)
{
    const char *issuer = arg_text(args, "issuer"), *subject = arg_text(args, "subject");
    json_t *state = json_object_get(args, "state");
    if (!json_is_object(state))
        return OK;
    bool needs_admin = json_object_get(state, "refused") && admin_remains(t);
    enum err e = sql_do(t,
                        "UPDATE user_link SET state = ?1"
                        " WHERE issuer = ?2 AND subject = ?3 AND ifnull(state, '{}') <> ?1",
                        "sss", json_text(txn_arena(t), json_incref(state)), issuer, subject);
    if (e || !sql_changes(t))
        return e;
    if (needs_admin && !admin_remains(t))
        e = sql_do(t, "UPDATE user_link SET state = json_remove(state, '$.refused') WHERE user = ?", "s",
                   name);
    return e ? e : user_touch(t, name);
}

/* An administrator may have disabled the provider during the sign-in. */
static bool provider_enabled(struct txn *t, const char *type)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM auth_provider WHERE type = ? AND enabled = 1");
    sql_bind(q, "s", type);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

enum err op_sso_sign_in(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *issuer = arg_text(args, "issuer"), *subject = arg_text(args, "subject");
    const char *email = arg_text(args, "email");
    const json_t *roles = json_object_get(args, "roles");
    int64_t changes_before = txn_change_count(t);
    bool enabled = true;
    if (!issuer || !subject || !arg_text(args, "provider"))
        return fail(why, ERR_BAD_REQUEST, "sso.sign_in: bad arguments");
    if (!provider_enabled(t, arg_text(args, "provider")))
        return fail(why, ERR_FORBIDDEN, "the provider is no longer enabled");
    const char *name = linked_user(t, issuer, subject);
    bool known = name != NULL;
    enum err e = OK;
    const char *external_id = arg_text(args, "external_id");
    /* The ID in this sign-in may show that the person has returned. */
    if (known && external_id && user_exists(t, name, &enabled) && !enabled)
        sign_in_record(t, name, arg_text(args, "provider"), external_id);
    if (known && (!user_exists(t, name, &enabled) || !enabled))
        return fail(why, ERR_FORBIDDEN, "the user '%.100s' is disabled", name);
    if (!known) {
        name = scim_new_account_name(t, args);
        if (!name || !name_valid(name))
            return fail(why, ERR_BAD_REQUEST, "the provider did not return a valid user name");
        e = provision(t, args, issuer, subject, name, why);
    } else if (email) {
        e = sql_do(t, "UPDATE user SET email = ?1, updated_ms = ?2 WHERE name = ?3 AND email IS NOT ?1",
                   "sis", email, txn_now(t), name);
    }
    if (!e)
        e = groups_keep(t, issuer, subject, json_object_get(args, "groups"));
    if (!e)
        e = state_keep(t, name, args);
    if (e)
        return e;
    json_t *skipped = json_array();
    if (json_is_array(roles) && (!known || !json_is_true(json_object_get(args, "roles_if_new"))))
        roles_follow(t, name, roles, skipped);
    /* The time of the sign-in alone needs no audit entry, because the new session gets one. */
    *ret_result = json_pack("{s:s, s:b, s:o, s:b}", "name", name, "created", !known, "skipped", skipped,
                            "already", txn_change_count(t) == changes_before);
    if (external_id)
        sign_in_record(t, name, arg_text(args, "provider"), external_id);
    return OK;
}

enum err op_sso_link(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *provider = arg_text(args, "provider");
    const char *issuer = arg_text(args, "issuer"), *subject = arg_text(args, "subject");
    bool enabled;
    if (!name || !provider || !issuer || !subject)
        return fail(why, ERR_BAD_REQUEST, "sso.link: bad arguments");
    if (!user_exists(t, name, &enabled))
        return fail(why, ERR_NOT_FOUND, "User '%s' not found", name);
    const char *other = linked_user(t, issuer, subject);
    if (other)
        return strcmp(other, name) == 0
                   ? OK
                   : fail(why, ERR_CONFLICT, "that identity is already linked to the user '%.100s'", other);
    scim_relinked(t, name, provider, subject);
    enum err e = sql_do(t, "DELETE FROM user_link WHERE user = ? AND provider = ?", "ss", name, provider);
    return e ? e : link_add(t, issuer, subject, name, provider);
}

enum err op_sso_unlink(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *provider = arg_text(args, "provider");
    if (!name || !provider)
        return fail(why, ERR_BAD_REQUEST, "sso.unlink: bad arguments");
    enum err e = sql_do(t, "DELETE FROM user_link WHERE user = ? AND provider = ?", "ss", name, provider);
    if (!e && sql_changes(t) == 0)
        e = fail(why, ERR_NOT_FOUND, "no identity from '%.100s' is linked to '%.100s'", provider, name);
    return e ? e : user_touch(t, name);
}
