/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the SCIM records (pantera/meta/accounts/scim.h). */
#include "pantera/meta/accounts/scim.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

/* --- reads --- */

const char *scim_provider_of(struct meta_reader *r, struct arena *a, const char *account)
{
    return sql_text(r, a,
                    "SELECT type FROM auth_provider, user WHERE " SCIM_ACCOUNT " = name "
                    "AND name = ? AND provider = 'service'",
                    account);
}

/* `key` repeats one of the conditions in a form that can use an index. */
#define MATCHING(key)                                                                                        \
    "SELECT id FROM scim_user WHERE provider = ?1 AND " key " AND (?2 IS NULL OR id = ?2) "                  \
    "AND (?3 IS NULL OR name_key = ?3) AND (?4 IS NULL OR external_id = ?4)"

static struct sql *ids_query(struct meta_reader *r, struct arena *a, const struct scim_query *query)
{
    struct sql *q;

    if (query->id) {
        q = sql_read(r, MATCHING("id = ?2"));
    } else if (query->user_name) {
        q = sql_read(r, MATCHING("name_key = ?3"));
    } else if (query->external_id) {
        q = sql_read(r, MATCHING("external_id = ?4"));
    } else {
        return sql_query(r, "SELECT id FROM scim_user WHERE provider = ? ORDER BY created_ms, id",
                         query->provider);
    }
    return sql_with(q, query->provider, query->id, query->user_name ? text_lower(a, query->user_name) : NULL,
                    query->external_id);
}

static json_t *record_json(struct meta_reader *r, const char *id)
{
    struct sql *q = sql_query(r, "SELECT attributes, created_ms, updated_ms FROM scim_user WHERE id = ?", id);
    json_t *record = NULL;

    if (sql_row(q))
        record = json_pack("{s:s, s:o, s:I, s:I}", "id", id, "attributes",
                           json_loads(sql_str(q, 0, NULL), 0, NULL), "created_ms", (json_int_t)sql_int(q, 1),
                           "updated_ms", (json_int_t)sql_int(q, 2));
    sql_end(q);
    return record;
}

json_t *scim_users_find(struct meta_reader *r, struct arena *a, const struct scim_query *query,
                        int64_t *ret_total)
{
    json_t *records = json_in(a, json_array());
    int64_t position = 0;

    sql_snapshot_begin(r);
    struct sql *q = ids_query(r, a, query);
    for (; sql_row(q); position++)
        if (position >= query->offset && position - query->offset < query->limit)
            json_array_append_new(records, record_json(r, sql_str(q, 0, a)));
    sql_end(q);
    sql_snapshot_end(r);
    *ret_total = position;
    return records;
}

/* --- operations --- */

struct record {
    const char *provider, *id, *user;
    json_t *attributes;
    bool is_active; /* Removing the attribute "active" does not change this. */
};

static struct scim_person person_of(struct txn *t, const struct record *record)
{
    return (struct scim_person){
        .provider = record->provider,
        .name_key = text_lower(txn_arena(t), json_get_text(record->attributes, "userName")),
        .external_id = json_string_at(record->attributes, "externalId"),
    };
}

static enum err record_read(struct txn *t, const json_t *args, struct record *ret, struct why *why)
{
    struct arena *a = txn_arena(t);

    *ret = (struct record){ .provider = arg_text(args, "provider"), .id = arg_text(args, "id") };
    struct sql *q =
        sql_query(t, "SELECT user, attributes, active FROM scim_user WHERE id = ? AND provider = ?", ret->id,
                  ret->provider);
    if (sql_row(q)) {
        ret->user = sql_str(q, 0, a);
        ret->attributes = json_in(a, json_loads(sql_str(q, 1, NULL), 0, NULL));
        ret->is_active = sql_int(q, 2);
    } else if (ret->id && ret->provider && json_flag_at(args, "is_new")) {
        ret->attributes = json_in(a, json_pack("{s:b}", "active", true));
        ret->is_active = true;
    }
    sql_end(q);
    return ret->attributes ? OK : fail(why, ERR_NOT_FOUND, "user not found");
}

static struct record record_changed(struct txn *t, const struct record *old, json_t *changes)
{
    struct record record = *old;
    const char *name;
    json_t *value;

    record.attributes = json_in(txn_arena(t), json_copy(old->attributes));
    json_object_foreach (changes, name, value) {
        if (json_is_null(value))
            json_object_del(record.attributes, name);
        else
            json_object_set(record.attributes, name, value);
    }
    if (json_object_get(record.attributes, "active"))
        record.is_active = json_flag_at(record.attributes, "active");
    /* Providers look users up by name, so a newcomer can take over a leaver's record. */
    const char *old_id = json_string_at(old->attributes, "externalId");
    if (!old->is_active && old_id && strcmp(old_id, json_get_text(record.attributes, "externalId")) != 0)
        record.user = NULL;
    return record;
}

static struct record record_deactivated(struct txn *t, const struct record *old)
{
    return record_changed(t, old, json_in(txn_arena(t), json_pack("{s:b}", "active", false)));
}

static enum err name_check(struct txn *t, const struct record *record, struct why *why)
{
    const char *name = person_of(t, record).name_key;

    if (sql_exists(t, "SELECT 1 FROM scim_user WHERE provider = ? AND name_key = ? AND id <> ?",
                   record->provider, name, record->id))
        return fail(why, ERR_CONFLICT, "a user with the userName '%.100s' already exists", name);
    return OK;
}

