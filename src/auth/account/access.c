/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the real permission checks for a user who has only certain roles (pantera/auth/access.h). */
#include "pantera/auth/access.h"

#include <string.h>

#include "pantera/auth/patterns.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/accounts/project.h"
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

static bool dormant_grant_covered(struct meta_reader *r, struct arena *a, const struct principal *p,
                                  const char *kind, const char *holder, const struct dormant_grant *grant)
{
    const struct principal *revived = principal_for_deleted(r, a, p, grant->repo_id, grant->repo);

    if (strcmp(kind, HOLDER_ROLE) == 0)
        return grants_cover(revived, role_permissions_revived(r, a, holder, grant->repo_id, grant->repo),
                            NULL) == OK;
    if (strcmp(kind, HOLDER_COMPONENT) == 0)
        return may_repo(revived, grant->repo, REPO_READ);
    int64_t level =
        strcmp(kind, HOLDER_MEMBER) == 0 ? dormant_level(r, grant->repo_id, holder) : PROJECT_ADMIN;
    if (level == PROJECT_VIEWER && grants_cover(p, "{\"*\": [\"read\"]}", NULL) == OK)
        return true;
    return dormant_level(r, grant->repo_id, p->name) >= level;
}

enum err dormant_grants_covered(struct meta_reader *r, struct arena *a, const struct principal *p,
                                const char *kind, const char *holder, struct why *why)
{
    if (may_everything(p))
        return OK;
    for (const struct dormant_grant *grant = dormant_grants_of(r, a, kind, holder); grant->repo; grant++)
        if (!dormant_grant_covered(r, a, p, kind, holder, grant))
            return fail(why, ERR_FORBIDDEN,
                        "'%.100s' has permissions on a deleted repository that you don't have", holder);
    return OK;
}

enum err role_grants_covered(struct meta_reader *r, struct arena *a, const struct principal *p,
                             const struct role *role, struct why *why)
{
    enum err e = grants_cover(p, role->permissions, why);

    return e ? e : dormant_grants_covered(r, a, p, HOLDER_ROLE, role->name, why);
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
