/* SPDX-License-Identifier: Apache-2.0 */
/* Derives an account's state from the present SCIM records, and applies that state. A *record* is what a
 * provider has announced about a person (pantera/meta/accounts/scim.h).
 *
 *   1. standing_at counts one provider's records of the account: those with its ID, or else those that were
 *      matched by name. One active record is enough, unless the active ones are stale.
 *   2. scim_account_state combines the providers. One that has deactivated the account is enough.
 *   3. An account is *unsettled* if it must be disabled, or enabled again, to agree with that state.
 *      scim_account_settle does so. scim_disabled lists the accounts that SCIM itself has disabled. */
#include "pantera/base/json.h"
#include "pantera/meta/accounts/scim.h"
#include "storage/meta/accounts/admin.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

/* In these, ?1 is the provider and ?2 the account. */
#define SUBJECTS                                                                                             \
    "SELECT subject FROM user_link INDEXED BY user_link_by_user WHERE user = ?2 AND provider = ?1"
#define CLAIMED_ID "SELECT external_id FROM last_sign_in WHERE user = ?2 AND provider = ?1"

bool scim_manages(struct meta_reader *r, const char *provider, const char *user)
{
    return sql_exists(r, "SELECT 1 FROM user u WHERE " IS_LINKED_TO("?1") " AND name = ?2", provider, user);
}

/* A sign-in from before the setting has recorded the subject instead of the claim. */
bool scim_knows_id(struct meta_reader *r, const char *provider, const char *user)
{
    return sql_exists(r,
                      "SELECT 1 FROM (SELECT config ->> '$.\"scim-id-claim\"' AS claim FROM auth_provider "
                      "WHERE type = ?1) WHERE claim NOT NULL AND iif(claim = 'sub', EXISTS (" SUBJECTS "), "
                      "EXISTS (" CLAIMED_ID " AND external_id NOT IN (" SUBJECTS ")))",
                      provider, user);
}

static bool scim_has_disabled(struct meta_reader *r, const char *user)
{
    return sql_exists(r,
                      "SELECT 1 FROM user u JOIN scim_disabled d ON d.user = u.name "
                      "WHERE u.name = ? AND NOT u.enabled AND d.epoch_ms = u.epoch_ms",
                      user);
}

/* --- deriving the state --- */

struct tally {
    int64_t records, active, with_id;
    bool is_stale; /* No active record has changed since an inactive one was added. */
};
#define TALLY(index, condition)                                                                              \
    "SELECT count(*), total(active), count(external_id), "                                                   \
    "max(created_ms) FILTER (WHERE NOT active) > max(updated_ms) FILTER (WHERE active) "                     \
    "FROM scim_user INDEXED BY " index " WHERE provider = ?1 AND " condition

static struct tally tally_read(struct meta_reader *r, const char *text, const char *provider,
                               const char *user)
{
    struct sql *q = sql_query(r, text, provider, user);

    check(sql_row(q));
    struct tally tally = { sql_int(q, 0), sql_int(q, 1), sql_int(q, 2), sql_int(q, 3) != 0 };
    sql_end(q);
    return tally;
}

struct standing {
    enum scim_state state;
    bool has_other_id; /* The records were matched by name, and are a namesake's or have a wrong mapping. */
};

static struct standing standing_at(struct meta_reader *r, const char *provider, const char *user)
{
    struct standing standing = { .state = SCIM_UNKNOWN };
    struct tally tally = tally_read(
        r, TALLY("scim_user_by_external_id", "external_id IN (" CLAIMED_ID " UNION ALL " SUBJECTS ")"),
        provider, user);

    if (tally.records == 0) {
        tally = tally_read(r, TALLY("scim_user_by_user", "user = ?2"), provider, user);
        standing.has_other_id = tally.with_id > 0 && scim_knows_id(r, provider, user);
    }
    if (tally.records > 0 && !tally.is_stale)
        standing.state = tally.active > 0 ? SCIM_ACTIVE : SCIM_DEACTIVATED;
    return standing;
}

/* A disabled provider has no say once the account has moved to another one. */
#define HAS_ENABLED_PROVIDER                                                                                 \
    "EXISTS (SELECT 1 FROM auth_provider o WHERE o.enabled AND o.type <> 'local' AND " IS_LINKED_TO(         \
        "o.type") ")"

enum scim_state scim_account_state(struct meta_reader *r, const char *user)
{
    unsigned providers = 0, active = 0, deactivated = 0;

    struct sql *q = sql_query(r,
                              "SELECT p.type FROM user u, auth_provider p WHERE u.name = ? "
                              "AND (p.enabled OR NOT " HAS_ENABLED_PROVIDER ") "
                              "AND " SCIM_ACCOUNT " NOT NULL AND " IS_LINKED_TO("p.type"),
                              user);
    for (; sql_row(q); providers++) {
        enum scim_state state = standing_at(r, sql_str(q, 0, NULL), user).state;
        active += state == SCIM_ACTIVE;
        deactivated += state == SCIM_DEACTIVATED;
    }
    sql_end(q);
    if (deactivated > 0)
        return SCIM_DEACTIVATED;
    return providers > 0 && active == providers ? SCIM_ACTIVE : SCIM_UNKNOWN;
}

