/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the JSON Schemas of the document from the server's OpenAPI document and its types of repositories.
 *
 * config_schema gives the schema of one object, by which values.c types its scalars and rejects unknown keys.
 * Results are cached in run->schemas. config_document_schema joins all of them for editors. Offline, both
 * take their input from this program instead of a server. */
#include <string.h>

#include "pantera/api/offline.h"
#include "pantera/base/typed.h"
#include "src/cli/config/config.h"

enum { SCHEMA_DEPTH_MAX = 24 };

bool config_schema_allows(const json_t *schema, const char *type)
{
    return strcmp(json_get_text(schema, "type"), type) == 0 ||
           texts_have(json_object_get(schema, "type"), type);
}

/* --- from OpenAPI --- */

static json_t *openapi_at(struct config_run *run, const char *pointer)
{
    if (!run->openapi && run->judge == CONFIG_OFFLINE)
        run->openapi = json_in(run->arena, api_description());
    if (!run->openapi)
        run->openapi = config_get(run, "/openapi.json");
    json_t *at = run->openapi;
    for (const char *slash = strchr(pointer, '/'); slash; slash = strchr(slash + 1, '/'))
        at = json_object_getn(at, slash + 1, strcspn(slash + 1, "/"));
    return at;
}

static void parts_merge(struct config_run *run, json_t *merged, const json_t *schema, unsigned depth)
{
    const json_t *part;
    size_t i;

    if (depth > SCHEMA_DEPTH_MAX)
        return;
    if (json_object_get(schema, "$ref"))
        parts_merge(run, merged, openapi_at(run, json_get_text(schema, "$ref")), depth + 1);
    json_array_foreach (json_object_get(schema, "allOf"), i, part)
        parts_merge(run, merged, part, depth + 1);
    json_object_update_recursive(merged, json_in(run->arena, json_deep_copy(schema)));
}

static void property_remove(json_t *schema, const char *key)
{
    json_t *required = json_object_get(schema, "required");

    for (size_t i = json_array_size(required); i-- > 0;)
        if (strcmp(json_string_value(json_array_get(required, i)), key) == 0)
            json_array_remove(required, i);
    json_object_del(json_object_get(schema, "properties"), key);
}

/* A copy without $ref, allOf and read-only members, which refuses unknown keys as strict requests do. */
static json_t *schema_flatten(struct config_run *run, const json_t *schema, unsigned depth)
{
    static const char *const nested[] = { "items", "additionalProperties" };
    json_t *flat = json_in(run->arena, json_object()), *child;
    const char *key;
    void *next;

    parts_merge(run, flat, schema, depth);
    json_object_del(flat, "$ref");
    json_object_del(flat, "allOf");
    json_object_del(flat, "unevaluatedProperties");
    json_t *properties = json_object_get(flat, "properties");
    json_object_foreach_safe (properties, next, key, child)
        if (json_is_true(json_object_get(child, "readOnly")))
            property_remove(flat, key);
        else
            json_object_set(properties, key, schema_flatten(run, child, depth + 1));
    for (size_t i = 0; i < sizeof nested / sizeof *nested; i++)
        if (json_is_object(json_object_get(flat, nested[i])))
            json_object_set(flat, nested[i],
                            schema_flatten(run, json_object_get(flat, nested[i]), depth + 1));
    if (properties && !json_is_object(json_object_get(flat, "additionalProperties")))
        json_object_set_new(flat, "additionalProperties", json_false());
    return flat;
}

static json_t *named_schema(struct config_run *run, const char *name)
{
    return schema_flatten(run, openapi_at(run, arena_printf(run->arena, "#/components/schemas/%s", name)), 0);
}

static const json_t *creating_operation(struct config_run *run, const struct config_kind *kind)
{
    const char *path =
        arena_printf(run->arena, "/api/v1/%s%s", kind->collection, kind->by_id ? "" : "/{name}");

    return json_object_get(json_object_get(openapi_at(run, "#/paths"), path), kind->by_id ? "post" : "put");
}

bool config_server_manages(struct config_run *run, const struct config_kind *kind)
{
    return json_object_get(creating_operation(run, kind), "x-object") != NULL;
}

void config_release_mismatch(struct config_run *run, const char *action)
{
    const char *version = json_get_text(openapi_at(run, "#/info"), "version");

    if (run->failure)
        return;
    cli_say_tamed("cannot %s on a server that runs Pantera %.40s, so nothing was changed; use the `pantera` "
                  "command of the server's release",
                  action, version);
    run->failure = CLI_FAILED;
}

