/* SPDX-License-Identifier: Apache-2.0 */
/* Lists everything that grants access to a repository: enabled roles with their users, trust rules and
 * components. Reading a group needs no right on its members, so the readers of groups are listed too. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repositories/grants.h"
#include "api/repositories/repositories.h"
#include "pantera/auth/access.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/format/view.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/accounts/trust.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/document.h"

enum { ROLES_MAX = 1000, USERS_SHOWN = 20 };

static void group_note(const char *name, const char *type, void *groups)
{
    if (strcmp(type + type_format_length(type), "-group") == 0)
        json_array_append_new(groups, json_string(name));
}

/* The names of the groups that serve the files of `repo`; the arena's. */
static json_t *groups_of(struct http_request *req, const struct repo *repo)
{
    struct registry *r = worker_of(req)->registry;
    json_t *all = json_in(&req->arena, json_array()), *found = json_in(&req->arena, json_array()), *name;
    size_t i;

    registry_each(r, group_note, all);
    json_array_foreach (all, i, name) {
        const struct repo *group = registry_repo(r, json_string_value(name));
        for (const struct repo **m = group ? registry_members(r, &req->arena, group, REPO_GROUP) : NULL;
             m && *m; m++)
            if ((*m)->id == repo->id)
                json_array_append(found, name);
    }
    return found;
}

static bool has_word(const json_t *words, const char *word, size_t *ret_index)
{
    for (*ret_index = 0; *ret_index < json_array_size(words); ++*ret_index)
        if (strcmp(json_string_value(json_array_get(words, *ret_index)), word) == 0)
            return true;
    return false;
}

/* The groups through which the role reads. A group that the caller may not see is null. */
static json_t *groups_read(struct http_request *req, const struct role *role, const json_t *groups)
{
    json_t *through = json_array(), *name;
    size_t i, at;

    json_array_foreach (groups, i, name) {
        json_t *actions = role_actions(role, json_string_value(name));
        if (has_word(actions, "read", &at) || has_word(actions, "read_some", &at))
            json_array_append(through,
                              may_see(principal_of(req), json_string_value(name)) ? name : json_null());
        json_decref(actions);
    }
    return through;
}

void role_users_add(struct http_request *req, json_t *item, const char *role)
{
    json_t *names = json_array();
    struct user *users;
    unsigned count;
    int64_t total;

    user_list(worker_of(req)->reader, &req->arena, &(struct user_query){ .role = role, .limit = USERS_SHOWN },
              &users, &count, &total);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(names,
                              json_pack("{s:s, s:b}", "name", users[i].name, "enabled", users[i].enabled));
    json_object_set_new(item, "users", names);
    json_object_set_new(item, "user_count", json_integer(total));
}

/* NULL: the role allows nothing in the repository. */
static json_t *role_describe(struct http_request *req, const struct role *role, const struct repo *repo,
                             const json_t *groups)
{
    json_t *actions = json_in(&req->arena, role_actions(role, repo->name));
    size_t at;

    if (!format_has_images(repo->format) && has_word(actions, "images", &at))
        json_array_remove(actions, at);
    json_t *through =
        json_in(&req->arena, groups_read(req, role, has_word(actions, "read", &at) ? NULL : groups));
    if (!json_array_size(actions) && !json_array_size(through))
        return NULL;
    json_t *item = json_pack("{s:s, s:O, s:O, s:b}", "name", role->name, "actions", actions, "groups",
                             through, "everybody", strcmp(role->name, ROLE_ANONYMOUS) == 0);
    if (may(principal_of(req), PERM_USER_READ))
        role_users_add(req, item, role->name);
    return item;
}

/* --- trust rules and components --- */

/* The `groups` that are keys of `grants`, as in groups_read. */
static json_t *groups_among(struct http_request *req, const json_t *grants, const json_t *groups)
{
    json_t *through = json_array(), *name;
    size_t i;

    json_array_foreach (groups, i, name)
        if (repo_actions_of(json_object_get(grants, json_string_value(name))) & REPO_READ)
            json_array_append(through,
                              may_see(principal_of(req), json_string_value(name)) ? name : json_null());
    return through;
}

