/* SPDX-License-Identifier: Apache-2.0 */
/* Knows where roles, trust rules, components and providers name repositories (grant_holder.h). */
#include "storage/meta/accounts/grant_holder.h"

#include <fnmatch.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/accounts/project.h"
#include "pantera/meta/setting.h"
#include "storage/meta/sql.h"

/* --- sections: objects with the keys REPOSITORY and REPOSITORY/PATTERN. "" is the document itself. --- */

#define BASIC_SECTION "adapter_basic_permissions"

/* At the top of a role, such a key is a type of permissions, even if a repository has that name. */
static bool is_permission_type(const char *key)
{
    return strcmp(key, "all_permission") == 0 || fnmatch("*_permissions", key, FNM_PATHNAME) == 0;
}

/* Each grant is [section, "" or "/PATTERN", actions]. */
static void section_take(json_t *document, const char *section, const char *repo, json_t *grants)
{
    json_t *keys = *section ? json_object_get(document, section) : document, *actions;
    size_t length = strlen(repo);
    const char *key;
    void *next;

    json_object_foreach_safe (keys, next, key, actions) {
        bool names_it = strncmp(key, repo, length) == 0 && (!key[length] || key[length] == '/');
        if (!names_it || *key == '*' || (!*section && is_permission_type(key)))
            continue;
        json_array_append_new(grants, json_pack("[s, s, O]", section, key + length, actions));
        json_object_del(keys, key);
    }
}

/* `actions` is a list of words, or for images an object of such lists. */
/* NOLINTNEXTLINE(misc-no-recursion): two levels */
static void actions_add(json_t *parent, const char *key, json_t *actions)
{
    json_t *present = json_object_get(parent, key), *item;
    const char *image;
    size_t i;

    if (!present) {
        json_object_set_new(parent, key, json_deep_copy(actions));
        return;
    }
    json_object_foreach (actions, image, item)
        actions_add(present, image, item);
    json_array_foreach (actions, i, item)
        if (!json_has_text(present, json_string_value(item)))
            json_array_append(present, item);
}

static void sections_give(struct arena *a, json_t *document, const char *repo, const json_t *grants)
{
    const json_t *grant;
    size_t i;

    json_array_foreach (grants, i, grant) {
        const char *section = json_string_value(json_array_get(grant, 0));
        const char *key = arena_printf(a, "%s%s", repo, json_string_value(json_array_get(grant, 1)));
        if (!*section && is_permission_type(key))
            section = BASIC_SECTION;
        if (*section && !json_object_get(document, section))
            json_object_set_new(document, section, json_object());
        actions_add(*section ? json_object_get(document, section) : document, key, json_array_get(grant, 2));
    }
}

static void role_take(json_t *permissions, const char *repo, json_t *grants)
{
    section_take(permissions, "", repo, grants);
    section_take(permissions, BASIC_SECTION, repo, grants);
    section_take(permissions, "docker_repository_permissions", repo, grants);
    section_take(permissions, "docker_registry_permissions", repo, grants);
}

static void trust_rule_take(json_t *config, const char *repo, json_t *grants)
{
    section_take(config, "repositories", repo, grants);
}

/* --- components: {"rpm": REPOSITORY, ..., "visibility"}. Each grant is such a key. --- */

static void component_take(json_t *component, const char *repo, json_t *grants)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe (component, next, key, value) {
        if (strcmp(key, "visibility") == 0 || strcmp(json_get_text(component, key), repo) != 0)
            continue;
        json_array_append_new(grants, json_string(key));
        json_object_del(component, key);
    }
}

static void component_give(struct arena *a, json_t *component, const char *repo, const json_t *grants)
{
    for (size_t i = 0; i < json_array_size(grants); i++)
        json_object_set_new(component, json_string_value(json_array_get(grants, i)), json_string(repo));
}

/* --- providers: "group-roles" and "default-role" can name the roles of a project. Each grant is
 * [group, level], where the group null stands for "default-role". --- */

/* True if `role` belongs to the project. The grant is then appended. */
static bool project_role_take(const json_t *role, const char *project, const char *group, json_t *grants)
{
    struct project_member parsed;
    struct arena a;

    arena_init(&a);
    bool belongs = json_is_string(role) && project_of_role(&a, json_string_value(role), &parsed) &&
                   strcmp(parsed.project, project) == 0;
    if (belongs)
        json_array_append_new(grants, json_pack("[s?, s]", group, project_levels[parsed.level]));
    arena_release(&a);
    return belongs;
}

/* "group-roles" is an object or an array of objects. Returns NULL after the last one. */
static json_t *group_map_at(const json_t *config, size_t index)
{
    json_t *maps = json_object_get(config, "group-roles");

    return json_is_object(maps) && index == 0 ? maps : json_array_get(maps, index);
}

