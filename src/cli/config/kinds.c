/* SPDX-License-Identifier: Apache-2.0 */
/* The table of the kinds of objects, and how their form in a document differs from that in the API. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/threat_label.h"
#include "src/cli/config/config.h"

/* --- blocks and exemptions --- */

static const char *const block_subject_keys[] = {
    "format", "package", "versions", "digest", "upstream", NULL
};

static const char *block_identify(struct arena *a, const json_t *value, struct why *why)
{
    const char *format = json_string_value(json_object_get(value, "format"));
    const char *package = json_string_value(json_object_get(value, "package"));
    json_t *args = json_in(a, json_deep_copy(value)), *named = NULL;
    struct block_subject subject;

    if (package && format_written_subject(a, format, package, &named, why) != OK)
        return NULL;
    if (json_object_get(named, "versions") && json_is_string(json_object_get(value, "versions"))) {
        fail(why, ERR_BAD_REQUEST, "the package URL already includes a version; specify it only once");
        return NULL;
    }
    json_object_update(args, named);
    if (block_subject_read(a, args, &subject, why) != OK)
        return NULL;
    if (!package)
        return subject.package;
    return arena_printf(a, "%s:%s@%s", subject.kind, subject.key, subject.versions);
}

/* Feeds and indicators have a colon in their name, which no user has. */
static bool block_is_configuration(const json_t *listed)
{
    return !strchr(json_get_text(listed, "created_by"), ':');
}

/* An exemption is the API's exception of the kind `package`. The exemption 3 has the ID "p3". */
static bool exemption_from_api(json_t *listed)
{
    if (strcmp(json_get_text(listed, "kind"), "package") != 0)
        return false;
    const char *version = json_string_at(listed, "version");
    json_int_t number = strtoll(json_get_text(listed, "id") + strlen("p"), NULL, 10);

    json_object_update_new(listed,
                           json_pack("{s:I, s:s, s:s}", "id", number, "package",
                                     json_get_text(listed, "subject"), "version", version ? version : "*"));
    return true;
}

static void exemption_to_api(json_t *body)
{
    json_object_set_new(body, "kind", json_string("package"));
    json_object_set(body, "subject", json_object_get(body, "package"));
    json_object_del(body, "package");
}

static const char *exemption_identify(struct arena *a, const json_t *value, struct why *why)
{
    const char *package = json_get_text(value, "package"), *version = json_get_text(value, "version");
    const char *repo = json_get_text(value, "repo");

    if (*package)
        return arena_printf(a, "%s@%s in %s", package, *version ? version : "*",
                            *repo ? repo : "every proxy");
    fail(why, ERR_BAD_REQUEST, "'package' is required");
    return NULL;
}

/* A document must stay valid when the time has passed, and the server has forgotten the object. */
static void expiry_prepare(struct config_run *run, struct config_item *o)
{
    const char *expires = json_string_value(json_object_get(o->wanted, "expires"));
    int64_t until_ms = 0;
    char text[32];

    if (!expires)
        return;
    if (!cli_time_parse(run->arena, typed_trim(run->arena, expires), &until_ms)) {
        config_mistake(run, o, json_object_get(o->written, "expires"),
                       "'expires' must be a time such as 2030-12-31 or 2030-12-31T12:00:00Z; durations are "
                       "not allowed, because every `apply` would extend them");
        json_object_del(o->wanted, "expires");
    } else if (until_ms <= clock_wall_ms() && !json_is_true(json_object_get(o->listed, "active"))) {
        cli_say("warning: %s has expired; remove it from %s", config_title(run, o), o->file->path);
        o->wanted = NULL;
    } else {
        json_object_set_new(o->wanted, "expires", json_string(clock_rfc3339(until_ms, text)));
    }
}

/* A list whose order has no meaning gets the order of the server. */
static void order_ignore(struct config_item *o, const char *key)
{
    json_t *current = json_object_get(o->current, key), *wanted = json_object_get(o->wanted, key), *item;
    size_t i;

    json_array_foreach (current, i, item)
        if (!texts_have(wanted, json_string_value(item)))
            return;
    if (current && json_array_size(current) == json_array_size(wanted))
        json_object_set(o->wanted, key, current);
}

/* Campaigns are often added during an incident, so a block leaves them only if the file sets `campaigns`. */
static void campaigns_prepare(struct config_run *run, struct config_item *o)
{
    json_t *current = json_object_get(o->current, "campaigns"),
           *written = json_object_get(o->wanted, "campaigns");
    json_t *names = json_in(run->arena, json_array()), *wanted = json_in(run->arena, json_array()), *name;
    size_t i;

    if (!o->current)
        return;
    json_array_extend(names, json_is_array(written) ? written : current);
    json_array_append(names, json_object_get(o->wanted, "campaign"));
    json_array_foreach (names, i, name) {
        const char *stored;
        if (campaign_name_read(run->arena, json_string_value(name), &stored, NULL) != OK)
            json_array_append(wanted, name); /* The server explains the mistake. */
        else if (stored && !json_has_text(wanted, stored))
            json_array_append_new(wanted, json_string(stored));
    }
    json_object_del(o->wanted, "campaign");
    json_object_del(o->wanted, "campaigns");
    if (current || json_array_size(wanted) > 0)
        json_object_set(o->wanted, "campaigns", wanted);
    order_ignore(o, "campaigns");
}