static bool account_is_enabled(struct meta_reader *r, const char *user)
{
    return sql_exists(r, "SELECT 1 FROM user WHERE name = ? AND enabled", user);
}

/* SCIM undoes only what SCIM has done. */
static bool account_is_unsettled(struct meta_reader *r, const char *user)
{
    switch (scim_account_state(r, user)) {
    case SCIM_DEACTIVATED: return account_is_enabled(r, user);
    case SCIM_ACTIVE: return scim_has_disabled(r, user);
    case SCIM_UNKNOWN: break;
    }
    return false;
}

const char *scim_unsettled_find(struct meta_reader *r, struct arena *a, const char **after)
{
    enum { STEP_ACCOUNTS = 100 };
    const char *found = NULL, *start = *after;

    *after = NULL;
    if (!sql_has_row(sql_read(r, "SELECT 1 FROM auth_provider WHERE " SCIM_ACCOUNT " NOT NULL")))
        return NULL;
    struct sql *q =
        sql_query(r, "SELECT name FROM user WHERE name > ? ORDER BY name LIMIT ?", start, STEP_ACCOUNTS);
    while (!found && sql_row(q)) {
        *after = sql_str(q, 0, a);
        if (account_is_unsettled(r, *after))
            found = *after;
    }
    sql_end(q);
    return found;
}

/* Adds the enabled accounts whose email address or name is that of an inactive record without an account. */
static void lookalikes_find(struct meta_reader *r, const char *provider, json_t *names)
{
    struct sql *q = sql_query(r,
                              "SELECT u.name FROM user u CROSS JOIN scim_user s WHERE u.enabled "
                              "AND s.provider = ?1 AND s.name_key IN (u.name, lower(u.email)) "
                              "AND NOT s.active AND +s.user IS NULL "
                              "AND NOT " IS_LINKED_TO("?1") " ORDER BY u.name",
                              provider);

    while (sql_row(q))
        json_object_set_new(names, sql_str(q, 0, NULL), json_null());
    sql_end(q);
}

struct scim_gaps scim_gaps_find(struct meta_reader *r, struct arena *a, const char *provider)
{
    struct scim_gaps gaps = { .unmatched = json_in(a, json_object()),
                              .still_enabled = json_in(a, json_object()),
                              .with_other_id = json_in(a, json_object()),
                              .unlinked = json_in(a, json_object()) };
    struct sql *q =
        sql_query(r,
                  "SELECT DISTINCT u.name FROM user_link l JOIN user u ON u.name = l.user "
                  "WHERE l.provider = ?1 AND u.enabled AND " IS_LINKED_TO("?1") " ORDER BY u.name",
                  provider);

    while (sql_row(q)) {
        const char *user = sql_str(q, 0, NULL);
        struct standing standing = standing_at(r, provider, user);
        if (standing.state == SCIM_DEACTIVATED)
            json_object_set_new(gaps.still_enabled, user, json_null());
        else if (standing.state == SCIM_UNKNOWN)
            json_object_set_new(gaps.unmatched, user, json_null());
        else if (standing.has_other_id)
            json_object_set_new(gaps.with_other_id, user, json_null());
    }
    sql_end(q);
    lookalikes_find(r, provider, gaps.unlinked);
    return gaps;
}

/* --- applying the state --- */

/* Tries it out, because an operation cannot undo a part of its work. */
static bool account_is_last_admin(struct txn *t, const char *user)
{
    if (!admin_remains(t))
        return false;
    check(sql_run(t, "UPDATE user SET enabled = 0 WHERE name = ?", user) == OK);
    bool is_last = !admin_remains(t);
    check(sql_run(t, "UPDATE user SET enabled = 1 WHERE name = ?", user) == OK);
    return is_last;
}

/* Runs the usual operation, with its audit entry. */
static void account_switch(struct txn *t, const char *user, bool is_enabled)
{
    struct audit_trace trace;
    json_t *args = json_in(txn_arena(t), json_pack("{s:s, s:b, s:O*}", "name", user, "enabled", is_enabled,
                                                   "_audit", t->trace ? t->trace->envelope : NULL));

    audit_begin(t, "user.enable", args, &trace);
    enum err e = op_user_enable(t, args, NULL, NULL);
    audit_end(t, args, NULL, e == OK, &trace);
}

bool scim_account_settle(struct txn *t, const char *user)
{
    if (!account_is_unsettled(txn_reader(t), user))
        return true;
    if (!account_is_enabled(txn_reader(t), user)) {
        account_switch(t, user, true);
        return true;
    }
    if (account_is_last_admin(t, user))
        return false;
    account_switch(t, user, false);
    check(sql_run(t,
                  "INSERT INTO scim_disabled (user, epoch_ms) SELECT name, epoch_ms FROM user WHERE name = ?",
                  user) == OK);
    return true;
}

void scim_deactivation_forget(struct txn *t, const char *user)
{
    check(sql_run(t, "DELETE FROM scim_disabled WHERE user = ?", user) == OK);
    t->has_unlisted_change |= sql_changes(t) > 0;
}

enum err op_scim_settle(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *user = arg_text(args, "name");

    if (!user)
        return fail(why, ERR_BAD_REQUEST, "scim.settle: no name");
    (void)scim_account_settle(t, user); /* The last administrator is tried again in the next pass. */
    return OK;
}
