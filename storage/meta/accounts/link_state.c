/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the state of the link between a user and a sign-in provider, and stores why the periodic
 * comparison of users with the LDAP directory has failed. */
#include "pantera/meta/accounts/link_state.h"

#include "pantera/base/json.h"
#include "pantera/meta/accounts/provider.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define DIRECTORY_ID "(SELECT id FROM auth_provider WHERE type = '" PROVIDER_LDAP "' AND enabled)"

json_t *link_state_get(struct meta_reader *r, struct arena *a, const char *user, const char *provider)
{
    struct sql *q = sql_query(r, "SELECT ifnull(state, '{}') FROM user_link WHERE user = ? AND provider = ?",
                              user, provider);
    json_t *state = sql_row(q) ? json_in(a, json_loads(sql_str(q, 0, NULL), 0, NULL)) : NULL;
    sql_end(q);
    return state;
}

bool link_refuses(struct meta_reader *r, const char *user)
{
    return sql_exists(r, LINK_REFUSING("?"), user);
}

bool comparison_failure_get(struct meta_reader *r, struct arena *a, struct comparison_failure *ret)
{
    struct sql *q =
        sql_read(r, "SELECT since_ms, message FROM comparison_failure WHERE provider = " DIRECTORY_ID);
    bool found = sql_row(q);
    if (found)
        *ret = (struct comparison_failure){ sql_int(q, 0), sql_str(q, 1, a) };
    sql_end(q);
    return found;
}

enum err op_provider_report(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *message = arg_text(args, "message");

    if (!message)
        return sql_run(t, "DELETE FROM comparison_failure WHERE provider = " DIRECTORY_ID);
    return sql_run(t,
                   "INSERT INTO comparison_failure (provider, since_ms, message) SELECT id, ?1, ?2"
                   " FROM " DIRECTORY_ID " WHERE true ON CONFLICT DO UPDATE SET message = ?2",
                   txn_now(t), message);
}
