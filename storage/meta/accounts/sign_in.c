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

/* The shortest period that any of the user's providers has, or 0. */
static int64_t period_ms_of(struct meta_reader *r, const char *user)
{
    int64_t shortest_ms = 0, period_ms;
    struct sql *q = sql_query(r,
                              "SELECT " PERIOD " FROM user u, auth_provider p "
                              "WHERE u.name = ? AND " DEPENDS_ON_PROVIDER,
                              user);

    while (sql_row(q)) {
        const char *text = sql_str(q, 0, NULL);
        if (text && typed_duration(text, &period_ms) != TYPED_BAD &&
            (!shortest_ms || period_ms < shortest_ms))
            shortest_ms = period_ms;
    }
    sql_end(q);
    return shortest_ms;
}

/* Without a recorded sign-in, the period counts from the creation of the account. */
int64_t sign_in_due_ms(struct meta_reader *r, const char *user)
{
    int64_t period_ms = period_ms_of(r, user);

    if (!period_ms)
        return 0;
    int64_t last_ms =
        sql_number(r,
                   "SELECT ifnull((SELECT max(time_ms) FROM last_sign_in WHERE user = ?1), created_ms) "
                   "FROM user WHERE name = ?1",
                   user);
    return last_ms + period_ms;
}

void suspended_tokens_end(struct txn *t, const char *provider)
{
    json_t *users = json_in(txn_arena(t), json_array()), *user;
    struct sql *q =
        sql_query(t,
                  "SELECT u.name FROM auth_provider p CROSS JOIN user u WHERE p.type = ? AND " PERIOD
                  " NOT NULL AND u.enabled AND " DEPENDS_ON_PROVIDER,
                  provider);
    size_t i;

    while (sql_row(q))
        json_array_append_new(users, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    json_array_foreach (users, i, user)
        if (sign_in_due_ms(txn_reader(t), json_string_value(user)) <= txn_now(t))
            check(sessions_end(t, json_string_value(user), NULL) == OK);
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
