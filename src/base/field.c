/* SPDX-License-Identifier: Apache-2.0 */
/* Handles a JSON object whose keys are described by a table (pantera/base/field.h):
 *
 *   - fields_understand turns what people type, such as "10GB" or "true", into the values that are stored.
 *   - fields_check rejects unknown keys, wrong values and missing required keys.
 *   - fields_needs notes the cluster version that the keys require.
 *   - fields_fill copies the values, or each row's `standard` default, into a struct. A row's `place` is
 *     the offset of its member plus one, or 0 if it has no member. */
#include "pantera/base/field.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/typed.h"

enum { LIST_MOST = 256, KEY_BYTES = 200 };
#define DURATION_MAX_MS (3650LL * 24 * 3600 * 1000)

/* --- rows --- */

static bool is_word(const char *words, const char *text)
{
    size_t n = text ? strlen(text) : 0;

    for (const char *at = words; n && *at; at += strcspn(at, " "), at += strspn(at, " "))
        if (strncmp(at, text, n) == 0 && (at[n] == ' ' || !at[n]))
            return true;
    return false;
}

bool field_applies(const struct fields *table, const struct field *row)
{
    return (!row->kinds || (row->kinds & table->kind)) &&
           (!row->formats || is_word(row->formats, table->format));
}

const struct field *fields_find(const struct fields *table, const char *key)
{
    const struct field *found = NULL;

    for (const struct field *row = table->rows; row->name; row++)
        if (strcmp(row->name, key) == 0 && field_applies(table, row))
            found = row;
    return found;
}

static bool has_rows_inside(const struct fields *table, const char *key)
{
    size_t length = strlen(key);

    for (const struct field *row = table->rows; row->name; row++)
        if (strncmp(row->name, key, length) == 0 && row->name[length] == '.' && field_applies(table, row))
            return true;
    return false;
}

/* --- what people type --- */

#define NO_TIME "0s" /* people write zero without a unit */

static json_t *understood(struct arena *a, enum field_type type, const char *text)
{
    char room[TYPED_DURATION_ROOM];
    int64_t number;
    bool on;

    switch (type) {
    case FIELD_WORD: return json_string(typed_word(a, text));
    case FIELD_TIME: return json_string(typed_trim(a, text));
    case FIELD_SWITCH: return typed_switch(text, &on) == TYPED_GOOD ? json_boolean(on) : NULL;
    case FIELD_NUMBER:
    case FIELD_BYTES: return typed_size(text, &number) == TYPED_GOOD ? json_integer(number) : NULL;
    case FIELD_DURATION:
        return json_string(strcmp(text, "0") == 0 ? NO_TIME : typed_duration_stored(text, room));
    default: return NULL;
    }
}

void field_understand(struct arena *a, enum field_type type, json_t *object, const char *key)
{
    json_t *value = json_object_get(object, key), *item;
    size_t i;

    json_array_foreach (value, i, item)
        if (type == FIELD_LIST && json_is_string(item))
            json_string_set(item, typed_trim(a, json_string_value(item)));
    json_t *better = json_is_string(value) ? understood(a, type, json_string_value(value)) : NULL;
    if (type == FIELD_DURATION && json_is_integer(value) && json_integer_value(value) == 0)
        better = json_string(NO_TIME);
    if (better)
        json_object_set_new(object, key, better);
}

void fields_understand(struct arena *a, const struct fields *table, json_t *object)
{
    for (const struct field *row = table->rows; row->name; row++) {
        json_t *inner = object;
        const char *key = row->name;
        for (const char *dot; (dot = strchr(key, '.')); key = dot + 1)
            inner = json_object_getn(inner, key, (size_t)(dot - key));
        if (field_applies(table, row))
            field_understand(a, row->type, inner, key);
    }
}

/* --- checking --- */

static bool is_string_array(const json_t *v)
{
    for (size_t i = 0; i < json_array_size(v); i++)
        if (!json_is_string(json_array_get(v, i)))
            return false;
    return json_is_array(v);
}

static bool is_list(const json_t *v, size_t least)
{
    const json_t *item;
    size_t i;

    if (!is_string_array(v) || json_array_size(v) < least || json_array_size(v) > LIST_MOST)
        return false;
    json_array_foreach ((json_t *)v, i, item) {
        const char *text = json_string_value(item);
        if (!*text || strlen(text) > LIMIT_PATH || strpbrk(text, "\t\r\n"))
            return false;
    }
    return true;
}

enum err field_list_check(const char *key, const json_t *list, struct why *why)
{
    if (is_list(list, 0))
        return OK;
    return fail_input(why, key, "'%s' must be a list of at most 256 strings without tabs or newlines", key);
}

/* What the value must be, or NULL if it is that. */
static const char *expected(enum field_type type, const json_t *v)
{
    switch (type) {
    case FIELD_TEXT: return json_is_string(v) ? NULL : "a string";
    case FIELD_NAME: return json_string_length(v) ? NULL : "a string that is not empty";
    case FIELD_STORAGE: return json_is_string(v) ? NULL : "the name of a storage alias";
    case FIELD_SWITCH: return json_is_boolean(v) ? NULL : "true or false";
    case FIELD_NUMBER: return json_is_integer(v) ? NULL : "an integer";
    case FIELD_BYTES: return json_integer_value(v) > 0 ? NULL : "a number of bytes, or a size like \"10GB\"";
    case FIELD_LIST: return is_string_array(v) ? NULL : "a list of strings";
    case FIELD_MEMBERS: return is_list(v, 1) ? NULL : "a list of 1 to 256 repositories";
    case FIELD_OBJECT: return json_is_object(v) ? NULL : "an object";
    default: return NULL;
    }
}

