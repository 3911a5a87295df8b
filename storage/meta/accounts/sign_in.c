/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers when users last signed in with a provider, and derives from that when they must do so again. The
 * time is computed from the present settings, so changing `reauthenticate-after` takes effect at once. */
#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/provider.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define PERIOD "p.config ->> '$.\"reauthenticate-after\"'"
/* A user with a local password does not need the provider to sign in. */
#define HAS_NO_PASSWORD "(u.provider <> 'local' OR u.password IS NULL)"
#define DEPENDS_ON_PROVIDER HAS_NO_PASSWORD " AND " IS_LINKED_TO("p.type")
#define HAD_PERIOD_BEFORE_UPGRADE                                                                            \
    "EXISTS (SELECT 1 FROM reauthentication_start s, json_each(s.limited_providers) l "                      \
    "WHERE l.value = p.type AND p.created_ms <= s.time_ms)"

#define DEFAULT_PERIOD_MS (30LL * 24 * 3600 * 1000)

/* What the providers of one user say. */
struct periods {
    bool is_chosen;      /* One of them has the setting, so the default does not apply. */
    bool was_limited;    /* One of them had a period before the upgrade, so the user needs no extra time. */
    bool has_directory;  /* Its sync disables users who have left, so they need no default. */
    int64_t shortest_ms; /* of the settings; 0: none limits the tokens */
    int64_t added_ms;    /* when the newest OpenID provider was added; 0: the user has none */
};

static struct periods periods_of(struct meta_reader *r, const char *user)
{
    struct periods periods = { 0 };
    struct sql *q =
        sql_query(r,
                  "SELECT " PERIOD ", p.type = 'ldap', p.enabled, p.created_ms, " HAD_PERIOD_BEFORE_UPGRADE
                  " FROM user u, auth_provider p "
                  "WHERE u.name = ? AND p.type <> 'local' AND " DEPENDS_ON_PROVIDER,
                  user);

    while (sql_row(q)) {
        const char *text = sql_str(q, 0, NULL);
        int64_t period_ms;

        if (sql_int(q, 1)) {
            periods.has_directory = sql_int(q, 2);
            continue;
        }
        if (sql_int(q, 3) > periods.added_ms)
            periods.added_ms = sql_int(q, 3);
        if (sql_int(q, 4))
            periods.was_limited = true;
        if (!text)
            continue;
        periods.is_chosen = true;
        if (typed_duration(text, &period_ms) != TYPED_BAD &&
            (!periods.shortest_ms || period_ms < periods.shortest_ms))
            periods.shortest_ms = period_ms;
    }
    sql_end(q);
    return periods;
}

/* Without a recorded sign-in, the period counts from the creation of the account. The warnings fill its last
 * quarter. */
static struct sign_in_deadline deadline_after(struct meta_reader *r, const char *user, int64_t earliest_ms,
                                              int64_t period_ms)
{
    int64_t start_ms = sql_number(
        r,
        "SELECT max(?2, ifnull((SELECT max(time_ms) FROM last_sign_in WHERE user = ?1), created_ms)) "
        "FROM user WHERE name = ?1",
        user, earliest_ms);

    return (struct sign_in_deadline){ .due_ms = start_ms + period_ms,
                                      .notice_ms = start_ms + period_ms - period_ms / 4 };
}

/* What sign_in_deadlines_keep has stored for the user, or zeros. */
static struct sign_in_deadline kept_deadline(struct meta_reader *r, const char *user)
{
    struct sign_in_deadline kept = { 0 };
    struct sql *q = sql_query(r,
                              "SELECT k.due_ms, k.notice_ms FROM kept_sign_in_deadline k "
                              "JOIN user u ON u.name = k.user WHERE k.user = ? AND " HAS_NO_PASSWORD,
                              user);

    if (sql_row(q))
        kept = (struct sign_in_deadline){ .due_ms = sql_int(q, 0), .notice_ms = sql_int(q, 1) };
    sql_end(q);
    return kept;
}

/* The default counts from the upgrade or the provider's creation at the earliest. So does any longer period,
 * which must not bring the deadline forward. An operator who chooses a shorter one wants it now. */