static void block_prepare(struct config_run *run, struct config_item *o)
{
    for (const char *const *key = block_subject_keys; o->current && *key; key++)
        json_object_set(o->wanted, *key,
                        json_object_get(o->current, *key)); /* at most the spelling differs */
    order_ignore(o, "exempt");
    campaigns_prepare(run, o);
    expiry_prepare(run, o);
}

static void exemption_prepare(struct config_run *run, struct config_item *o)
{
    if (json_is_null(json_object_get(o->wanted, "version")))
        json_object_set_new(o->wanted, "version", json_string("*"));
    expiry_prepare(run, o);
}

/* --- repositories and accounts --- */

static void repository_prepare(struct config_run *run, struct config_item *o)
{
    bool is_group = text_has_suffix(typed_word(run->arena, json_get_text(o->wanted, "type")), "-group");

    if (!is_group && !json_object_get(o->wanted, "storage"))
        json_object_set_new(o->wanted, "storage", json_string("default"));
}

/* Pantera itself maintains the roles of a project's members. */
static bool role_is_configuration(const json_t *listed)
{
    return strncmp(json_get_text(listed, "name"), "project/", strlen("project/")) != 0;
}

static bool user_is_configuration(const json_t *listed)
{
    return strcmp(json_get_text(listed, "type"), "plain") == 0;
}

static void account_prepare(struct config_run *run, struct config_item *o)
{
    order_ignore(o, "roles");
    /* Disabling an account is an emergency measure, which the next unrelated apply must not undo. */
    if (json_is_false(json_object_get(o->current, "enabled")) && !json_object_get(o->written, "enabled")) {
        json_object_set_new(o->wanted, "enabled", json_false());
        cli_say("warning: %s remains disabled, because the file does not set 'enabled'; add 'enabled: true' "
                "or 'enabled: false'",
                config_title(run, o));
    }
}

static void user_prepare(struct config_run *run, struct config_item *o)
{
    account_prepare(run, o);
    if (o->current) {
        json_object_del(o->wanted, "must_change_password");
    } else if (!json_object_get(o->written, CONFIG_PASSWORD) && !o->faulty && run->judge != CONFIG_OFFLINE) {
        config_mistake(run, o, NULL, "a new user needs '" CONFIG_PASSWORD "', such as \"${FIRST_PASSWORD}\"");
    }
}

static bool provider_is_configuration(const json_t *listed)
{
    return strcmp(json_get_text(listed, "type"), "local") != 0;
}

/* --- the table --- */

/* clang-format off */
const struct config_kind config_kinds[CONFIG_KINDS] = {
    [CONFIG_SETTING] = { "setting", "settings", .collection = "settings" },
    [CONFIG_STORAGE] = { "storage", "storages", "storages", .schema = "StorageKeys", .has_secrets = true },
    [CONFIG_REPOSITORY] = {
        "repository", "repositories", "repositories", .paged = true, .wrapper = "repo", .has_secrets = true,
        .links = { { "storage", .to = CONFIG_STORAGE }, { "members", .to = CONFIG_REPOSITORY } },
        .schema = "Repository/properties/repo", .prepare = repository_prepare,
    },
    [CONFIG_OWN_STORAGE] = {
        "repository-storage", "repository_storages", "storages", .schema = "StorageKeys", .has_secrets = true,
    },
    [CONFIG_BLOCK] = {
        "block", "blocks", "blocks", .list_query = "feeds=false", .paged = true, .by_id = true,
        .defaults = "{\"format\": null, \"package\": null, \"versions\": null, \"digest\": null,"
                    " \"upstream\": null, \"expires\": null, \"exempt\": []}",
        .links = { { "exempt", .to = CONFIG_REPOSITORY } },
        .identify = block_identify, .is_configuration = block_is_configuration, .prepare = block_prepare,
    },
    [CONFIG_EXEMPTION] = {
        "exemption", "exemptions", "exceptions", .list_query = "kind=package",
        .paged = true, .by_id = true, .immutable = true,
        .defaults = "{\"repo\": null, \"version\": \"*\", \"expires\": null}",
        .links = { { "repo", .to = CONFIG_REPOSITORY } },
        .from_api = exemption_from_api, .identify = exemption_identify, .prepare = exemption_prepare,
    },
    [CONFIG_PRESET] = { "preset", "presets", "presets", .list_member = "presets" },
    [CONFIG_ROLE] = {
        "role", "roles", "roles", .paged = true, .defaults = "{\"permissions\": {}, \"enabled\": true}",
        .links = { { "permissions", CONFIG_REPOSITORY, .by_keys = true, .optional = true } },
        .is_configuration = role_is_configuration,
    },
    [CONFIG_USER] = {
        "user", "users", "users", .paged = true, .has_secrets = true, .unseen_secret = CONFIG_PASSWORD,
        .defaults = "{\"email\": null, \"roles\": [], \"enabled\": true}",
        .omitted = { "type", "pass", "password", "password_at_old_server" },
        .links = { { "roles", .to = CONFIG_ROLE } },
        .is_configuration = user_is_configuration, .prepare = user_prepare,
    },
    [CONFIG_SERVICE_ACCOUNT] = {
        "service-account", "service_accounts", "service-accounts", .paged = true,
        .defaults = "{\"description\": \"\", \"roles\": [], \"enabled\": true}",
        .links = { { "roles", .to = CONFIG_ROLE } }, .prepare = account_prepare,
    },
    [CONFIG_PROVIDER] = {
        "provider", "providers", "auth-providers", .list_member = "providers", .name_key = "type",
        .by_id = true, .has_secrets = true, .omitted = { "type" },
        .defaults = "{\"priority\": 100, \"enabled\": true}",
        .links = { { "config.default-role", .to = CONFIG_ROLE },
                   { "config.group-roles", .to = CONFIG_ROLE } },
        .is_configuration = provider_is_configuration,
    },
    [CONFIG_TRUST_RULE] = {
        "trust-rule", "trust_rules", "trust-rules", .list_member = "items",
        .defaults = "{\"keys\": null, \"lifetime\": \"15m\"}",
        .links = { { "service_account", .to = CONFIG_SERVICE_ACCOUNT },
                   { "repositories", CONFIG_REPOSITORY, .by_keys = true, .optional = true } },
    },
    [CONFIG_WEBHOOK] = {
        "webhook", "webhooks", "webhooks", .list_member = "items", .has_secrets = true,
        .unseen_secret = "secret",
        .defaults = "{\"events\": [], \"repositories\": [], \"format\": \"standard\", \"enabled\": true}",
        .links = { { "repositories", .to = CONFIG_REPOSITORY } },
    },
};

