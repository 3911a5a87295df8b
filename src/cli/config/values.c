/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the nodes of a file into values. The schema decides the type of a scalar, so that `no`, `1.10` and
 * `007` stay texts where a text belongs. The server judges what the values mean. No message here quotes a
 * value.
 *
 * config_understand turns o->written into o->wanted. value_read walks down the nodes, together with their
 * schema and the server's present value. A value with a mistake is reported and left out. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/schema.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/typed.h"
#include "pantera/base/url_token.h"
#include "src/cli/config/config.h"

/* Stands for a secret that a check does not have. It is base64, and long enough for every password policy. */
#define SECRET_STAND_IN "ThisTextStandsForAValueThatTheCheckOfAPullRequestDoesNotHave0042"

struct value_place {
    const char *key; /* of the value, or of the list that has it */
    json_t *node;
    const json_t *schema; /* may be NULL */
    json_t *current;      /* what the server has here, or NULL */
};

bool config_node_is_null(const struct config_file *file, const json_t *node)
{
    const char *text = json_string_value(node);

    return text && yaml_place_of(&file->yaml, node).plain &&
           (!*text || strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0);
}

const char *config_unknown_key(struct arena *a, const char *key, json_t *known)
{
    struct strbuf all = strbuf_in(a);
    const char *name;
    json_t *value;

    /* Without a space after the colon, a value becomes a part of its key, and it can be a secret. */
    if (strpbrk(key, ":= "))
        return arena_printf(a, "expected a colon and a space after '%.*s'", (int)strcspn(key, ":= "), key);
    const char *meant = schema_key_meant(a, &(struct schema_member){ .properties = known, .key = key });
    if (meant)
        return arena_printf(a, "unknown key '%s'; did you mean '%s'?", key, meant);
    json_object_foreach (known, name, value)
        strbuf_printf(&all, "%s%s", all.length ? ", " : "", name);
    return arena_printf(a, "unknown key '%s'; valid keys are %s", key, all.text);
}

static bool type_is_open(const json_t *schema)
{
    return !json_object_get(schema, "type");
}

static json_t *type_mistake(struct config_run *run, struct config_item *o, struct value_place at)
{
    static const char *const names[][2] = {
        { "object", "a mapping" },      { "array", "a list" },    { "integer", "a whole number" },
        { "boolean", "true or false" }, { "string", "a string" },
    };
    struct strbuf expected = strbuf_in(run->arena);

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (config_schema_allows(at.schema, names[i][0]))
            strbuf_printf(&expected, "%s%s", expected.length ? " or " : "", names[i][1]);
    if (at.node == o->written)
        config_mistake(run, o, at.node, "expected %s", expected.text);
    else
        config_mistake(run, o, at.node, "'%s': expected %s", at.key, expected.text);
    return NULL;
}

/* --- scalars; these functions return a new reference, or NULL --- */

static json_t *switch_read(const char *text)
{
    static const char *const words[][2] = { { "true", "false" }, { "yes", "no" }, { "on", "off" } };

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text, words[i][0]) == 0 || strcasecmp(text, words[i][1]) == 0)
            return json_boolean(strcasecmp(text, words[i][0]) == 0);
    return NULL;
}

/* Refuses 010, which is 8 in YAML 1.1. Accepts 1e+10, which Helm writes for large numbers. */
static json_t *integer_read(struct arena *a, const char *text)
{
    const double exact_max = 9e15;
    json_t *number = json_in(a, json_loads(text, JSON_DECODE_ANY, NULL));
    double real = json_real_value(number);

    if (json_is_integer(number))
        return json_incref(number);
    bool has_exponent = json_is_real(number) && strstr(text, "e+");
    if (has_exponent && real > 0 && real < exact_max && (double)(json_int_t)real >= real)
        return json_integer((json_int_t)real);
    return NULL;
}

static json_t *null_read(struct config_run *run, struct config_item *o, struct value_place at)
{
    bool is_blank = !json_string_length(at.node);

    /* A blank is often a template's missing value, and null can mean "all versions" or "every proxy". */
    if (!is_blank && (type_is_open(at.schema) || config_schema_allows(at.schema, "null")))
        return json_null();
    if (config_schema_allows(at.schema, "object"))
        return json_object();
    if (config_schema_allows(at.schema, "array"))
        return json_array();
    config_mistake(run, o, at.node, "'%s' has no value; remove the key to use its default", at.key);
    return NULL;
}

