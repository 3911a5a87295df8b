/* SPDX-License-Identifier: Apache-2.0 */
/* Who would lose access to a repository if it were renamed. Permissions refer to a repository by its name. */
#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/meta/accounts/name_uses.h"

/* Leaves only the number of items, for a caller who may not list them. */
static void items_hide(json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        json_array_set_new(items, i, json_null());
}

void repositories_move_preview(struct http_request *req)
{
    const struct principal *caller = req->principal;
    struct repository_row row;
    json_t *role;
    size_t i;

    if (!api_repository(req, req->params[0], &row))
        return;
    struct name_uses uses =
        name_uses_find(worker_of(req)->reader, &req->arena, req->params[0], clock_wall_ms());
    if (!may(caller, PERM_USER_READ))
        items_hide(uses.tokens);
    else
        json_array_foreach (uses.roles, i, role)
            role_users_add(req, role, json_get_text(role, "name"));
    if (!may(caller, PERM_ROLE_READ))
        items_hide(uses.roles);
    if (!may(caller, PERM_ADMIN))
        items_hide(uses.trust_rules);
    reply_json(req, 200,
               json_pack("{s:O, s:O, s:O}", "roles", uses.roles, "trust_rules", uses.trust_rules, "tokens",
                         uses.tokens));
}
