/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the users, groups and permission targets of Artifactory. Each group becomes a role, and so does
 * each user whom a target names. Two differences would grant more if they were ignored: overwriting needs
 * `delete` there, and the rights in a virtual repository are those in its members. */
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

static json_t *named_get(struct migration *m, const char *collection, const char *name)
{
    struct arena *a = &m->cli->arena;

    return old_get(m, a, arena_printf(a, "%s/%s", collection, percent_encode(a, name, false)));
}

/* `kind`: "user" or "group". */
static const char *role_of(struct migration *m, const char *kind, const char *name)
{
    return plan_role_name(m, arena_printf(&m->cli->arena, "%s-%s", kind, name));
}

/* --- permission targets --- */

static bool target_names(const json_t *repositories, const json_t *entry, struct arena *a)
{
    const char *from = json_get_text(entry, "from");

    if (entry_kind(entry) == ENTRY_GROUP)
        return false;
    if (texts_have(repositories, from) || texts_have(repositories, "ANY"))
        return true;
    if (entry_kind(entry) == ENTRY_HOSTED)
        return texts_have(repositories, "ANY LOCAL");
    return texts_have(repositories, "ANY REMOTE") ||
           texts_have(repositories, arena_printf(a, "%s-cache", from));
}

static bool is_everything(const char *pattern)
{
    return strcmp(pattern, "**") == 0 || strcmp(pattern, "**/*") == 0;
}

/* Our patterns have no `?`, and a `**` inside a segment would also match slashes. */
static bool means_the_same(const char *pattern)
{
    for (const char *at = pattern; (at = strstr(at, "**")); at += 2)
        if ((at > pattern && at[-1] != '/') || (at[2] && at[2] != '/'))
            return false;
    return *pattern && *pattern != '/' && !strpbrk(pattern, "?,") && !text_has_suffix(pattern, "/");
}

static void overwriting_forbid(struct migration *m, const json_t *entry)
{
    if (entry_kind(entry) != ENTRY_HOSTED)
        return;
    json_object_set_new(json_object_get(entry, "repo"), "write_policy", json_string("once"));
    plan_leave(
        m, "overwriting in repository", json_get_text(entry, "from"),
        "some who write may not overwrite, so nobody may here; see write_policy and write_policy_except");
}

/* True if the old server really lets visitors in, which a permission alone does not say. */
static bool is_public(struct migration *m, const json_t *entry)
{
    struct arena *a = &m->cli->arena;
    const char *url =
        arena_printf(a, "%s/api/storage/%s", m->url, percent_encode(a, json_get_text(entry, "from"), false));

    return ask(m->cli, a, (struct question){ .url = url }).status == 200;
}

static void principal_plan(struct migration *m, const json_t *target, const char *role, const json_t *words)
{
    const json_t *part = json_object_get(target, "repo"),
                 *includes = json_object_get(part, "include-patterns");
    unsigned actions = (texts_have(words, "read") ? MAY_READ : 0) |
                       (texts_have(words, "write") ? MAY_WRITE : 0) |
                       (texts_have(words, "delete") ? MAY_DELETE : 0);
    const char *name = json_get_text(target, "name");
    const json_t *entry, *include;
    size_t i, k;

    if (texts_have(words, "manage"))
        plan_leave(m, "permission", name, "the action manage has no equal here");
    if (!json_array_size(includes))
        includes = json_in(&m->cli->arena, json_pack("[s]", "**"));
    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry) {
        if (!target_names(json_object_get(part, "repositories"), entry, &m->cli->arena) ||
            (strcmp(role, "anonymous") == 0 && !is_public(m, entry)))
            continue;
        json_array_foreach (includes, k, include) {
            const char *pattern = json_is_string(include) ? json_string_value(include) : "";
            if (!means_the_same(pattern) ||
                !plan_grant(m, role, entry, is_everything(pattern) ? NULL : pattern, actions))
                plan_leave(m, "permission", name, "the pattern %s in %s has no exact equal here", pattern,
                           json_get_text(entry, "from"));
            else if ((actions & (MAY_WRITE | MAY_DELETE)) == MAY_WRITE)
                overwriting_forbid(m, entry);
        }
    }
}