static int64_t earliest_start_ms(struct meta_reader *r, const struct periods *periods, int64_t period_ms)
{
    if (periods->was_limited || period_ms < DEFAULT_PERIOD_MS)
        return 0;
    return sql_number(r, "SELECT max(time_ms, ?) FROM reauthentication_start", periods->added_ms);
}

struct sign_in_deadline sign_in_deadline_of(struct meta_reader *r, const char *user)
{
    const struct sign_in_deadline never = { 0 };
    struct periods periods = periods_of(r, user);

    if (!periods.shortest_ms && (periods.is_chosen || periods.has_directory))
        return never;
    struct sign_in_deadline kept = kept_deadline(r, user);
    bool has_default = periods.added_ms && sql_number(r, "SELECT count(*) FROM reauthentication_start");
    if (!periods.shortest_ms && !has_default)
        return kept;

    int64_t period_ms = periods.shortest_ms ? periods.shortest_ms : DEFAULT_PERIOD_MS;
    struct sign_in_deadline deadline =
        deadline_after(r, user, earliest_start_ms(r, &periods, period_ms), period_ms);
    /* Adding the provider again must not revive the tokens of someone who has left. */
    return kept.due_ms && kept.due_ms < deadline.due_ms ? kept : deadline;
}

/* `provider` NULL: of any provider, even a deleted one. */
static json_t *dependent_users(struct meta_reader *r, struct arena *a, const char *provider)
{
    json_t *users = json_in(a, json_array());
    struct sql *q =
        sql_query(r,
                  "SELECT u.name FROM auth_provider p CROSS JOIN user u "
                  "WHERE p.type = ifnull(?1, p.type) AND p.type NOT IN ('local', 'ldap') "
                  "AND u.enabled AND " DEPENDS_ON_PROVIDER
                  " UNION SELECT u.name FROM kept_sign_in_deadline k JOIN user u ON u.name = k.user "
                  "WHERE ?1 IS NULL AND u.enabled",
                  provider);

    while (sql_row(q))
        json_array_append_new(users, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return users;
}

json_t *provider_dependent_users(struct meta_reader *r, struct arena *a)
{
    return dependent_users(r, a, NULL);
}

static void kept_deadline_forget(struct txn *t, const char *user)
{
    check(sql_run(t, "DELETE FROM kept_sign_in_deadline WHERE user = ?", user) == OK);
}

void sign_in_deadlines_keep(struct txn *t, const char *provider)
{
    json_t *users = dependent_users(txn_reader(t), txn_arena(t), provider), *user;
    size_t i;

    json_array_foreach (users, i, user) {
        const char *name = json_string_value(user);
        struct sign_in_deadline deadline = sign_in_deadline_of(txn_reader(t), name);

        kept_deadline_forget(t, name);
        if (!deadline.due_ms)
            continue;
        if (deadline.due_ms <= txn_now(t))
            check(sessions_end(t, name, NULL) == OK);
        check(sql_run(t, "INSERT INTO kept_sign_in_deadline (user, due_ms, notice_ms) VALUES (?, ?, ?)", name,
                      deadline.due_ms, deadline.notice_ms) == OK);
    }
}

void sign_in_record(struct txn *t, const char *user, const char *provider, const char *external_id)
{
    check(sql_run(t,
                  "INSERT INTO last_sign_in (user, provider, time_ms, external_id) VALUES (?1, ?2, ?3, ?4) "
                  "ON CONFLICT DO UPDATE SET time_ms = ?3, external_id = ?4",
                  user, provider, txn_now(t), external_id) == OK);
    kept_deadline_forget(t, user);
    scim_signed_in(t, user, provider, external_id);
}

void sign_ins_forget(struct txn *t, const char *user)
{
    check(sql_run(t, "DELETE FROM last_sign_in WHERE user = ?", user) == OK);
    check(sql_run(t, "UPDATE scim_user SET user = NULL WHERE user = ?", user) == OK);
    kept_deadline_forget(t, user);
    scim_deactivation_forget(t, user);
}
