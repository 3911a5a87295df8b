/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the rights that one role grants in a repository. It runs the real permission checks for a user who
 * has only that role. */
#include "pantera/auth/access.h"

#include <string.h>

#include "pantera/auth/patterns.h"
#include "src/auth/internal.h"

json_t *role_actions(const struct role *role, const char *repo)
{
    static const struct {
        enum repo_action action;
        const char *all, *some;
    } words[] = { { REPO_READ, "read", "read_some" },
                  { REPO_WRITE, "write", "write_some" },
                  { REPO_DELETE, "delete", "delete_some" } };
    struct grants *grants = grants_new();
    const struct principal holder = { .name = "", .grants = grants };
    json_t *actions = json_array();

    if (strcmp(role->name, ROLE_ANONYMOUS) == 0)
        grants_add_reading(grants, role->permissions);
    else
        grants_add(grants, role->permissions);
    grants_seal(grants);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (may_part(&holder, repo, words[i].action))
            json_array_append_new(
                actions,
                json_string(may_repo(&holder, repo, words[i].action) ? words[i].all : words[i].some));
    if (grants_name_images(grants, repo))
        json_array_append_new(actions, json_string("images"));
    grants_unref(grants);
    return actions;
}