/* NULL: the text stays a text. */
static json_t *literal_read(struct arena *a, const json_t *schema, const char *text, bool may_guess)
{
    json_t *value = NULL;
    bool on;

    if (type_is_open(schema) && may_guess)
        return typed_switch(text, &on) == TYPED_GOOD ? json_boolean(on) : integer_read(a, text);
    if (config_schema_allows(schema, "boolean"))
        value = switch_read(text);
    if (!value && config_schema_allows(schema, "integer"))
        value = integer_read(a, text);
    return value;
}

/* An address can be a secret, which the check of a pull request does not have. A preview never connects. */
static json_t *unknown_url_read(struct config_item *o, struct value_place at, const struct why *why)
{
    int line = yaml_place_of(&o->file->yaml, at.node).line;

    cli_say("%s:%d: note: %s, so this address is not compared", o->file->path, line, why->text);
    if (at.current)
        return json_incref(at.current);
    return json_string(o->kind == CONFIG_SETTING ? "https://unknown.invalid/all.zip"
                                                 : "https://unknown.invalid");
}

/* Expands the references in a scalar, and gives it its type. Most branches deal with a reference that has no
 * value here (ERR_NOT_FOUND), which a preview, an offline check and --keep-secrets tolerate in different
 * ways. */
static json_t *scalar_read(struct config_run *run, struct config_item *o, struct value_place at)
{
    const char *written = json_string_value(at.node), *text = "";
    struct yaml_place place = yaml_place_of(&o->file->yaml, at.node);
    bool is_secret = config_is_secret(o, at.key), is_reference = config_has_reference(written);
    struct why why;

    enum err e = config_expand(run, o, written, &text, &why);
    bool needs_secrets = run->judge == CONFIG_PLAN;
    if (is_secret && !needs_secrets && o->kind == CONFIG_WEBHOOK && e != ERR_BAD_REQUEST)
        return NULL; /* a webhook keeps its own */
    if (is_secret && !needs_secrets && e == ERR_NOT_FOUND && !config_schema_allows(at.schema, "boolean"))
        return json_string(SECRET_STAND_IN);
    if (e == ERR_NOT_FOUND && run->judge == CONFIG_PREVIEW && config_is_address(o, at.key))
        return unknown_url_read(o, at, &why);
    if (e == ERR_NOT_FOUND && run->judge == CONFIG_OFFLINE) {
        cli_say("%s:%d: note: %s, so only the keys and types of this object are checked", o->file->path,
                place.line, why.text);
        o->has_unknown_value = true;
        return NULL;
    }
    bool is_secret_address = config_is_secret_address(o, at.key, json_string_value(at.current));
    bool can_keep = e == ERR_NOT_FOUND && (is_secret || is_secret_address) && o->current &&
                    (at.current || config_kinds[o->kind].unseen_secret);
    if (can_keep && cli_option(run->cli, "keep-secrets"))
        return json_incref(at.current); /* its mask, or nothing */
    if (e != OK) {
        config_mistake(run, o, at.node, "'%s': %s%s", at.key, why.text,
                       can_keep ? "; use --keep-secrets to keep the stored secret" : "");
        return NULL;
    }
    bool is_quoted_text = !place.plain && !is_reference && config_schema_allows(at.schema, "string");
    json_t *literal = is_quoted_text ? NULL
                                     : literal_read(run->arena, at.schema, text,
                                                    place.plain && !is_reference && !is_secret);
    if (literal)
        return literal;
    if (!type_is_open(at.schema) && !config_schema_allows(at.schema, "string"))
        return type_mistake(run, o, at);
    if (is_secret && !is_reference) {
        json_array_append_new(o->secrets, json_string(text));
        cli_say("warning: %s:%d: the file contains a plaintext secret; use \"${NAME}\" or \"${file:PATH}\" "
                "instead",
                o->file->path, place.line);
    }
    return json_string(text);
}

/* --- mappings and lists --- */

static json_t *value_read(struct config_run *run, struct config_item *o, struct value_place at);

