/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the users, roles, privileges and selectors of Nexus. Its actions are finer than ours, so a
 * role gets one of our rights only if it has every action that the right includes.
 *
 * For each role, role_add collects the actions of its privileges and nested roles, by repository and path
 * pattern. part_grant then turns each set of actions into our permissions. */
#include <regex.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "src/cli/migrate/migrate.h"

#define SECURITY "/service/rest/v1/security"
enum { BROWSE = 1, READ = 2, ADD = 4, EDIT = 8, DELETE = 16, ALL = 31 };

struct access {
    struct migration *m;
    struct arena *arena;
    json_t *roles, *privileges, *selectors; /* by name */
};

/* What a role and the roles inside it may do. */
struct rights {
    const char *role;
    json_t *seen;    /* the roles, as a set */
    json_t *actions; /* {REPOSITORY: {PATTERN or "": bits}} */
    bool everything;
    unsigned administrative; /* the number of privileges that are not about content */
};

static json_t *by_name(struct access *x, const char *path, const char *key)
{
    json_t *list = old_get(x->m, x->arena, path), *named = json_in(x->arena, json_object()), *item;
    size_t i;

    json_array_foreach (list, i, item)
        json_object_set(named, json_get_text(item, key), item);
    return list ? named : NULL;
}

/* --- content selectors --- */

static const char *group_text(struct arena *a, const char *text, regmatch_t group)
{
    return group.rm_so < 0 ? "" : arena_strndup(a, text + group.rm_so, (size_t)(group.rm_eo - group.rm_so));
}

/* The patterns of a selector in repositories of this format. It knows alternatives of the form
 * `[format == "F" and] path =^ "/P"`, also with `==`. NULL: the expression has another form. */
static json_t *selector_patterns(struct arena *a, const char *expression, const char *format)
{
    static const char form[] =
        "^ *(format *== *\"([a-z0-9]+)\" *(and|&&) *)?path *(=\\^|==) *\"/([^\"*\\\\]*)\" *"
        "(or |\\|\\||$)";
    json_t *patterns = json_in(a, json_array());
    regmatch_t groups[7];
    regex_t term;

    check(regcomp(&term, form, REG_EXTENDED) == 0);
    while (*expression && regexec(&term, expression, 7, groups, 0) == 0) {
        const char *only = group_text(a, expression, groups[2]), *path = group_text(a, expression, groups[5]);
        bool is_prefix = strcmp(group_text(a, expression, groups[4]), "=^") == 0;
        if ((!*only || strcmp(only, format) == 0) && (*path || is_prefix))
            json_array_append_new(patterns, json_sprintf("%s%s", path, is_prefix && *path ? "**" : ""));
        expression += groups[0].rm_eo;
    }
    regfree(&term);
    return *expression ? NULL : patterns;
}

/* --- privileges --- */

static unsigned actions_of(const json_t *privilege)
{
    static const char *const words[] = { "BROWSE", "READ", "ADD", "EDIT", "DELETE" };
    const json_t *actions = json_object_get(privilege, "actions");
    unsigned bits = texts_have(actions, "ALL") ? ALL : 0;

    for (unsigned i = 0; i < sizeof words / sizeof *words; i++)
        bits |= texts_have(actions, words[i]) ? 1U << i : 0;
    return bits;
}

static const char *format_there(const json_t *entry)
{
    const struct format *format = format_of_type(entry_type(entry), NULL);

    return format ? format->clients->nexus : NULL;
}

static bool privilege_covers(const json_t *privilege, const char *key, const char *value)
{
    return strcmp(json_get_text(privilege, key), "*") == 0 ||
           strcmp(json_get_text(privilege, key), value) == 0;
}

static void actions_add(struct rights *r, const char *repository, const char *pattern, unsigned bits)
{
    if (!json_object_get(r->actions, repository))
        json_object_set_new(r->actions, repository, json_object());
    json_t *parts = json_object_get(r->actions, repository);
    json_object_set_new(parts, pattern,
                        json_integer(json_integer_value(json_object_get(parts, pattern)) | bits));
}

static void content_add(struct access *x, struct rights *r, const json_t *privilege, const char *expression)
{
    const json_t *entry, *pattern;
    size_t i, k;

    json_array_foreach (json_object_get(x->m->plan, "repositories"), i, entry) {
        const char *from = json_get_text(entry, "from"), *type = entry_type(entry),
                   *format = format_there(entry);
        format = format ? format : arena_strndup(x->arena, type, strcspn(type, "-"));
        if (!privilege_covers(privilege, "repository", from) ||
            !privilege_covers(privilege, "format", format))
            continue;
        const json_t *patterns = expression ? selector_patterns(x->arena, expression, format)
                                            : json_in(x->arena, json_pack("[s]", ""));
        if (!patterns)
            plan_leave(x->m, "content selector", json_get_text(privilege, "contentSelector"),
                       "only paths and their beginnings can be translated, not: %s", expression);
        json_array_foreach (patterns, k, pattern)
            actions_add(r, from, json_string_value(pattern), actions_of(privilege));
    }
}

static void privilege_add(struct access *x, struct rights *r, const json_t *privilege)
{
    const char *type = json_get_text(privilege, "type");
    const json_t *selector = json_object_get(x->selectors, json_get_text(privilege, "contentSelector"));

    if (strcmp(type, "wildcard") == 0 && strcmp(json_get_text(privilege, "pattern"), "nexus:*") == 0)
        r->everything = true;
    else if (strcmp(type, "repository-view") == 0)
        content_add(x, r, privilege, NULL);
    else if (strcmp(type, "repository-content-selector") == 0 && selector)
        content_add(x, r, privilege, json_get_text(selector, "expression"));
    else if (privilege && strcmp(json_get_text(privilege, "domain"), "search") != 0 &&
             strcmp(json_get_text(privilege, "domain"), "healthcheck") != 0)
        r->administrative++;
}

