/* SPDX-License-Identifier: Apache-2.0 */
/* Checks on the leader what the user behind an operation may read. The API
 * has checked it before, but with rows that may have changed since. */
#include "storage/meta/accounts/caller.h"

#include <string.h>

#include "pantera/meta/accounts/link_state.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/role.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

static meta_hidden *hidden_from;

void meta_set_hidden(meta_hidden *judge)
{
    hidden_from = judge;
}

const char **caller_roles(struct txn *t, const char *user, unsigned *ret_count)
{
    struct sql *q = sql_txn(t, "SELECT count(*) FROM role");
    unsigned room = sql_row(q) ? (unsigned)sql_int(q, 0) : 0, n = 0;
    const char **roles = arena_alloc(txn_arena(t), (room + 1) * sizeof *roles);

    sql_end(q);
    bool is_refused = sql_exists(t, LINK_REFUSING("?"), user);
    q = sql_txn(t, "SELECT r.permissions FROM user u JOIN role r ON r.enabled AND "
                   "(r.name IN (SELECT role FROM user_role WHERE user = u.name) OR "
                   "(NOT ?2 AND r.name = 'default/' || u.provider) OR " ROLE_IS_EVERYBODYS(
                       "r.name") ") "
                                 "WHERE u.name = ?1 AND u.enabled");
    sql_bind(q, "si", user, (int64_t)is_refused);
    while (n < room && sql_row(q))
        roles[n++] = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    *ret_count = n;
    return roles;
}

const char *caller_hidden(struct txn *t, const json_t *args, const char *const *repos, unsigned count)
{
    const char *by = arg_text(args, "by"), **roles;
    unsigned role_count;

    if (!by || !hidden_from || !count || txn_is_preview(t))
        return NULL;
    roles = caller_roles(t, by, &role_count);
    return hidden_from((const char *const *)roles, role_count, repos, count);
}
