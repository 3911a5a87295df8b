/* SPDX-License-Identifier: Apache-2.0 */
/* Passes on the fields of an upstream's index that a format does not know (pantera/packages/unknown.h). */
#include "pantera/packages/unknown.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/packages/package.h"

/* Each field is searched once for each hidden version. */
enum { FIELDS_MAX = 32, FIELD_BYTES_MAX = 16 * 1024 };

/* Some clients ignore the case of keys, also by Unicode's rules, so no other spelling of a known key may
 * pass. */
static bool is_unknown(const char *key, const char *const *known)
{
    for (const char *at = key; *at; at++)
        if (*at == '\\' || (unsigned char)*at > 127)
            return false;
    while (*known && strcasecmp(key, *known) != 0)
        known++;
    return !*known;
}

json_t *unknown_of_entry(struct arena *a, const json_t *entry, const char *const *known)
{
    json_t *fields = NULL, *value;
    const char *key;

    json_object_foreach ((json_t *)entry, key, value) {
        if (!is_unknown(key, known))
            continue;
        fields = fields ? fields : json_in(a, json_object());
        json_object_set(fields, key, value);
    }
    return fields;
}

void unknown_fields_add(struct unknown_fields *u, const char *const *known, const char *key, const char *text,
                        size_t size)
{
    if (!is_unknown(key, known) || json_object_get(u->texts, key))
        return;
    u->texts = u->texts ? u->texts : json_in(u->q->arena, json_object());
    if (size > FIELD_BYTES_MAX || json_object_size(u->texts) == FIELDS_MAX)
        package_left_out(u->q, u->answer, key);
    else
        json_object_set_new(u->texts, key, json_stringn_nocheck(text, size));
}

void unknown_fields_hide(struct unknown_fields *u, const char *version)
{
    const char *key;
    json_t *text;

    json_object_foreach (u->texts, key, text) {
        if (!*version || json_is_null(text) || !strstr(json_string_value(text), version))
            continue;
        package_left_out(u->q, u->answer, key);
        json_object_iter_set_new(u->texts, json_object_key_to_iter(key), json_null());
    }
}

enum err unknown_fields_write(const struct unknown_fields *u, struct buf *object)
{
    const char *key;
    json_t *text;

    json_object_foreach (u->texts, key, text) {
        if (json_is_null(text) || buf_err(object))
            continue;
        object->length--; /* the closing brace */
        (void)buf_printf(object, ",\"%s\":%s}", key, json_string_value(text));
    }
    return buf_err(object);
}