static void role_add(struct access *x, struct rights *r, const char *id)
{
    const json_t *role = id ? json_object_get(x->roles, id) : NULL, *name;
    size_t i;

    if (!role || json_object_get(r->seen, id))
        return;
    json_object_set_new(r->seen, id, json_true());
    json_array_foreach (json_object_get(role, "privileges"), i, name)
        privilege_add(x, r,
                      json_is_string(name) ? json_object_get(x->privileges, json_string_value(name)) : NULL);
    json_array_foreach (json_object_get(role, "roles"), i, name)
        role_add(x, r, json_string_value(name));
}

/* --- roles --- */

/* Nexus asks for EDIT at each PUT and for ADD at each POST, so the need depends on the format's client. */
static unsigned upload_needs(const json_t *entry)
{
    if (entry_is(entry, "docker"))
        return ADD | EDIT;
    return entry_is(entry, "deb") || entry_is(entry, "pypi") || entry_is(entry, "gem") ? ADD : EDIT;
}

static void part_grant(struct access *x, const struct rights *r, const char *ours, const json_t *entry,
                       const char *pattern, unsigned bits)
{
    const char *from = json_get_text(entry, "from");
    unsigned actions = bits & DELETE ? MAY_DELETE : 0;

    if ((bits & (READ | BROWSE)) == (READ | BROWSE))
        actions |= MAY_READ;
    else if (bits & (READ | BROWSE))
        plan_leave(x->m, "role", r->role,
                   "reading %s: it has only one of read and browse, and our read is both", from);
    if ((bits & upload_needs(entry)) == upload_needs(entry))
        actions |= MAY_WRITE;
    else if (bits & (ADD | EDIT) && entry_kind(entry) == ENTRY_HOSTED)
        plan_leave(x->m, "role", r->role,
                   "writing to %s: it has only one of add and edit, and clients need the other", from);
    if (!plan_grant(x->m, ours, entry, *pattern ? pattern : NULL, actions))
        plan_leave(x->m, "role", r->role, "the path %s in %s: write a pattern of package names instead",
                   pattern, from);
}

/* Plans the role `ours` with the rights of all of `ids`. `name` is for notes. */
static void role_plan(struct access *x, const char *name, const json_t *ids, const char *ours)
{
    struct rights r = { name, json_in(x->arena, json_object()), json_in(x->arena, json_object()), false, 0 };
    const char *from, *pattern;
    json_t *id, *parts, *bits;
    size_t i;

    json_array_foreach (ids, i, id)
        role_add(x, &r, json_string_value(id));
    if (r.everything && strcmp(ours, "anonymous") != 0) {
        plan_grant_everything(x->m, ours);
        return;
    }
    json_object_foreach (r.actions, from, parts)
        json_object_foreach (parts, pattern, bits)
            part_grant(x, &r, ours, plan_entry(x->m, from), pattern,
                       (unsigned)(json_integer_value(bits) | json_integer_value(json_object_get(parts, ""))));
    if (r.administrative || r.everything)
        plan_leave(x->m, "role", name, "its privileges for administration have no exact equal here");
}

/* --- users --- */

static void user_plan(struct access *x, const json_t *user, const json_t *anonymous)
{
    const char *name = json_get_text(user, "userId");
    const json_t *ids = json_object_get(user, "roles"), *id;
    const char *status = json_get_text(user, "status");
    bool active = strcasecmp(status, "active") == 0 || strcasecmp(status, "changepassword") == 0;
    size_t i;

    if (strcmp(name, json_get_text(anonymous, "userId")) == 0) {
        if (active && json_is_true(json_object_get(anonymous, "enabled")))
            role_plan(x, "anonymous", ids, "anonymous");
        return;
    }
    plan_fields(x->m, "user", name, user,
                "userId emailAddress status roles firstName lastName source readOnly");
    json_t *roles = json_array();
    json_array_foreach (ids, i, id)
        if (json_is_string(id))
            json_array_append_new(roles, json_string(plan_role_name(x->m, json_string_value(id))));
    plan_account(x->m, "users", name, json_get_text(user, "emailAddress"), roles, active);
}

bool nexus_access_plan(struct migration *m)
{
    struct access x = { .m = m, .arena = &m->cli->arena };
    json_t *users = old_get(m, x.arena, SECURITY "/users?source=default"), *item;
    const json_t *anonymous = old_get(m, x.arena, SECURITY "/anonymous");
    const char *id;
    size_t i;

    x.roles = by_name(&x, SECURITY "/roles", "id");
    x.privileges = by_name(&x, SECURITY "/privileges", "name");
    x.selectors = by_name(&x, SECURITY "/content-selectors", "name");
    if (!users || !anonymous || !x.roles || !x.privileges || !x.selectors)
        return false;
    json_object_foreach (x.roles, id, item)
        role_plan(&x, id, json_in(x.arena, json_pack("[s]", id)), plan_role_name(m, id));
    json_array_foreach (users, i, item)
        user_plan(&x, item, anonymous);
    const json_t *directories = old_try(m, x.arena, SECURITY "/ldap");
    json_array_foreach (directories, i, item)
        plan_leave(
            m, "LDAP server", json_get_text(item, "name"),
            "its password cannot be read; add it as a sign-in provider, and map its groups to the roles");
    plan_leave(m, "tokens and API keys", "", "they cannot be read; users make new ones");
    return true;
}