static json_t *mapping_read(struct config_run *run, struct config_item *o, struct value_place at)
{
    json_t *properties = json_object_get(at.schema, "properties"), *value = json_object(), *node;
    bool has_unknown = false;
    const char *key;
    size_t i;

    json_object_foreach (at.node, key, node) {
        struct value_place member = { key, node, json_object_get(properties, key),
                                      json_object_get(at.current, key) };
        bool is_unused = o->kind == CONFIG_USER && o->current && strcmp(key, CONFIG_PASSWORD) == 0;
        if (!member.schema)
            member.schema = json_object_get(at.schema, "additionalProperties");
        has_unknown = has_unknown || json_is_false(member.schema);
        if (json_is_false(member.schema))
            config_mistake(run, o, node, "%s", config_unknown_key(run->arena, key, properties));
        else if (config_has_reference(key))
            config_mistake(run, o, node, "a key cannot contain a ${...} reference");
        else if (!is_unused)
            json_object_set_new(value, key, value_read(run, o, member));
    }
    json_array_foreach (json_object_get(at.schema, "required"), i, node)
        if (!has_unknown && !json_object_get(at.node, json_string_value(node)))
            config_mistake(run, o, at.node, "'%s' is required", json_string_value(node));
    return value;
}

/* Returns the positions of the remotes or feeds whose URL passes the test. */
static json_t *positions_find(struct arena *a, const json_t *items, bool (*test)(const char *url))
{
    json_t *positions = json_in(a, json_array()), *item;
    size_t i;

    json_array_foreach (items, i, item)
        if (test(json_string_value(json_is_object(item) ? json_object_get(item, "url") : item)))
            json_array_append_new(positions, json_integer((json_int_t)i));
    return positions;
}

/* A remote keeps its secret when it moves within the list. URLs with a token are matched to the references in
 * their order. If a reference is gone, nothing tells which. */
static json_t *current_item(struct arena *a, const json_t *items, const json_t *nodes, size_t position)
{
    const json_t *node = json_array_get(nodes, position);
    json_t *with_token = positions_find(a, items, url_has_token), *references = NULL, *item;
    size_t i;

    if (json_array_size(with_token))
        references = positions_find(a, nodes, config_has_reference);
    json_array_foreach (references, i, item) {
        if ((size_t)json_integer_value(item) != position)
            continue;
        if (json_array_size(references) != json_array_size(with_token))
            return NULL;
        return json_array_get(items, (size_t)json_integer_value(json_array_get(with_token, i)));
    }
    json_array_foreach (items, i, item)
        if (json_equal(json_object_get(item, "url"), json_object_get(node, "url")))
            return item;
    return json_array_get(items, position);
}

static json_t *value_read(struct config_run *run, struct config_item *o, struct value_place at)
{
    if (config_node_is_null(o->file, at.node))
        return null_read(run, o, at);
    if (json_is_string(at.node))
        return scalar_read(run, o, at);
    if (!type_is_open(at.schema) &&
        !config_schema_allows(at.schema, json_is_object(at.node) ? "object" : "array"))
        return type_mistake(run, o, at);
    if (json_is_object(at.node))
        return mapping_read(run, o, at);
    json_t *list = json_array(), *node;
    size_t i;
    json_array_foreach (at.node, i, node) {
        struct value_place item = { at.key, node, json_object_get(at.schema, "items"),
                                    current_item(run->arena, at.current, at.node, i) };
        json_array_append_new(list, value_read(run, o, item));
    }
    return list;
}

void config_understand(struct config_run *run, struct config_item *o)
{
    const json_t *schema = config_schema(run, o, o->written);

    o->secrets = json_in(run->arena, json_array());
    if (schema) {
        o->wanted = json_in(
            run->arena, value_read(run, o, (struct value_place){ o->name, o->written, schema, o->current }));
        json_object_update_missing(o->wanted, config_defaults(run, o));
    } else if (o->kind == CONFIG_SETTING) {
        config_mistake(run, o, NULL, "%s",
                       config_unknown_key(run->arena, o->name, config_settings_schemas(run)));
    } else {
        config_mistake(run, o, json_object_get(o->written, "type"),
                       "'type' must be one of the types listed by `pantera repo types`");
    }
}
