/* SPDX-License-Identifier: Apache-2.0 */
/* Creates the repositories, roles and users of the plan. What exists changes only with --replace,
 * so a later run does not undo the operator's changes. */
#include <string.h>

#include "src/cli/migrate/migrate.h"

enum outcome { REFUSED, EXISTS, WRITTEN };

static bool succeeded(struct migration *m, const char *method, const char *path, json_t *body)
{
    struct answer r = api_ask(m->cli, &m->cli->arena, method, path, body);

    if (r.status / 100 != 2)
        migration_fail(m, "%s: %s", path + 1, answer_error(&m->cli->arena, &r));
    else if (r.size)
        cli_warn(m->cli,
                 json_object_get(json_in(&m->cli->arena, json_loadb(r.body, r.size, 0, NULL)), "warnings"));
    return r.status / 100 == 2;
}

/* Takes `body`. With EXISTS, *ret_found is what the server has. */
static enum outcome create(struct migration *m, const char *path, json_t *body, bool replace,
                           json_t **ret_found)
{
    struct arena *a = &m->cli->arena;
    struct answer r = api_ask(m->cli, a, NULL, path, NULL);

    json_in(a, body);
    *ret_found = answer_json(a, &r);
    if (*ret_found && !replace)
        return EXISTS;
    if (!*ret_found && r.status != 404) {
        migration_fail(m, "%s: %s", path + 1, answer_error(a, &r));
        return REFUSED;
    }
    if (!succeeded(m, "PUT", path, json_incref(body)))
        return REFUSED;
    if (!m->cli->json)
        cli_print_line(arena_printf(a, "%s %s", *ret_found ? "replaced" : "created", path + 1));
    return WRITTEN;
}

static bool replacing(const struct migration *m)
{
    return cli_option(m->cli, "replace") != NULL;
}

/* --- repositories --- */

bool entry_create(struct migration *m, const json_t *entry)
{
    const char *name = json_get_text(entry, "name");
    json_t *found;
    enum outcome outcome =
        create(m, cli_path(m->cli, "repositories", name, ""),
               json_pack("{s:O}", "repo", json_object_get(entry, "repo")), replacing(m), &found);

    if (outcome != EXISTS)
        return outcome == WRITTEN;
    const char *clash = entry_type_clash(&m->cli->arena, entry, found);
    if (clash) {
        migration_fail(m, "%s", clash);
        return false;
    }
    if (entry_is_closed(entry)) /* entry_copy sets this key in any case */
        json_object_set_new(json_object_get(found, "repo"), "write_policy", json_string("never"));
    difference_say(entry_difference(&m->cli->arena, entry, found));
    return true;
}

/* Creates a group after the groups among its members. */
static void group_create(struct migration *m, const json_t *group, json_t *seen)
{
    const json_t *members = json_object_get(json_object_get(group, "repo"), "members"), *entry;
    size_t i;

    if (entry_kind(group) != ENTRY_GROUP || json_object_get(seen, json_get_text(group, "name")))
        return;
    json_object_set_new(seen, json_get_text(group, "name"), json_true());
    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry)
        if (texts_have(members, json_get_text(entry, "name")))
            group_create(m, entry, seen);
    (void)entry_create(m, group); /* it counts its errors */
}

void groups_create(struct migration *m)
{
    json_t *seen = json_in(&m->cli->arena, json_object()), *entry;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry)
        if (entry_chosen(m, json_get_text(entry, "name")))
            group_create(m, entry, seen);
}

/* --- roles --- */

/* Adds to the built-in role. Enabling it must not open anything that the plan does not name. */
static void anonymous_extend(struct migration *m, json_t *permissions)
{
    json_t *role = api_get(m->cli, &m->cli->arena, "/roles/anonymous"),
           *has = json_object_get(role, "permissions");
    bool enabled = json_is_true(json_object_get(role, "enabled"));
    json_t *all = json_in(&m->cli->arena, json_deep_copy(permissions));

    json_object_update_missing(all, has);
    if (!role)
        m->failed++;
    else if (!enabled && json_object_size(has))
        migration_fail(m, "the anonymous role is disabled in Pantera but has permissions; either remove "
                          "those permissions, enable the role, or remove the role from the plan");
    else if (!json_equal(all, has) && (enabled || succeeded(m, "POST", "/roles/anonymous/enable", NULL)))
        (void)succeeded(m, "PUT", "/roles/anonymous", json_pack("{s:O}", "permissions", all));
}

