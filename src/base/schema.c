/* SPDX-License-Identifier: Apache-2.0 */
/* Checks JSON input against a schema (pantera/base/schema.h). value_check checks a value's type and
 * bounds, and descends into its items and members.
 *
 * The check also changes the input. It turns texts into the booleans and enum words that they stand for,
 * and removes read-only members. If a member is unknown, or wrong and marked "x-lenient", c->may_ignore
 * decides whether it is removed or fails the check. */
#include "pantera/base/schema.h"

#include <limits.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"

static const struct schema_type {
    const char *name, *phrase;
    const char *least, *most, *unit; /* the keywords of its bounds, and what they count */
} schema_types[] = {
    [JSON_OBJECT] = { .name = "object", .phrase = "an object" },
    [JSON_ARRAY] = { "array", "a list", "minItems", "maxItems", " entries" },
    [JSON_STRING] = { "string", "a string", "minLength", "maxLength", " bytes" },
    [JSON_INTEGER] = { "integer", "a whole number", "minimum", "maximum", "" },
    [JSON_REAL] = { .name = "number", .phrase = "a number" },
    [JSON_TRUE] = { .name = "boolean", .phrase = "true or false" },
    [JSON_FALSE] = { .name = "boolean" },
    [JSON_NULL] = { .name = "null" },
};

static bool type_is_named(const json_t *schema, json_type type)
{
    const char *name = schema_types[type].name;

    return strcmp(json_get_text(schema, "type"), name) == 0 ||
           json_has_text(json_object_get(schema, "type"), name);
}

/* Returns `value`, or what a text stands for; the arena's. */
static json_t *value_understood(struct arena *a, const json_t *schema, json_t *value)
{
    const char *text = json_string_value(value);
    bool on;

    if (text && type_is_named(schema, JSON_TRUE) && typed_switch(text, &on) == TYPED_GOOD)
        return json_boolean(on);
    if (text && json_object_get(schema, "enum"))
        return json_in(a, json_string(typed_word(a, text)));
    return value;
}

static enum err type_check(struct schema_check *c, const json_t *schema, const json_t *value)
{
    const json_t *words = json_object_get(schema, "enum");
    struct strbuf expected = strbuf_in(c->arena);

    if (words && !json_has_text(words, json_string_value(value))) {
        for (size_t i = 0; i < json_array_size(words); i++)
            strbuf_printf(&expected, "%s%s", i ? " or " : "", json_string_value(json_array_get(words, i)));
    } else if (!type_is_named(schema, json_typeof(value))) {
        for (json_type type = JSON_OBJECT; type <= JSON_TRUE; type++)
            if (type_is_named(schema, type))
                strbuf_printf(&expected, "%s%s", expected.length ? " or " : "", schema_types[type].phrase);
    }
    if (expected.length)
        return fail_input(&c->why, c->field, "'%.100s' must be %s", c->field, expected.text);
    return OK;
}

static enum err bounds_check(struct schema_check *c, const json_t *schema, const json_t *value)
{
    const struct schema_type *type = &schema_types[json_typeof(value)];
    const json_t *least = json_object_get(schema, type->least), *most = json_object_get(schema, type->most);
    bool is_number = json_is_integer(value);
    json_int_t amount = is_number ? json_integer_value(value)
                                  : (json_int_t)(json_string_length(value) + json_array_size(value));
    const char *verb = is_number ? "be" : "have";

    if (most && amount > json_integer_value(most))
        return fail_input(&c->why, c->field, "'%.100s' may %s at most %lld%s", c->field, verb,
                          json_integer_value(most), type->unit);
    if (!least || amount >= json_integer_value(least))
        return OK;
    if (!is_number && !amount)
        return fail_input(&c->why, c->field, "'%.100s' must not be empty", c->field);
    return fail_input(&c->why, c->field, "'%.100s' must %s at least %lld%s", c->field, verb,
                      json_integer_value(least), type->unit);
}

static bool is_read_only(const json_t *schema)
{
    return json_is_true(json_object_get(schema, "readOnly"));
}