static void target_plan(struct migration *m, const json_t *target)
{
    const json_t *part = json_object_get(target, "repo"), *actions = json_object_get(part, "actions"),
                 *exclude;
    const char *name;
    json_t *words;
    size_t i;

    plan_fields(m, "permission", json_get_text(target, "name"), target, "name repo.*");
    json_array_foreach (json_object_get(part, "exclude-patterns"), i, exclude)
        if (json_string_length(exclude)) {
            plan_leave(m, "permission", json_get_text(target, "name"),
                       "roles here have no exclude patterns, such as %s", json_string_value(exclude));
            return;
        }
    json_object_foreach (json_object_get(actions, "users"), name, words)
        principal_plan(m, target, strcmp(name, "anonymous") == 0 ? name : role_of(m, "user", name), words);
    json_object_foreach (json_object_get(actions, "groups"), name, words)
        principal_plan(m, target, role_of(m, "group", name), words);
}

/* --- virtual repositories --- */

/* Lets the role read each group of which it may read all members. True: it has granted something. */
static bool groups_grant(struct migration *m, const char *role, const json_t *permissions)
{
    const json_t *entry, *member;
    bool granted = false;
    size_t i, k;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry) {
        const json_t *members = json_object_get(json_object_get(entry, "repo"), "members");
        size_t readable = 0;
        json_array_foreach (members, k, member)
            readable += texts_have(json_object_get(permissions, json_string_value(member)), "read");
        if (readable && readable == json_array_size(members) &&
            !json_object_get(permissions, json_get_text(entry, "name")))
            granted = plan_grant(m, role, entry, NULL, MAY_READ);
    }
    return granted;
}

static void virtuals_plan(struct migration *m)
{
    const json_t *entry;
    json_t *permissions;
    const char *role;
    size_t i;

    json_object_foreach (json_object_get(m->plan, "roles"), role, permissions)
        while (groups_grant(m, role, permissions)) /* groups can contain groups */
            ;
    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry)
        if (entry_kind(entry) == ENTRY_GROUP)
            plan_leave(m, "partial views of virtual repositories", "",
                       "a group shows all its members, so only roles that may read all of them can read it");
}

/* --- groups and users --- */

static void user_plan(struct migration *m, const json_t *user)
{
    const char *name = json_get_text(user, "name"), *realm = json_get_text(user, "realm");
    const json_t *group;
    size_t i;

    if (!user || strcmp(name, "anonymous") == 0)
        return;
    if (*realm && strcmp(realm, "internal") != 0) {
        plan_leave(m, "users of the realm", realm,
                   "add it as a sign-in provider, and map its groups to the roles");
        return;
    }
    plan_fields(m, "user", name, user,
                "name email admin groups realm status profileUpdatable lastLoggedIn* mfaStatus=NONE");
    json_t *roles = json_pack("[s]", role_of(m, "user", name));
    if (json_is_true(json_object_get(user, "admin")))
        plan_grant_everything(m, role_of(m, "user", name));
    json_array_foreach (json_object_get(user, "groups"), i, group)
        if (json_is_string(group))
            json_array_append_new(roles, json_string(role_of(m, "group", json_string_value(group))));
    const char *status = json_get_text(user, "status");
    plan_account(m, "users", name, json_get_text(user, "email"), roles,
                 strcmp(status, "disabled") != 0 && strcmp(status, "locked") != 0);
}

void artifactory_access_plan(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    const json_t *targets = old_try(m, a, "/api/v2/security/permissions"), *item;
    const json_t *groups = old_try(m, a, "/api/security/groups"),
                 *users = old_try(m, a, "/api/security/users");
    size_t i;

    if (!targets || !groups || !users) {
        plan_leave(
            m, "users, groups and permissions", "",
            "this edition or user cannot read them; a user who is not an administrator may also miss files");
        return;
    }
    json_array_foreach (targets, i, item)
        target_plan(m, named_get(m, "/api/v2/security/permissions", json_get_text(item, "name")));
    virtuals_plan(m);
    json_array_foreach (groups, i, item)
        if (json_is_true(json_object_get(named_get(m, "/api/security/groups", json_get_text(item, "name")),
                                         "adminPrivileges")))
            plan_grant_everything(m, role_of(m, "group", json_get_text(item, "name")));
    json_array_foreach (users, i, item)
        user_plan(m, named_get(m, "/api/security/users", json_get_text(item, "name")));
    plan_leave(m, "tokens and API keys", "", "they cannot be read; users make new ones");
}