/* False: the role is not there as planned, so it must not be given to anybody. */
static bool role_create(struct migration *m, const char *name, json_t *permissions)
{
    json_t *found;
    enum outcome outcome = create(m, cli_path(m->cli, "roles", name, ""),
                                  json_pack("{s:O}", "permissions", permissions), replacing(m), &found);

    if (outcome == EXISTS && !json_equal(json_object_get(found, "permissions"), permissions)) {
        migration_fail(m,
                       "the role %s already exists in Pantera with different permissions; change the plan, "
                       "or use --replace",
                       name);
        return false;
    }
    return outcome != REFUSED;
}

/* --- users --- */

json_t *account_body(const char *collection, const json_t *account)
{
    json_t *body = json_pack("{s:O*, s:O*}", "roles", json_object_get(account, "roles"), "email",
                             json_object_get(account, "email"));

    if (strcmp(collection, "users") == 0)
        json_object_set_new(body, "password_at_old_server", json_true());
    return body;
}

static void account_create(struct migration *m, const char *collection, const json_t *account,
                           const json_t *bad_roles)
{
    const char *name = json_get_text(account, "name");
    json_t *roles = json_object_get(account, "roles"), *role, *found;
    bool enabled = !json_is_false(json_object_get(account, "enabled"));
    size_t i;

    json_array_foreach (roles, i, role)
        if (json_is_string(role) && texts_have(bad_roles, json_string_value(role))) {
            migration_fail(m, "skipped %s because of a problem with the role %s", name,
                           json_string_value(role));
            return;
        }
    /* A disabled account gets its roles last, so that a killed run never leaves it with rights. */
    const char *path = cli_path(m->cli, collection, name, "");
    json_t *body = account_body(collection, account);
    if (!enabled)
        json_object_del(body, "roles");
    enum outcome outcome = create(m, path, body, false, &found);
    if (outcome == EXISTS)
        difference_say(account_difference(&m->cli->arena, collection, account, found));
    if (outcome == WRITTEN && !enabled &&
        succeeded(m, "POST", cli_path(m->cli, "users", name, "/disable"), NULL))
        (void)succeeded(m, "PUT", path, json_pack("{s:O*}", "roles", roles));
}

int passwords_period_set(struct cli *cli, const char *url, const char *period)
{
    return cli_do(cli, "PUT", "/old-server", json_pack("{s:s, s:s}", "url", url, "period", period));
}

/* Begins the period once. False: users must not be created, because another server would vouch for them. */
static bool passwords_begin(struct migration *m)
{
    const char *period = json_string_value(json_object_get(m->plan, "passwords"));
    const json_t *now = api_get(m->cli, &m->cli->arena, "/old-server");
    const char *url = arena_printf(&m->cli->arena, "%s%s", m->url, m->server->password_path);
    bool same = strcmp(json_get_text(now, "url"), url) == 0;
    bool taken =
        !same && *json_get_text(now, "url") &&
        (json_is_true(json_object_get(now, "active")) || json_array_size(json_object_get(now, "waiting")));

    if (now && !taken && !period && !json_is_true(json_object_get(now, "active")))
        cli_say("\"passwords\" is null in the plan, so new users cannot sign in until you set their "
                "passwords with `pantera user passwd NAME`");
    if (taken)
        migration_fail(
            m,
            "users from an earlier migration still sign in with their passwords from %s. Run `pantera "
            "migrate passwords --end`, then set passwords for the remaining users or disable them",
            json_get_text(now, "url"));
    else if (!now || (!same && period && passwords_period_set(m->cli, url, period) != CLI_OK))
        m->failed++;
    else
        return true;
    return false;
}

void accounts_create(struct migration *m)
{
    json_t *bad_roles = json_in(&m->cli->arena, json_array()), *users = json_object_get(m->plan, "users"),
           *value;
    const char *name;
    size_t i;

    json_object_foreach (json_object_get(m->plan, "roles"), name, value)
        if (strcmp(name, "anonymous") == 0)
            anonymous_extend(m, value);
        else if (!role_create(m, name, value))
            json_array_append_new(bad_roles, json_string(name));
    if (json_array_size(users) && passwords_begin(m))
        json_array_foreach (users, i, value)
            account_create(m, "users", value, bad_roles);
    json_array_foreach (json_object_get(m->plan, "service_accounts"), i, value)
        account_create(m, "service-accounts", value, bad_roles);
}