/* A provider must learn that it will not be able to deactivate a new user's account. */
static enum err account_check(struct txn *t, const struct record *record, struct why *why)
{
    const struct scim_person person = person_of(t, record);
    const char *identified = json_string_value(json_array_get(scim_accounts_with_id(t, &person), 0));
    const char *account = identified ? identified : person.name_key;

    if (sql_exists(t, "SELECT 1 FROM user WHERE name = ?", account) &&
        !scim_manages(txn_reader(t), record->provider, account))
        return fail(
            why, ERR_CONFLICT,
            "the account '%.100s' is not linked to this provider; if it is this person's account, link "
            "it with `pantera provider link`",
            account);
    return OK;
}

/* Stores the record, and lets its accounts follow. Returns the last administrator if that user should have
 * been disabled, otherwise NULL. */
static const char *record_apply(struct txn *t, const struct record *record)
{
    const struct scim_person person = person_of(t, record);
    const char *user = scim_account_match(t, &person, record->user), *last_admin = NULL;
    json_t *accounts = scim_accounts_with_id(t, &person), *account;
    size_t i;

    check(sql_run(
              t,
              "INSERT INTO scim_user (id, provider, name_key, external_id, user, active, attributes, "
              "created_ms, updated_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?8) ON CONFLICT DO UPDATE "
              "SET name_key = ?3, external_id = ?4, user = ?5, active = ?6, attributes = ?7, updated_ms = ?8",
              record->id, record->provider, person.name_key, person.external_id, user, record->is_active,
              json_text(txn_arena(t), json_incref(record->attributes)), txn_now(t)) == OK);
    if (user && !json_has_text(accounts, user))
        json_array_append_new(accounts, json_string(user));
    json_array_foreach (accounts, i, account)
        if (!scim_account_settle(t, json_string_value(account)))
            last_admin = json_string_value(account);
    if (!last_admin || record->is_active)
        return NULL;
    check(sessions_end(t, last_admin, NULL) == OK);
    audit_append_own(t, "user.revoke", "user", last_admin, NULL);
    return last_admin;
}

/* An error would roll the operation back, so a request that was done only in part says so in its result. */
static void last_admin_report(json_t *result, const char *user)
{
    json_object_set_new(
        result, "forbidden",
        json_sprintf("'%s' is the last enabled administrator. Their tokens were revoked, and the "
                     "account will be disabled once there is another administrator",
                     user));
}

enum err op_scim_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool is_new = json_flag_at(args, "is_new");
    struct record old;
    struct why conflict;
    enum err e = record_read(t, args, &old, why);

    if (e != OK)
        return e;
    struct record record = record_changed(t, &old, json_object_get(args, "changes"));
    if (is_new && (e = account_check(t, &record, why)) != OK)
        return e;
    bool is_name_taken = name_check(t, &record, &conflict) != OK;
    if (is_name_taken && (is_new || record.is_active))
        return fail(why, ERR_CONFLICT, "%s", conflict.text);
    if (is_name_taken) /* A deactivation must not be lost with the rest of its request. */
        record = record_deactivated(t, &old);

    const char *last_admin = record_apply(t, &record);
    *ret_result = record_json(txn_reader(t), record.id);
    if (last_admin)
        last_admin_report(*ret_result, last_admin);
    if (is_name_taken)
        json_object_set_new(*ret_result, "conflict",
                            json_sprintf("%s. Only the deactivation was applied", conflict.text));
    return OK;
}

/* The last administrator's record stays, so that the account is disabled as soon as that is possible. */
enum err op_scim_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct record old;
    enum err e = record_read(t, args, &old, why);

    if (e != OK)
        return e;
    const struct record record = record_deactivated(t, &old);
    const char *last_admin = record_apply(t, &record);
    if (!last_admin) {
        scim_record_deleted(t, record.user, person_of(t, &record).external_id);
        return sql_run(t, "DELETE FROM scim_user WHERE id = ?", record.id);
    }
    *ret_result = json_object();
    last_admin_report(*ret_result, last_admin);
    return OK;
}

/* --- the audit log --- */

/* An entry is filed under the userName that the record had before the request. */
static const char *record_audit_name(struct txn *t, const json_t *args)
{
    struct arena *a = txn_arena(t);
    const char *name = sql_text(t, a, "SELECT name_key FROM scim_user WHERE id = ?", arg_text(args, "id"));

    return name ? name : text_lower(a, json_get_text(json_object_get(args, "changes"), "userName"));
}

static json_t *record_audit_read(struct txn *t, const json_t *args, bool after)
{
    enum { PROVIDER, NAME, EXTERNAL_ID, ACTIVE, USER };
    struct sql *q =
        sql_query(t, "SELECT provider, name_key, external_id, active, user FROM scim_user WHERE id = ?",
                  arg_text(args, "id"));
    json_t *state = NULL;

    if (sql_row(q))
        state = json_pack("{s:s, s:s, s:s?, s:b, s:s?}", "provider", sql_str(q, PROVIDER, NULL), "userName",
                          sql_str(q, NAME, NULL), "externalId", sql_str(q, EXTERNAL_ID, NULL), "active",
                          sql_int(q, ACTIVE) != 0, "account", sql_str(q, USER, NULL));
    sql_end(q);
    return state;
}
const struct audit_family audit_family_scim_user = { record_audit_name, record_audit_read };