/* No request has this form. This program translates it (kinds.c), so it uses its own schema. */
static json_t *exemption_schema(struct config_run *run)
{
    const json_t *description = json_in(run->arena, api_description());

    return schema_flatten(run, json_get_nested(description, "components.schemas.Exemption"), 0);
}

/* The body of the request that creates an object. */
static json_t *kind_schema(struct config_run *run, const struct config_kind *kind)
{
    if (kind == &config_kinds[CONFIG_EXEMPTION])
        return exemption_schema(run);
    if (kind->schema)
        return named_schema(run, kind->schema);
    const json_t *operation = creating_operation(run, kind);
    json_t *schema =
        schema_flatten(run, json_get_nested(operation, "requestBody.content.application/json.schema"), 0);
    json_t *properties = json_object_get(schema, "properties");

    for (const char *const *key = kind->omitted; *key; key++)
        property_remove(schema, *key);
    if (kind == &config_kinds[CONFIG_USER])
        json_object_set_new(properties, CONFIG_PASSWORD,
                            json_pack("{s:s, s:s}", "type", "string", "description",
                                      "the initial password, used only when the user is created"));
    return schema;
}

json_t *config_settings_schemas(struct config_run *run)
{
    json_t *sections = json_object_get(run->schemas, "settings");

    if (sections)
        return sections;
    sections = json_object_get(named_schema(run, "SettingsSections"), "properties");
    json_object_del(sections, "jwt"); /* auth-settings has the same keys */
    json_object_set(sections, "auth-settings", named_schema(run, "TokenPolicy"));
    json_object_set(sections, "cooldown", named_schema(run, "CooldownConfig"));
    json_object_set(sections, "prefixes", named_schema(run, "Settings/properties/prefixes"));
    json_object_set(run->schemas, "settings", sections);
    return sections;
}

/* --- from the types of repositories --- */

static json_t *closed_schema_new(void)
{
    return json_pack("{s:s, s:b, s:{}}", "type", "object", "additionalProperties", false, "properties");
}

/* `general` is what OpenAPI says about this key for all types, or NULL. Returns a new reference. */
static json_t *field_schema(const json_t *field, const json_t *general)
{
    static const char *const schemas[][2] = {
        { "switch", "{\"type\": \"boolean\"}" },
        { "number", "{\"type\": \"integer\"}" },
        { "bytes", "{\"type\": [\"integer\", \"string\"]}" },
        { "time", "{\"type\": [\"string\", \"null\"]}" },
        { "list", "{\"type\": \"array\", \"items\": {\"type\": \"string\"}}" },
        { "object", "{\"type\": \"object\", \"additionalProperties\": {\"type\": \"string\"}}" },
    };
    const char *text = "{\"type\": \"string\"}";

    for (size_t i = 0; i < sizeof schemas / sizeof *schemas; i++)
        if (strcmp(schemas[i][0], json_get_text(field, "type")) == 0)
            text = schemas[i][1];
    json_t *schema =
        config_schema_allows(general, "array") ? json_deep_copy(general) : json_loads(text, 0, NULL);
    json_object_set(schema, "description", json_object_get(field, "help"));
    json_object_set(schema, "default", json_object_get(field, "default"));
    json_object_set(schema, "enum", json_object_get(field, "values"));
    return schema;
}

static void fields_add(json_t *schema, const json_t *fields, const json_t *general)
{
    const json_t *field;
    size_t i;

    json_array_foreach (fields, i, field) {
        const char *name = json_get_text(field, "name"), *key = name;
        json_t *properties = json_object_get(schema, "properties");
        for (const char *dot; (dot = strchr(key, '.')); key = dot + 1) {
            size_t length = (size_t)(dot - key);
            if (!json_object_getn(properties, key, length))
                json_object_setn_new(properties, key, length, closed_schema_new());
            properties = json_object_get(json_object_getn(properties, key, length), "properties");
        }
        if (!json_object_get(properties, key) || *json_get_text(field, "help"))
            json_object_set_new(properties, key, field_schema(field, json_object_get(general, name)));
        if (json_is_true(json_object_get(field, "required")) && !json_object_get(field, "default"))
            json_array_append_new(json_object_get(schema, "required"), json_string(name));
    }
}

static json_t *repository_types(struct config_run *run)
{
    if (!json_object_get(run->schemas, "types") && run->judge == CONFIG_OFFLINE)
        json_object_update_new(run->schemas, api_repository_types());
    if (!json_object_get(run->schemas, "types"))
        json_object_update(run->schemas, config_get(run, "/repository-types"));
    return json_object_get(run->schemas, "types");
}

static const json_t *type_describe(struct config_run *run, const char *type)
{
    if (run->judge == CONFIG_OFFLINE)
        return json_in(run->arena, api_repository_type_describe(type, true));
    return config_get(run, cli_path(run->cli, "repository-types", type, "?all=true"));
}

