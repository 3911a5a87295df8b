/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the real permission checks for a user who has only certain roles (pantera/auth/access.h). */
#include "pantera/auth/access.h"

#include <string.h>

#include "pantera/auth/patterns.h"
#include "pantera/meta/accounts/name_uses.h"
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

static void grants_release(void *grants)
{
    grants_unref(grants);
}

const struct principal *principal_for_deleted(struct meta_reader *r, struct arena *a,
                                              const struct principal *p, int64_t deleted_id, const char *name)
{
    struct role *roles;
    struct user user;
    unsigned count;

    if (may_everything(p) || user_get(r, a, p->name, &user, NULL) != OK)
        return p;
    struct grants *grants = grants_new();
    arena_on_release(a, grants_release, grants);
    role_list_of_user(r, a, user.name, user.provider, &roles, &count);
    for (unsigned i = 0; i < count; i++) {
        const char *permissions = role_permissions_revived(r, a, roles[i].name, deleted_id, name);
        if (strcmp(roles[i].name, ROLE_ANONYMOUS) == 0)
            grants_add_reading(grants, permissions);
        else
            grants_add(grants, permissions);
    }
    grants_seal(grants);
    struct principal *copy = arena_memdup(a, p, sizeof *p);
    copy->grants = grants;
    return copy;
}

bool roles_may_delete(const char *const *roles, unsigned role_count, const char *scope, const char *repo,
                      const char *package)
{
    struct grants *grants = grants_new();
    const struct principal holder = { .name = "", .scope = scope, .grants = grants };
    struct arena a;

    for (unsigned i = 0; i < role_count; i++)
        grants_add(grants, roles[i]);
    grants_seal(grants);
    arena_init(&a);
    bool is_allowed = may_repo(&holder, repo, REPO_DELETE);
    for (const char **pattern = may_patterns(&a, &holder, repo, REPO_DELETE); *pattern; pattern++)
        is_allowed = is_allowed || pattern_matches(*pattern, package);
    arena_release(&a);
    grants_unref(grants);
    return is_allowed;
}