/* `grants` is {repository: [action]}. NULL: they allow nothing in the repository. Only administrators can
 * list trust rules and components, so other callers get no name. */
static json_t *holder_describe(struct http_request *req, const char *name, const json_t *grants,
                               const struct repo *repo, const json_t *groups)
{
    static const char *const words[] = { "read", "write", "delete" };
    unsigned granted = repo_actions_of(json_object_get(grants, repo->name));
    json_t *through = json_in(&req->arena, groups_among(req, grants, granted & REPO_READ ? NULL : groups));

    if (!granted && !json_array_size(through))
        return NULL;
    json_t *actions = json_array();
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (granted & repo_actions_parse(words[i]))
            json_array_append_new(actions, json_string(words[i]));
    return json_pack("{s:s?, s:o, s:O}", "name", may(principal_of(req), PERM_ADMIN) ? name : NULL, "actions",
                     actions, "groups", through);
}

static json_t *trust_rules_describe(struct http_request *req, const struct repo *repo, const json_t *groups)
{
    struct trust_rule *rules;
    unsigned count = trust_rule_list(worker_of(req)->reader, &req->arena, NULL, NULL, &rules);
    json_t *list = json_array();

    for (unsigned i = 0; i < count; i++) {
        const json_t *grants = json_object_get(rules[i].config, "repositories");
        json_t *item = holder_describe(req, rules[i].name, grants, repo, groups);
        if (item && may(principal_of(req), PERM_ADMIN))
            json_object_set_new(item, "service_account", json_string(rules[i].account));
        json_array_append_new(list, item);
    }
    return list;
}

static json_t *component_describe(struct http_request *req, const char *name, json_t *component,
                                  const struct repo *repo, const json_t *groups)
{
    json_t *grants = json_in(&req->arena, json_object()), *value;
    const char *key;

    json_object_foreach (component, key, value)
        if (strcmp(key, "visibility") != 0)
            json_object_set_new(grants, json_string_value(value), json_pack("[s]", "read"));
    json_t *item = holder_describe(req, name, grants, repo, groups);
    if (!item)
        return NULL;
    if (format_has_images(repo->format) && json_array_size(json_object_get(item, "actions")))
        json_object_set_new(item, "actions", json_pack("[s]", "images")); /* only the component's own image */
    const char *visibility = json_get_text(component, "visibility");
    json_object_set_new(item, "visibility", json_string(visibility));
    json_object_set_new(item, "everybody", json_boolean(strcmp(visibility, "public") == 0));
    return item;
}

static json_t *components_describe(struct http_request *req, const struct repo *repo, const json_t *groups)
{
    json_t *all = json_in(&req->arena, setting_get(worker_of(req)->reader, COMPONENTS_SETTING));
    json_t *list = json_array(), *component;
    const char *name;

    json_object_foreach (all, name, component)
        json_array_append_new(list, component_describe(req, name, component, repo, groups));
    return list;
}

void repositories_access(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_READ);
    struct role *roles;
    unsigned count;
    int64_t total;

    if (!repo)
        return;
    const json_t *groups = groups_of(req, repo);
    json_t *list = json_array();
    role_list(worker_of(req)->reader, &req->arena, &(struct role_query){ .limit = ROLES_MAX }, &roles, &count,
              &total);
    for (unsigned i = 0; i < count; i++)
        if (roles[i].enabled)
            json_array_append_new(list, role_describe(req, &roles[i], repo, groups));
    if (total > count)
        api_incomplete(req, "it covers only the first %d of %lld roles", ROLES_MAX, (long long)total);
    json_t *dormant = dormant_uses_find(worker_of(req)->reader, &req->arena, repo->name, clock_wall_ms());
    reply_json(req, 200,
               json_pack("{s:o, s:o, s:o, s:O, s:b}", "roles", list, "trust_rules",
                         trust_rules_describe(req, repo, groups), "components",
                         components_describe(req, repo, groups), "dormant", uses_hide(req, dormant),
                         "hasMore", total > count));
}
