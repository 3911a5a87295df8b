/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/unmarshal.c: reads Ruby's format for stored objects, version 4.8 (doc/marshal.rdoc in its
 * source), as far as the old indexes of RubyGems use it. The result has the shape that a gem's YAML has as
 * JSON, so the same code reads both:
 *
 *     Gem::Version       {"version": "1.0"}          a symbol       ":runtime"
 *     Gem::Requirement   {"requirements": [...]}     an object      its variables, without '@'
 *
 * Hashes and values that no index needs become null. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "src/formats/gem/gem.h"

enum { DEPTH_MAX = 32 };

struct reader {
    struct cursor c;
    json_t *symbols, *objects; /* what later values can refer to by number */
    unsigned depth;
};

/* Every function that returns a value gives a new reference. After an error `c.bad` is set. */
static json_t *value_read(struct reader *r);
static json_t *stream_read(const char *data, size_t size, unsigned depth);

static json_t *damaged(struct reader *r)
{
    r->c.bad = true;
    return json_null();
}

/* "Fixnum and long": small numbers in one byte, others after their length. */
static int64_t number_read(struct cursor *c)
{
    int head = cursor_u8(c);
    int64_t value = 0;

    head -= head > INT8_MAX ? 256 : 0;
    if (head > 4 || head < -4)
        return head > 0 ? head - 5 : head + 5;
    int bytes = head < 0 ? -head : head;
    for (int i = 0; i < bytes; i++)
        value |= (int64_t)cursor_u8(c) << 8 * i;
    return head < 0 ? value - ((int64_t)1 << 8 * bytes) : value;
}

/* A length, or a number of values, each of which has at least one byte. */
static size_t count_read(struct cursor *c)
{
    int64_t count = number_read(c);

    c->bad = c->bad || count < 0 || (size_t)count > cursor_left(c);
    return c->bad ? 0 : (size_t)count;
}

static json_t *text_read(struct reader *r)
{
    size_t size = count_read(&r->c);
    const char *text = cursor_bytes(&r->c, size);

    return json_text_foreign(text ? text : "", size);
}

static json_t *symbol_read(struct reader *r)
{
    json_t *name = text_read(r), *symbol = json_sprintf(":%s", json_string_value(name));

    json_decref(name);
    json_array_append(r->symbols, symbol);
    return symbol;
}

static json_t *link_read(struct reader *r, const json_t *known)
{
    json_t *value = json_array_get(known, (size_t)number_read(&r->c));

    return value ? json_incref(value) : damaged(r);
}

/* Reads a symbol, and returns its name without the colon. The list of symbols owns it. */
static const char *name_read(struct reader *r)
{
    uint8_t type = cursor_u8(&r->c);
    json_t *symbol;

    if (type == ':')
        symbol = symbol_read(r);
    else
        symbol = type == ';' ? link_read(r, r->symbols) : damaged(r);
    const char *name = json_is_string(symbol) ? json_string_value(symbol) + 1 : "";

    json_decref(symbol);
    return name;
}

static json_t *variables_read(struct reader *r)
{
    json_t *object = json_object();

    for (size_t left = count_read(&r->c); left && !r->c.bad; left--) {
        const char *name = name_read(r);
        json_object_set_new(object, name + (*name == '@'), value_read(r));
    }
    return object;
}

static json_t *list_read(struct reader *r, size_t count)
{
    json_t *list = json_array();

    for (; count && !r->c.bad; count--)
        json_array_append_new(list, value_read(r));
    return list;
}

/* An object that stores itself as another value. The classes of RubyGems use a list with one item. */
static json_t *wrapper_read(struct reader *r)
{
    const char *key = strcmp(name_read(r), "Gem::Version") == 0 ? "version" : "requirements";
    json_t *inner = value_read(r), *object = json_pack("{s:O?}", key, json_array_get(inner, 0));

    json_decref(inner);
    return object;
}

/* An object that stores itself as bytes. Those of a specification are the list of its fields. */
static json_t *opaque_read(struct reader *r)
{
    bool specification = strcmp(name_read(r), "Gem::Specification") == 0;
    size_t size = count_read(&r->c);
    const char *data = cursor_bytes(&r->c, size);
    json_t *fields = specification && data ? stream_read(data, size, r->depth) : json_null();

    return fields ? fields : damaged(r);
}

static json_t *content_read(struct reader *r, uint8_t type)
{
    switch (type) {
    case '"':
    case 'f': return text_read(r);
    case '[': return list_read(r, count_read(&r->c));
    case '{': json_decref(list_read(r, 2 * count_read(&r->c))); return json_null();
    case 'o': (void)name_read(r); return variables_read(r);
    case 'U': return wrapper_read(r);
    default: return damaged(r);
    }
}

/* `variables`: the value is followed by variables of its own, such as a text's encoding. An object gets its
 * number before its content does, except one that is stored as bytes. While it is read, links to it give
 * null, so the result has no cycles. */
static json_t *object_read(struct reader *r, uint8_t type, bool variables)
{
    size_t number = json_array_size(r->objects);

    if (type != 'u')
        json_array_append_new(r->objects, json_null());
    json_t *value = type == 'u' ? opaque_read(r) : content_read(r, type);
    if (variables)
        json_decref(variables_read(r));
    if (type == 'u')
        json_array_append(r->objects, value);
    else
        json_array_set(r->objects, number, value);
    return value;
}

static json_t *typed_read(struct reader *r, uint8_t type)
{
    switch (type) {
    case '0': return json_null();
    case 'T': return json_true();
    case 'F': return json_false();
    case 'i': return json_integer(number_read(&r->c));
    case ':': return symbol_read(r);
    case ';': return link_read(r, r->symbols);
    case '@': return link_read(r, r->objects);
    case 'I': return object_read(r, cursor_u8(&r->c), true);
    default: return object_read(r, type, false);
    }
}

static json_t *value_read(struct reader *r)
{
    if (r->depth >= DEPTH_MAX || budget_spent())
        return damaged(r);
    r->depth++;
    json_t *value = typed_read(r, cursor_u8(&r->c));
    r->depth--;
    return value;
}

static json_t *stream_read(const char *data, size_t size, unsigned depth)
{
    struct reader r = { cursor_of(data, size), json_array(), json_array(), depth };
    const char *version = cursor_bytes(&r.c, 2);
    json_t *value = version && memcmp(version, "\4\10", 2) == 0 ? value_read(&r) : damaged(&r);

    json_decref(r.symbols);
    json_decref(r.objects);
    if (!r.c.bad)
        return value;
    json_decref(value);
    return NULL;
}

json_t *gem_unmarshal(const char *data, size_t size)
{
    return stream_read(data, size, 0);
}
