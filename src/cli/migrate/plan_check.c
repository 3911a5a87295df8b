/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the form of a plan that the operator has edited. The steps read a value of a wrong type as an empty
 * one, so they would drop it silently. plan_here.c checks what depends on the server. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/migrate/migrate.h"

enum kind { TEXT, NAME, PERIOD, SWITCH, NUMBER, OBJECT, LIST, TEXTS };

static const char *const expected[] = {
    [TEXT] = "a quoted string",
    [NAME] = "a non-empty name in quotes that does not contain / \\ % ? # :",
    [PERIOD] = "a duration like \"30d\", or null",
    [SWITCH] = "true or false, without quotes",
    [NUMBER] = "a whole number",
    [OBJECT] = "an object in { }",
    [LIST] = "a list in [ ]",
    [TEXTS] = "a list of strings like [\"a\", \"b\"]",
};

/* A table of keys ends with a row of zeros. */
struct key {
    const char *name;
    enum kind kind;
    bool required;
};

static const struct key plan_keys[] = {
    { "source", OBJECT, true },     { "passwords", PERIOD, false },
    { "repositories", LIST, true }, { "roles", OBJECT, false },
    { "users", LIST, false },       { "service_accounts", LIST, false },
    { "not_carried", LIST, false }, { "accepted", TEXTS, false },
    { "as_read", OBJECT, false },   { 0 },
};
static const struct key source_keys[] = {
    { "kind", TEXT, true },       { "url", TEXT, true },    { "user", TEXT, false },
    { "auth_host", TEXT, false }, { "only", TEXTS, false }, { 0 },
};
static const struct key entry_keys[] = {
    { "from", TEXT, true },      { "name", NAME, true },          { "copy", SWITCH, true },
    { "repo", OBJECT, true },    { "files", NUMBER, false },      { "bytes", NUMBER, false },
    { "images", NUMBER, false }, { "image_names", TEXTS, false }, { 0 },
};
/* The name of an account is a text, because one that the server refuses must not stop the whole plan. */
static const struct key account_keys[] = {
    { "name", TEXT, true },
    { "email", TEXT, false },
    { "roles", TEXTS, true },
    { "enabled", SWITCH, false },
    { 0 },
};

static bool has_kind(const json_t *value, enum kind kind)
{
    switch (kind) {
    case TEXT: return json_is_string(value);
    case NAME: return json_is_string(value) && name_valid(json_string_value(value));
    case PERIOD: return json_is_string(value) || json_is_null(value);
    case SWITCH: return json_is_boolean(value);
    case NUMBER: return json_is_integer(value);
    case OBJECT: return json_is_object(value);
    case LIST: return json_is_array(value);
    case TEXTS: break;
    }
    for (size_t i = 0; i < json_array_size(value); i++)
        if (!json_is_string(json_array_get(value, i)))
            return false;
    return json_is_array(value);
}

static const char *unknown_key_mistake(struct arena *a, const char *name, const struct key *keys)
{
    struct strbuf known = strbuf_in(a);

    for (const struct key *key = keys; key->name; key++) {
        if (strcmp(key->name, name) == 0)
            return NULL;
        strbuf_printf(&known, "%s%s", key == keys ? "" : ", ", key->name);
    }
    return arena_printf(a, "unknown key \"%s\"; valid keys are %s", name, known.text);
}

static const char *object_mistake(struct arena *a, json_t *object, const struct key *keys)
{
    const char *name, *mistake;
    json_t *value;

    if (!json_is_object(object))
        return arena_printf(a, "expected %s", expected[OBJECT]);
    json_object_foreach (object, name, value)
        if ((mistake = unknown_key_mistake(a, name, keys)))
            return mistake;
    for (const struct key *key = keys; key->name; key++) {
        value = json_object_get(object, key->name);
        if (value ? !has_kind(value, key->kind) : key->required)
            return arena_printf(a, "\"%s\" %s %s", key->name, value ? "must be" : "is missing; it must be",
                                expected[key->kind]);
    }
    return NULL;
}