static json_t *repository_schema(struct config_run *run, const char *type)
{
    if (!texts_have(repository_types(run), type))
        return NULL;
    const json_t *described = type_describe(run, type);
    const json_t *general = json_object_get(kind_schema(run, &config_kinds[CONFIG_REPOSITORY]), "properties");
    json_t *schema = json_in(run->arena, closed_schema_new());

    json_object_set_new(schema, "required", json_array());
    fields_add(schema, json_object_get(described, "fields"), general);
    return schema;
}

json_t *config_schema(struct config_run *run, const struct config_item *o, const json_t *value)
{
    const struct config_kind *kind = &config_kinds[o->kind];
    bool is_repository = o->kind == CONFIG_REPOSITORY;
    const char *type = is_repository ? typed_word(run->arena, json_get_text(value, "type")) : "";
    const char *key = arena_printf(run->arena, "%s/%s", kind->name, type);

    if (o->kind == CONFIG_SETTING)
        return json_object_get(config_settings_schemas(run), o->name);
    if (!json_object_get(run->schemas, key))
        json_object_set(run->schemas, key,
                        is_repository ? repository_schema(run, type) : kind_schema(run, kind));
    return json_object_get(run->schemas, key);
}

/* --- for editors --- */

/* Lets ${NAME} stand for a number, a switch or a word too. Returns `schema`. */
static json_t *references_allow(json_t *schema)
{
    json_t *child;
    const char *key;

    if (!json_is_object(schema))
        return schema;
    json_object_foreach (json_object_get(schema, "properties"), key, child)
        references_allow(child);
    references_allow(json_object_get(schema, "items"));
    references_allow(json_object_get(schema, "additionalProperties"));
    bool is_typed = config_schema_allows(schema, "integer") || config_schema_allows(schema, "boolean");
    if (json_object_get(schema, "enum") || (is_typed && !config_schema_allows(schema, "string"))) {
        json_t *literal = json_copy(schema);
        json_object_clear(schema);
        json_object_set(schema, "description", json_object_get(literal, "description"));
        json_object_del(literal, "description");
        json_object_set_new(schema, "anyOf",
                            json_pack("[o, {s:s}]", literal, "$ref", "#/definitions/reference"));
    }
    return schema;
}

static json_t *any_repository_schema(struct config_run *run)
{
    json_t *types = repository_types(run), *cases = json_array(), *type;
    size_t i;

    json_array_foreach (types, i, type) {
        json_t *condition =
            json_pack("{s:[s], s:{s:{s:O}}}", "required", "type", "properties", "type", "const", type);
        json_t *schema = references_allow(repository_schema(run, json_string_value(type)));
        json_array_append_new(cases, json_pack("{s:o, s:O}", "if", condition, "then", schema));
    }
    return json_in(run->arena, json_pack("{s:s, s:[s], s:{s:{s:O}}, s:o}", "type", "object", "required",
                                         "type", "properties", "type", "enum", types, "allOf", cases));
}

/* Returns a new reference. */
static json_t *section_schema(struct config_run *run, enum config_kind_id id)
{
    if (id == CONFIG_SETTING) {
        json_t *settings = closed_schema_new();
        json_object_set(settings, "properties", config_settings_schemas(run));
        return references_allow(settings);
    }
    json_t *one = id == CONFIG_REPOSITORY ? any_repository_schema(run)
                                          : references_allow(kind_schema(run, &config_kinds[id]));
    if (config_kinds[id].identify)
        return json_pack("{s:[s, s], s:O}", "type", "array", "null", "items", one);
    return json_pack("{s:[s, s], s:O}", "type", "object", "null", "additionalProperties", one);
}

json_t *config_document_schema(struct config_run *run)
{
    static const char frame[] =
        "{\"$schema\": \"http://json-schema.org/draft-07/schema#\", \"title\": \"Pantera's configuration\","
        " \"type\": \"object\", \"additionalProperties\": false, \"patternProperties\": {\"^x-\": {}},"
        " \"definitions\": {\"reference\": {\"type\": \"string\", \"pattern\": \"[$][{].+[}]\"}},"
        " \"properties\": {\"$schema\": {\"type\": \"string\"}, \"source\": {\"type\": \"string\","
        " \"description\": \"the name of this configuration; --prune removes only its objects\"}}}";
    json_t *schema = json_in(run->arena, json_loads(frame, 0, NULL));

    for (enum config_kind_id id = 0; id < CONFIG_KINDS; id++)
        json_object_set_new(json_object_get(schema, "properties"), config_kinds[id].section,
                            section_schema(run, id));
    return schema;
}