/* The sections of the settings that are not /settings/NAME with null for each default. */
static const struct special_section {
    const char *name, *address, *wrapper, *defaults;
} special_sections[] = {
    { "prefixes", "/settings/prefixes", .wrapper = "prefixes", .defaults = "[]" },
    { "auth-settings", .address = "/admin/auth-settings" },
    { "cooldown", "/cooldown/config",
      .defaults = "{\"enabled\": false, \"minimum_allowed_age\": \"7d\", \"unknown\": \"first_seen\","
                  " \"frozen_at\": null, \"release_contact\": null, \"repo_types\": {}}" },
    { 0 },
};
/* clang-format on */

static const struct special_section *special_section_of(const struct config_item *o)
{
    for (const struct special_section *s = special_sections; o->kind == CONFIG_SETTING && s->name; s++)
        if (strcmp(s->name, o->name) == 0)
            return s;
    return NULL;
}

const char *config_owner_name(struct config_run *run, const struct config_item *own_storage)
{
    return arena_strndup(run->arena, own_storage->name, strcspn(own_storage->name, "/"));
}

const char *config_address(struct config_run *run, const struct config_item *o)
{
    const struct special_section *special = special_section_of(o);
    const struct config_kind *kind = &config_kinds[o->kind];

    if (special)
        return special->address;
    if (o->kind == CONFIG_OWN_STORAGE)
        return cli_path(run->cli, "repositories", config_owner_name(run, o),
                        cli_path(run->cli, "storages", path_file_name(o->name), ""));
    if (kind->by_id && !o->id)
        return arena_printf(run->arena, "/%s", kind->collection);
    if (o->kind == CONFIG_EXEMPTION)
        return arena_printf(run->arena, "/%s/p%s", kind->collection, o->id);
    return arena_printf(run->arena, "/%s/%s", kind->collection,
                        o->id ? o->id : percent_encode(run->arena, o->name, true));
}

const char *config_wrapper(const struct config_item *o)
{
    const struct special_section *special = special_section_of(o);

    return special ? special->wrapper : config_kinds[o->kind].wrapper;
}

json_t *config_defaults(struct config_run *run, const struct config_item *o)
{
    const struct special_section *special = special_section_of(o);
    const char *text = special ? special->defaults : config_kinds[o->kind].defaults, *key;
    json_t *defaults = json_in(run->arena, json_loads(text ? text : "{}", 0, NULL)), *property;

    if (text || o->kind != CONFIG_SETTING)
        return defaults;
    json_t *properties = json_object_get(config_schema(run, o, NULL), "properties");
    json_object_foreach (properties, key, property)
        json_object_set_new(defaults, key, json_null());
    return defaults;
}

json_t *config_body(struct config_run *run, const struct config_item *o, json_t *value)
{
    if (value && config_wrapper(o))
        return json_in(run->arena, json_pack("{s:O}", config_wrapper(o), value));
    json_t *body = json_in(run->arena, json_copy(value));
    if (config_kinds[o->kind].name_key)
        json_object_set_new(body, config_kinds[o->kind].name_key, json_string(o->name));
    if (o->kind == CONFIG_EXEMPTION)
        exemption_to_api(body);
    if (o->kind == CONFIG_USER) {
        json_object_set(body, "password", json_object_get(body, CONFIG_PASSWORD));
        json_object_del(body, CONFIG_PASSWORD);
    }
    return body;
}
