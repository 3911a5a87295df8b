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
#define DEPENDS_ON_PROVIDER "(u.provider <> 'local' OR u.password IS NULL) AND " IS_LINKED_TO("p.type")

#define DEFAULT_PERIOD_MS (30LL * 24 * 3600 * 1000)

/* What the providers of one user say. */
struct periods {
    bool is_chosen;      /* One of them has the setting, so the default does not apply. */
    bool has_directory;  /* Its sync disables users who have left, so they need no default. */
    int64_t shortest_ms; /* of the settings; 0: none limits the tokens */
    int64_t added_ms;    /* when the newest OpenID provider was added; 0: the user has none */
};

static struct periods periods_of(struct meta_reader *r, const char *user)
{
    struct periods periods = { 0 };
    struct sql *q = sql_query(r,
                              "SELECT " PERIOD ", p.type = 'ldap', p.enabled, p.created_ms "
                              "FROM user u, auth_provider p "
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

struct sign_in_deadline sign_in_deadline_of(struct meta_reader *r, const char *user)
{
    const struct sign_in_deadline never = { 0 };
    struct periods periods = periods_of(r, user);

    if (periods.shortest_ms)
        return deadline_after(r, user, 0, periods.shortest_ms);
    if (periods.is_chosen || periods.has_directory || !periods.added_ms)
        return never;
    int64_t earliest_ms =
        sql_number(r, "SELECT max(time_ms, ?) FROM reauthentication_start", periods.added_ms);
    return earliest_ms ? deadline_after(r, user, earliest_ms, DEFAULT_PERIOD_MS) : never;
}

/* `provider` NULL: of any provider. */
static json_t *dependent_users(struct meta_reader *r, struct arena *a, const char *provider)
{
    json_t *users = json_in(a, json_array());
    struct sql *q = sql_query(r,
                              "SELECT DISTINCT u.name FROM auth_provider p CROSS JOIN user u "
                              "WHERE p.type = ifnull(?, p.type) AND p.type NOT IN ('local', 'ldap') "
                              "AND u.enabled AND " DEPENDS_ON_PROVIDER,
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

void suspended_tokens_end(struct txn *t, const char *provider)
{
    json_t *users = dependent_users(txn_reader(t), txn_arena(t), provider), *user;
    size_t i;

    json_array_foreach (users, i, user) {
        int64_t due_ms = sign_in_deadline_of(txn_reader(t), json_string_value(user)).due_ms;
        if (due_ms && due_ms <= txn_now(t))
            check(sessions_end(t, json_string_value(user), NULL) == OK);
    }
}

void sign_in_record(struct txn *t, const char *user, const char *provider, const char *external_id)
{
    check(sql_run(t,
                  "INSERT INTO last_sign_in (user, provider, time_ms, external_id) VALUES (?1, ?2, ?3, ?4) "
                  "ON CONFLICT DO UPDATE SET time_ms = ?3, external_id = ?4",
                  user, provider, txn_now(t), external_id) == OK);
    scim_signed_in(t, user, provider, external_id);
}

void sign_ins_forget(struct txn *t, const char *user)
{
    check(sql_run(t, "DELETE FROM last_sign_in WHERE user = ?", user) == OK);
    check(sql_run(t, "UPDATE scim_user SET user = NULL WHERE user = ?", user) == OK);
    scim_deactivation_forget(t, user);
}