/* `noun` is what the message calls an item of the plan's `list`. `names` is the set of the names so far. */
static const char *list_mistake(const struct migration *m, struct arena *a, const char *list,
                                const char *noun, const struct key *keys, json_t *names)
{
    json_t *item;
    size_t i;

    json_array_foreach (json_object_get(m->plan, list), i, item) {
        const char *mistake = object_mistake(a, item, keys), *name = json_get_text(item, "name");
        if (!mistake && json_object_get(names, name))
            mistake = "duplicate name in the plan; remove or rename one of the entries";
        json_object_set_new(names, name, json_true());
        if (mistake && *name)
            return arena_printf(a, "%s %zu (%s): %s", noun, i + 1, name, mistake);
        if (mistake)
            return arena_printf(a, "%s %zu: %s", noun, i + 1, mistake);
    }
    return NULL;
}

static const char *roles_mistake(const struct migration *m, struct arena *a)
{
    const char *name;
    json_t *permissions;

    json_object_foreach (json_object_get(m->plan, "roles"), name, permissions)
        if (!json_is_object(permissions))
            return arena_printf(a, "role %s: expected permissions like {\"REPOSITORY\": [\"read\"]}", name);
    return NULL;
}

static const char *image_names_mistake(const struct migration *m, const json_t *entry)
{
    const json_t *names = json_object_get(entry, "image_names");

    if (names && (!entry_is(entry, "docker") || !m->server->has_catalog))
        return "has no effect for this type of repository or source server; remove it";
    if (names && !json_array_size(names))
        return "is empty; list the images, remove the key to copy all of them, or set \"copy\": false";
    return NULL;
}

static const char *copies_mistake(const struct migration *m, struct arena *a)
{
    json_t *entry;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, entry) {
        const struct format *format = migrated_format(entry_type(entry));
        bool possible =
            format && !format->clients->no_copy && (m->server->files || entry_is(entry, "docker"));
        if (json_is_true(json_object_get(entry, "copy")) && !possible)
            return arena_printf(a,
                                "%s: cannot copy files into a repository of type '%s'; set \"copy\": false",
                                json_get_text(entry, "name"), entry_type(entry));
        const char *mistake = image_names_mistake(m, entry);
        if (mistake)
            return arena_printf(a, "%s: \"image_names\" %s", json_get_text(entry, "name"), mistake);
    }
    return NULL;
}

static const char *passwords_mistake(const struct migration *m, struct arena *a)
{
    const char *period = json_string_value(json_object_get(m->plan, "passwords"));
    struct why why = { "" };
    int64_t period_ms;

    if (period && typed_duration_check("passwords", period, 1000, LIMIT_OLD_SERVER_MS, &period_ms, &why))
        return arena_strdup(a, why.text);
    if (m->server->password_path)
        return NULL;
    if (json_array_size(json_object_get(m->plan, "users")))
        return "this type of source server cannot check passwords, so \"users\" must be empty; add the users "
               "with `pantera user create`";
    return period ? "this type of source server cannot check passwords; set \"passwords\": null" : NULL;
}

const char *plan_mistake(const struct migration *m, struct arena *a)
{
    json_t *repositories = json_in(a, json_object()), *accounts = json_in(a, json_object());
    const char *mistake;

    if ((mistake = object_mistake(a, m->plan, plan_keys)))
        return mistake;
    if ((mistake = object_mistake(a, json_object_get(m->plan, "source"), source_keys)))
        return arena_printf(a, "source: %s", mistake);
    if (!m->server)
        return "source: \"kind\" must be nexus, artifactory, harbor or oci";
    if ((mistake = list_mistake(m, a, "repositories", "repository", entry_keys, repositories)) ||
        (mistake = list_mistake(m, a, "users", "user", account_keys, accounts)) ||
        (mistake = list_mistake(m, a, "service_accounts", "service account", account_keys, accounts)) ||
        (mistake = roles_mistake(m, a)) || (mistake = passwords_mistake(m, a)))
        return mistake;
    return copies_mistake(m, a);
}