static enum err value_check(const struct field *row, const char *key, const json_t *v, struct why *why)
{
    const char *text = json_string_value(v), *wanted = expected(row->type, v);
    int64_t number = json_integer_value(v);

    if (row->check) {
        enum err e = (row->check)(key, v, why);
        return e == OK && wanted ? fail_input(why, key, "'%s' must be %s", key, wanted) : e;
    }
    if (row->type == FIELD_LIST)
        return field_list_check(key, v, why);
    if (row->type == FIELD_DURATION)
        return typed_duration_check(key, text, row->least, row->most ? row->most : DURATION_MAX_MS, &number,
                                    why);
    if (row->type == FIELD_WORD && !is_word(row->words, text))
        return fail_input(why, key, "'%s' must be one of: %s", key, row->words);
    if (row->type == FIELD_NUMBER && row->most && (wanted || number < row->least || number > row->most))
        return fail_input(why, key, "'%s' must be a number from %lld to %lld", key, (long long)row->least,
                          (long long)row->most);
    if (row->type == FIELD_BYTES && typed_size(text, &number) == TYPED_AMBIGUOUS)
        return fail_input(why, key, "'%s' is ambiguous. " TYPED_SIZE_DOUBT, key);
    return wanted ? fail_input(why, key, "'%s' must be %s", key, wanted) : OK;
}

static const char *path_of(const struct fields *table)
{
    return table->path ? table->path : "";
}

/* `inside` is the key of this object, such as "cache.negative", or "" at the top. */
/* NOLINTNEXTLINE(misc-no-recursion): the table limits the depth */
static enum err object_check(const struct fields *table, const json_t *object, const char *inside,
                             struct why *why)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)object, name, value) {
        char path[KEY_BYTES];
        (void)snprintf(path, sizeof path, "%.80s%.50s%s%.60s", path_of(table), inside, *inside ? "." : "",
                       name);
        const char *key = path + strnlen(path_of(table), 80);
        const struct field *row = fields_find(table, key);

        if (!row && !has_rows_inside(table, key))
            return fail_input(why, path, "unknown key '%s'%s%s", path, table->owner ? " for " : "",
                              table->owner ? table->owner : "");
        if (strchr(name, '.')) /* nobody would read it */
            return fail_input(why, path, "'%s' must be written with nested objects, like {\"%.*s\": {...}}",
                              path, (int)strcspn(name, "."), name);
        if (!row && !json_is_object(value))
            return fail_input(why, path, "'%s' must be an object", path);
        enum err e = row ? value_check(row, path, value, why) : object_check(table, value, key, why);
        if (e != OK)
            return e;
    }
    return OK;
}

enum err fields_check(const struct fields *table, const json_t *object, struct why *why)
{
    enum err e = object_check(table, object, "", why);

    for (const struct field *row = table->rows; e == OK && row->name; row++)
        if (row->required && field_applies(table, row) && !json_get_nested(object, row->name))
            e = fail_missing(why, CULPRIT("%s%s", path_of(table), row->name), "'%s%s' is required",
                             path_of(table), row->name);
    return e;
}

/* --- filling --- */

static void text_fill(const struct field *row, const json_t *value, const char **member)
{
    if (json_is_string(value))
        *member = json_string_value(value);
    else if (row->standard)
        *member = row->standard;
    else if (row->type == FIELD_WORD)
        *member = "";
}

static void switch_fill(const struct field *row, const json_t *value, bool *member)
{
    if (json_is_boolean(value))
        *member = json_is_true(value);
    else if (row->standard)
        *member = strcmp(row->standard, "true") == 0;
}

static void number_fill(const struct field *row, const json_t *value, int64_t *member)
{
    int64_t standard;

    if (json_is_integer(value))
        *member = json_integer_value(value);
    else if (typed_size(row->standard, &standard) == TYPED_GOOD)
        *member = standard;
}

static void duration_fill(const struct field *row, const json_t *value, int64_t *member)
{
    int64_t ms;

    if (typed_duration(json_string_value(value), &ms) != TYPED_BAD ||
        typed_duration(row->standard, &ms) != TYPED_BAD)
        *member = ms;
}

void fields_fill(const struct field *rows, const json_t *object, void *ret)
{
    for (const struct field *row = rows; row->name; row++) {
        if (!row->place)
            continue;
        const json_t *value = json_get_nested(object, row->name);
        void *member = (char *)ret + row->place - 1;

        switch (row->type) {
        case FIELD_TEXT:
        case FIELD_NAME:
        case FIELD_WORD:
        case FIELD_TIME:
        case FIELD_STORAGE: text_fill(row, value, member); break;
        case FIELD_SWITCH: switch_fill(row, value, member); break;
        case FIELD_NUMBER:
        case FIELD_BYTES: number_fill(row, value, member); break;
        case FIELD_DURATION: duration_fill(row, value, member); break;
        default:
            if (value)
                *(const json_t **)member = value;
        }
    }
}