const char *schema_key_meant(struct arena *a, const struct schema_member *unknown)
{
    const char *given = typed_word(a, unknown->key), *known, *meant = NULL;
    unsigned best = UINT_MAX;
    json_t *schema;

    json_object_foreach ((json_t *)unknown->properties, known, schema) {
        unsigned distance = text_distance(given, known);
        bool is_cut_short = strlen(given) >= 4 && strncmp(given, known, strlen(given)) == 0;
        bool is_near = distance <= 1 + strlen(known) / 6 || is_cut_short;
        if (is_near && distance < best && !is_read_only(schema) && !json_object_get(unknown->object, known)) {
            best = distance;
            meant = known;
        }
    }
    return meant;
}

static enum err unknown_refuse(struct schema_check *c, const struct schema_member *unknown)
{
    const char *meant = schema_key_meant(c->arena, unknown), *known;
    struct strbuf advice = strbuf_in(c->arena);
    json_t *schema;

    if (meant)
        strbuf_printf(&advice, "; did you mean '%s'?", meant);
    json_object_foreach ((json_t *)unknown->properties, known, schema)
        if (!meant && !is_read_only(schema))
            strbuf_printf(&advice, "%s%s", advice.length ? ", " : "; use ", known);
    return fail_input(&c->why, c->field, "unknown field '%.60s'%s", c->field, advice.text);
}

static const char *member_path(struct arena *a, const char *above, const char *key)
{
    return arena_printf(a, "%.200s%s%s", above, *above ? "." : "", key);
}

static enum err value_check(struct schema_check *c, const json_t *schema, json_t *value);

static enum err member_check(struct schema_check *c, const json_t *schema, json_t *object, const char *key)
{
    const struct schema_member member = { object, json_object_get(schema, "properties"), key };
    const json_t *own = json_object_get(member.properties, key);
    const json_t *rule = own ? own : json_object_get(schema, "additionalProperties");
    enum err e = OK;

    if (!rule || json_is_false(rule)) {
        e = unknown_refuse(c, &member);
    } else if (!is_read_only(rule)) {
        json_object_set(object, key, value_understood(c->arena, rule, json_object_get(object, key)));
        e = value_check(c, rule, json_object_get(object, key));
    }
    bool is_lenient = !rule || json_is_true(json_object_get(rule, "x-lenient"));
    if (is_read_only(rule) || (e && is_lenient && c->may_ignore && c->may_ignore(c, &member))) {
        json_object_del(object, key);
        return OK;
    }
    return e;
}

static enum err object_check(struct schema_check *c, const json_t *schema, json_t *object)
{
    const char *above = c->field, *key;
    json_t *value;
    void *next;
    size_t i;

    json_object_foreach_safe (object, next, key, value) {
        c->field = member_path(c->arena, above, key);
        if (member_check(c, schema, object, key) != OK)
            return ERR_BAD_REQUEST;
    }
    json_array_foreach (json_object_get(schema, "required"), i, value) {
        c->field = member_path(c->arena, above, json_string_value(value));
        if (!json_object_get(object, json_string_value(value)))
            return fail_missing(&c->why, c->field, "'%.100s' is required", c->field);
    }
    return OK;
}

/* c->field is the path of `value`. The recursion ends with the schema, however deep the value is. */
static enum err value_check(struct schema_check *c, const json_t *schema, json_t *value)
{
    const json_t *items = json_object_get(schema, "items");
    const char *path = c->field;

    if (type_check(c, schema, value) != OK || bounds_check(c, schema, value) != OK)
        return ERR_BAD_REQUEST;
    for (size_t i = 0; items && i < json_array_size(value); i++) {
        c->field = arena_printf(c->arena, "%.200s[%zu]", path, i);
        json_array_set(value, i, value_understood(c->arena, items, json_array_get(value, i)));
        if (value_check(c, items, json_array_get(value, i)) != OK)
            return ERR_BAD_REQUEST;
    }
    bool describes_members =
        json_object_get(schema, "properties") || json_object_get(schema, "additionalProperties");
    return json_is_object(value) && describes_members ? object_check(c, schema, value) : OK;
}

enum err schema_check(struct schema_check *c, const json_t *schema, json_t *object)
{
    c->field = "";
    return value_check(c, schema, object);
}