/* A group keeps its entry, so that sign-ins still replace roles, and its users get no default role. */
static void provider_take(json_t *config, const char *repo, json_t *grants)
{
    const char *group;
    json_t *map, *roles;

    for (size_t m = 0; (map = group_map_at(config, m)); m++)
        json_object_foreach (map, group, roles) {
            for (size_t i = json_array_size(roles); i-- > 0;)
                if (project_role_take(json_array_get(roles, i), repo, group, grants))
                    json_array_remove(roles, i);
            if (project_role_take(roles, repo, group, grants))
                json_object_set_new(map, group, json_array());
        }
    if (project_role_take(json_object_get(config, "default-role"), repo, NULL, grants))
        json_object_del(config, "default-role");
}

/* A group whose entry has been removed meanwhile gets nothing. */
static void group_role_add(json_t *config, const char *group, const char *role)
{
    json_t *map;

    for (size_t m = 0; (map = group_map_at(config, m)); m++) {
        json_t *roles = json_object_get(map, group);
        if (!roles)
            continue;
        if (json_is_string(roles))
            json_object_set_new(map, group, json_pack("[O, s]", roles, role));
        else if (json_array_size(roles) == 0)
            json_object_set_new(map, group, json_string(role));
        else if (!json_has_text(roles, role))
            json_array_append_new(roles, json_string(role));
        return;
    }
}

static void provider_give(struct arena *a, json_t *config, const char *repo, const json_t *grants)
{
    const json_t *grant;
    size_t i;

    json_array_foreach (grants, i, grant) {
        const char *group = json_string_value(json_array_get(grant, 0));
        const char *role =
            arena_printf(a, "project/%s/%s", repo, json_string_value(json_array_get(grant, 1)));
        if (group)
            group_role_add(config, group, role);
        else if (!json_object_get(config, "default-role"))
            json_object_set_new(config, "default-role", json_string(role));
    }
}

/* --- the table --- */

#define COMPONENTS " FROM setting s, json_each(s.value) c WHERE s.name = '" COMPONENTS_SETTING "' "

const struct holder_kind holder_kinds[] = {
    {
        .name = HOLDER_ROLE,
        .plural = "roles",
        /* project.c maintains the roles of projects. */
        .candidates =
            "SELECT name, permissions FROM role WHERE instr(permissions, ?1) AND name NOT GLOB 'project/*'",
        .read = "SELECT permissions FROM role WHERE name = ?1",
        .write = "UPDATE role SET permissions = ?2 WHERE name = ?1",
        .take = role_take,
        .give = sections_give,
    },
    {
        .name = HOLDER_TRUST_RULE,
        .plural = "trust_rules",
        .candidates = "SELECT name, config FROM trust_rule WHERE instr(config, ?1)",
        .read = "SELECT config FROM trust_rule WHERE name = ?1",
        .write = "UPDATE trust_rule SET config = ?2 WHERE name = ?1",
        .take = trust_rule_take,
        .give = sections_give,
    },
    {
        .name = HOLDER_COMPONENT,
        .plural = "components",
        .candidates = "SELECT c.key, c.value" COMPONENTS "AND instr(c.value, ?1)",
        .read = "SELECT c.value" COMPONENTS "AND c.key = ?1",
        .write = "UPDATE setting SET value = json_set(value, printf('$.\"%s\"', ?1), json(?2)) "
                 "WHERE name = '" COMPONENTS_SETTING "'",
        .take = component_take,
        .give = component_give,
    },
    {
        .name = HOLDER_PROVIDER,
        .plural = "providers",
        .candidates = "SELECT type, config FROM auth_provider WHERE instr(config, ?1)",
        .read = "SELECT config FROM auth_provider WHERE type = ?1",
        .write = "UPDATE auth_provider SET config = ?2, updated_ms = updated_ms + 1 WHERE type = ?1",
        .object = "SELECT id FROM auth_provider WHERE type = ?1",
        .take = provider_take,
        .give = provider_give,
    },
    { 0 },
};

const struct holder_kind *holder_kind_find(const char *name)
{
    for (const struct holder_kind *kind = holder_kinds; kind->name; kind++)
        if (strcmp(kind->name, name) == 0)
            return kind;
    return NULL;
}

struct holder *holders_find(struct meta_reader *r, struct arena *a, const struct holder_kind *kind,
                            const char *repo)
{
    struct holder *holders = NULL;
    unsigned count = 0;

    struct sql *q = sql_query(r, kind->candidates, repo);
    while (sql_row(q)) {
        struct holder holder = { .name = sql_str(q, 0, a),
                                 .document = json_in(a, json_loads(sql_str(q, 1, NULL), 0, NULL)),
                                 .grants = json_in(a, json_array()) };
        kind->take(holder.document, repo, holder.grants);
        if (json_array_size(holder.grants) == 0)
            continue;
        holders = arena_grow(a, holders, count, sizeof *holders);
        holders[count++] = holder;
    }
    sql_end(q);
    holders = arena_grow(a, holders, count, sizeof *holders);
    holders[count] = (struct holder){ 0 };
    return holders;
}
