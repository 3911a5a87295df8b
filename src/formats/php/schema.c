/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/schema.c: what Composer demands of a version's composer.json when it loads a repository.
 * It stops at the first version that it cannot load, so one such version would hide all others. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "src/formats/php/php.h"

const char *php_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

/* --- names --- */

/* Words of lower-case letters and digits, with one of "._-" between them. In the part after the slash
 * (`name`), "--" is allowed too. */
static bool part_valid(const char *s, size_t length, bool name)
{
    for (size_t i = 0; i < length; i++) {
        bool separator = strchr("._-", s[i]) != NULL;
        bool lacks_word_before = separator && (i == 0 || strchr("._-", s[i - 1]));
        if (!separator && !islower((unsigned char)s[i]) && !isdigit((unsigned char)s[i]))
            return false;
        if (lacks_word_before && !(name && i > 1 && s[i] == '-' && s[i - 1] == '-' && s[i - 2] != '-'))
            return false;
    }
    return length && !strchr("._-", s[length - 1]);
}

bool php_name_valid(const char *name)
{
    size_t vendor = strcspn(name, "/");

    return name[vendor] && strlen(name) <= PHP_NAME_LIMIT && part_valid(name, vendor, false) &&
           part_valid(name + vendor + 1, strlen(name + vendor + 1), true);
}

/* --- members --- */

/* PHP has one type for objects and arrays, and writes an empty object as []. */
static bool is_collection(const json_t *value)
{
    return json_is_object(value) || json_is_array(value);
}

static bool is_string(const json_t *value)
{
    return json_is_string(value);
}

static bool has_only_strings(const json_t *value)
{
    const char *key;
    json_t *item;
    size_t i;

    json_object_foreach ((json_t *)value, key, item)
        if (!json_is_string(item))
            return false;
    json_array_foreach (value, i, item)
        if (!json_is_string(item))
            return false;
    return true;
}

static bool is_strings(const json_t *value)
{
    return json_is_string(value) || (is_collection(value) && has_only_strings(value));
}

static bool is_links(const json_t *value)
{
    return is_collection(value) && !json_array_size(value) && has_only_strings(value);
}

static bool is_dist(const json_t *value)
{
    const json_t *sum = json_object_get(value, "shasum");

    return is_string(json_object_get(value, "type")) && is_string(json_object_get(value, "url")) &&
           (!sum || json_is_null(sum) || json_is_string(sum));
}

static bool is_source(const json_t *value)
{
    const json_t *reference = json_object_get(value, "reference");

    return is_dist(value) && (json_is_string(reference) || json_is_number(reference));
}

static const struct member {
    const char *name;
    bool (*valid)(const json_t *value);
    const char *wanted;
} members[] = {
    { "require", is_links, "an object that maps names to constraints" },
    { "require-dev", is_links, "an object that maps names to constraints" },
    { "conflict", is_links, "an object that maps names to constraints" },
    { "provide", is_links, "an object that maps names to constraints" },
    { "replace", is_links, "an object that maps names to constraints" },
    { "type", is_string, "a string" },
    { "target-dir", is_string, "a string" },
    { "time", is_string, "a string" },
    { "bin", is_strings, "a string or an array of strings" },
    { "suggest", has_only_strings, "an object with string values" },
    { "autoload", is_collection, "an object" },
    { "autoload-dev", is_collection, "an object" },
    { "include-path", is_collection, "an array" },
    { "support", is_collection, "an object" },
    { "dist", is_dist, "an object with the string fields type and url" },
    { "source", is_source, "an object with the string fields type, url and reference" },
};

static enum err links_check(struct arena *a, const char *member, const json_t *links, struct why *why)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)links, name, value) {
        const char *text = json_string_value(value);
        if (!budget_spent() && strcmp(text, "self.version") != 0 && !php_constraint_valid(a, text))
            return fail(why, ERR_BAD_REQUEST,
                        "'%s' has the invalid version constraint '%.50s' for %.60s; use a constraint like "
                        "^1.2, * or dev-main",
                        member, text, name);
    }
    return OK;
}

enum err php_entry_check(struct arena *a, const json_t *entry, const json_t *checked, struct why *why)
{
    for (const struct member *m = members; m < members + sizeof members / sizeof *members; m++) {
        const json_t *value = json_object_get(entry, m->name);
        if (!value || json_is_null(value) || value == json_object_get(checked, m->name))
            continue;
        if (!m->valid(value))
            return fail(why, ERR_BAD_REQUEST, "'%s' in composer.json must be %s", m->name, m->wanted);
        if (m->valid == is_links && links_check(a, m->name, value, why))
            return ERR_BAD_REQUEST;
    }
    return OK;
}
