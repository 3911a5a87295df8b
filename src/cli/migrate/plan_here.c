/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a plan against this server with requests that only read: its types of repositories and their keys,
 * its storages, and the names that exist. The server judges all other values only when `run` saves them. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/migrate/migrate.h"

/* NULL: it does not exist, or the request failed; that error was printed and counted. */
static json_t *here_get(struct migration *m, const char *collection, const char *name, const char *rest)
{
    struct arena *a = &m->cli->arena;
    struct answer r = api_ask(m->cli, a, NULL, cli_path(m->cli, collection, name, rest), NULL);
    json_t *found = answer_json(a, &r);

    if (!found && r.status != 404)
        migration_fail(m, "%s/%s%s: %s", collection, name, rest, answer_error(a, &r));
    return found;
}

static const json_t *item_named(const json_t *items, const char *name)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        if (strcmp(json_get_text(json_array_get(items, i), "name"), name) == 0)
            return json_array_get(items, i);
    return NULL;
}

/* Joins texts, or the names of objects. */
static const char *names_text(struct arena *a, const json_t *items)
{
    struct strbuf text = strbuf_in(a);
    const json_t *item;
    size_t i;

    json_array_foreach (items, i, item)
        strbuf_printf(&text, "%s%s", i ? ", " : "",
                      json_is_string(item) ? json_string_value(item) : json_get_text(item, "name"));
    return text.text;
}

/* --- repositories --- */

/* `inside`: "" for the whole configuration, or the name of a nested object with a dot, such as "cache.". */
static void keys_check(struct migration *m, const json_t *entry, const json_t *fields, json_t *object,
                       const char *inside)
{
    struct arena *a = &m->cli->arena;
    const char *name = json_get_text(entry, "name"), *member;
    json_t *value;

    json_object_foreach (object, member, value) {
        const char *key = arena_printf(a, "%s%s", inside, member);
        const json_t *field = item_named(fields, key), *words = json_object_get(field, "values");
        if (!field && json_object_size(value))
            keys_check(m, entry, fields, value, arena_printf(a, "%s.", key));
        else if (!field && strcmp(key, "type") != 0)
            migration_fail(m, "%s: unknown key \"%s\" in \"repo\"; `pantera repo types %s` lists the keys",
                           name, key, entry_type(entry));
        else if (words &&
                 !(json_is_string(value) && texts_have(words, typed_word(a, json_string_value(value)))))
            migration_fail(m, "%s: \"%s\" must be one of: %s", name, key, names_text(a, words));
    }
}

static void config_check(struct migration *m, const json_t *entry)
{
    const char *name = json_get_text(entry, "name"), *type = entry_type(entry);
    const json_t *described = name_valid(type) ? here_get(m, "repository-types", type, "") : NULL;
    const json_t *fields = json_object_get(described, "fields"), *field;
    json_t *config = json_object_get(entry, "repo");
    size_t i;

    if (!fields) {
        migration_fail(m, "%s: there is no repository type '%s'; `pantera repo types` lists them", name,
                       type);
        return;
    }
    keys_check(m, entry, fields, config, "");
    json_array_foreach (fields, i, field)
        if (json_is_true(json_object_get(field, "required")) &&
            !json_object_get(config, json_get_text(field, "name")))
            migration_fail(m, "%s: \"%s\" is missing in \"repo\"", name, json_get_text(field, "name"));
}

static void references_check(struct migration *m, const json_t *entry, const json_t *storages)
{
    const json_t *config = json_object_get(entry, "repo"), *member;
    const char *name = json_get_text(entry, "name"),
               *storage = json_string_value(json_object_get(config, "storage"));
    size_t i;

    if (storage && !item_named(storages, storage) &&
        !item_named(here_get(m, "repositories", name, "/storages"), storage))
        migration_fail(m, "%s: there is no storage '%s'; the storages are %s", name, storage,
                       names_text(&m->cli->arena, storages));
    json_array_foreach (json_object_get(config, "members"), i, member) {
        const char *text = json_string_value(member);
        if (text && !item_named(json_object_get(m->plan, "repositories"), text) &&
            !here_get(m, "repositories", text, ""))
            migration_fail(m, "%s: the member %s is neither in the plan nor here", name, text);
    }
}

static void name_check(struct migration *m, const json_t *entry)
{
    struct arena *a = &m->cli->arena;
    const json_t *found = here_get(m, "repositories", json_get_text(entry, "name"), "");
    const char *clash = found ? entry_type_clash(a, entry, found) : NULL;
    struct why why = { "" };

    if (clash)
        migration_fail(m, "%s", clash);
    else if (found)
        difference_say(entry_difference(a, entry, found));
    else if (repo_name_check(json_get_text(entry, "name"), &why))
        migration_fail(m, "%s", why.text);
}

/* --- roles and accounts --- */

static void accounts_check(struct migration *m, const char *list, const char *collection)
{
    const json_t *account, *role;
    size_t i, k;

    json_array_foreach (json_object_get(m->plan, list), i, account) {
        const char *name = json_get_text(account, "name");
        const json_t *found = name_valid(name) ? here_get(m, collection, name, "") : NULL;
        if (found)
            difference_say(account_difference(&m->cli->arena, collection, account, found));
        json_array_foreach (json_object_get(account, "roles"), k, role) {
            const char *text = json_string_value(role);
            if (!json_object_get(json_object_get(m->plan, "roles"), text) && !here_get(m, "roles", text, ""))
                migration_fail(m, "%s: the role %s is neither in the plan nor here", name, text);
        }
    }
}

void plan_check_here(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    const json_t *storages = api_get(m->cli, a, "/storages");
    const char *name;
    json_t *value;
    size_t i;

    if (!storages) {
        m->failed++;
        return;
    }
    json_array_foreach (json_object_get(m->plan, "repositories"), i, value) {
        name_check(m, value);
        config_check(m, value);
        references_check(m, value, storages);
    }
    json_object_foreach (json_object_get(m->plan, "roles"), name, value) {
        const json_t *found = here_get(m, "roles", name, "");
        /* Each run adds to the role anonymous, so a difference there is no news. */
        if (found && strcmp(name, "anonymous") != 0)
            difference_say(role_difference(a, name, value, found));
    }
    accounts_check(m, "users", "users");
    accounts_check(m, "service_accounts", "service-accounts");
}
