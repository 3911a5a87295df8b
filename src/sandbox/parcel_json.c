/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a JSON value as a tree of types and lengths, so the server runs no parser on a helper's text. */
#include <stdlib.h>

#include "pantera/base/json.h"
#include "pantera/base/json_depth.h"
#include "src/sandbox/internal.h"

enum { DEPTH_MAX = JSON_DEPTH_STORED + 50 }; /* formats wrap a stored value in a few more levels */
enum { VALUE_BYTES = 128 };                  /* about the memory of one value, without its text */

static void text_send(struct parcel *p, const char *text, size_t size)
{
    parcel_bytes(p, &text, &size);
}

static void value_send(struct parcel *p, json_t *value)
{
    unsigned char type = (unsigned char)(value ? json_typeof(value) : JSON_NULL);
    size_t count = json_is_object(value) ? json_object_size(value) : json_array_size(value), i;
    json_int_t integer = json_integer_value(value);
    double real = json_real_value(value);
    const char *key;
    json_t *item;

    PARCEL_NUMBER(p, type);
    if (type == JSON_STRING)
        text_send(p, json_string_value(value), json_string_length(value));
    else if (type == JSON_INTEGER)
        PARCEL_NUMBER(p, integer);
    else if (type == JSON_REAL)
        PARCEL_NUMBER(p, real);
    else if (type == JSON_OBJECT || type == JSON_ARRAY)
        PARCEL_NUMBER(p, count);
    json_object_keylen_foreach(value, key, i, item)
    {
        text_send(p, key, i);
        value_send(p, item);
    }
    json_array_foreach (value, i, item)
        value_send(p, item);
}

static json_t *value_receive(struct parcel *p, unsigned depth);

static json_t *members_receive(struct parcel *p, json_t *container, unsigned depth)
{
    size_t count = 0, size = 0;
    const char *key = NULL;

    PARCEL_NUMBER(p, count);
    for (size_t i = 0; i < count && !p->state; i++) {
        if (json_is_object(container))
            parcel_bytes(p, &key, &size);
        json_t *item = value_receive(p, depth + 1);
        parcel_require(p, (json_is_object(container) ? json_object_setn_new(container, key, size, item)
                                                     : json_array_append_new(container, item)) == 0);
    }
    return container;
}

/* NULL: the value is not valid. jansson refuses texts that are not UTF-8, and numbers that JSON lacks. */
static json_t *value_receive(struct parcel *p, unsigned depth)
{
    unsigned char type = 0;
    const char *text = NULL;
    json_int_t integer = 0;
    double real = 0;
    size_t size = 0;

    PARCEL_NUMBER(p, type);
    if (depth > DEPTH_MAX || !parcel_spend(p, VALUE_BYTES))
        return NULL;
    switch (type) {
    case JSON_OBJECT: return members_receive(p, json_object(), depth);
    case JSON_ARRAY: return members_receive(p, json_array(), depth);
    case JSON_STRING: parcel_bytes(p, &text, &size); return json_stringn(text, size);
    case JSON_INTEGER: PARCEL_NUMBER(p, integer); return json_integer(integer);
    case JSON_REAL: PARCEL_NUMBER(p, real); return json_real(real);
    case JSON_TRUE: return json_true();
    case JSON_FALSE: return json_false();
    case JSON_NULL: return json_null();
    default: return NULL;
    }
}

void parcel_json(struct parcel *p, json_t **value)
{
    bool present = *value != NULL;

    parcel_bool(p, &present);
    if (p->arrives)
        *value = present ? json_in(p->arena, value_receive(p, 0)) : NULL;
    else if (present)
        value_send(p, *value);
    parcel_require(p, !present || *value);
}
