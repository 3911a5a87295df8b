/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/hexpm/terms.c: Erlang's values as texts, which describe packages, and as bytes, which clients
 * exchange with the API. Strangers write them, so only plain values are read, and no atoms are made. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "src/formats/hexpm/hexpm.h"

enum { DEPTH_MOST = 32, TEXT_MOST = 1 << 20 };

/* --- texts: what hex_tarball.erl writes has only binaries, tuples, lists, numbers and three atoms --- */

struct reader {
    const char *at;
    unsigned depth;
};

static bool skip(struct reader *r, const char *token)
{
    while (isspace((unsigned char)*r->at) || *r->at == '%')
        r->at += *r->at == '%' ? strcspn(r->at, "\n") : 1;
    size_t n = strlen(token);
    bool found = strncmp(r->at, token, n) == 0;
    r->at += found ? n : 0;
    return found;
}

/* Up to the second quote. A text with other control characters is written as numbers. */
static bool quoted_read(struct reader *r, struct buf *b)
{
    static const char names[] = "nrtv", codes[] = "\n\r\t\v";

    for (; *r->at && *r->at != '"'; r->at++) {
        bool escaped = *r->at == '\\' && r->at[1];
        r->at += escaped;
        const char *name = escaped ? strchr(names, *r->at) : NULL;
        buf_u8(b, (uint8_t)(name ? codes[name - names] : *r->at));
    }
    return *r->at && r->at++;
}

/* Behind "<<": a text, or the numbers of its bytes. */
static json_t *binary_read(struct reader *r)
{
    struct buf b;
    bool good = true;

    buf_init(&b, TEXT_MOST);
    while (good && !skip(r, ">>")) {
        if (isdigit((unsigned char)*r->at))
            buf_u8(&b, (uint8_t)strtoul(r->at, (char **)&r->at, 10));
        else if (skip(r, "\""))
            good = quoted_read(r, &b);
        else
            good = skip(r, ",") || skip(r, "/utf8");
    }
    json_t *text = good && !buf_err(&b) ? json_text_foreign(b.data ? b.data : "", b.length) : NULL;
    buf_free(&b);
    return text;
}

static json_t *term_read(struct reader *r);

static json_t *items_read(struct reader *r, const char *end)
{
    json_t *list = json_array();

    while (!skip(r, end))
        if (json_array_append_new(list, term_read(r)) || (!skip(r, ",") && *r->at != *end)) {
            json_decref(list);
            return NULL;
        }
    return list;
}

static json_t *word_read(struct reader *r)
{
    const char *word = r->at;
    size_t n = strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_.+-");

    r->at += n;
    if (n == 9 && strncmp(word, "undefined", n) == 0)
        return json_null();
    if ((n == 4 && strncmp(word, "true", n) == 0) || (n == 5 && strncmp(word, "false", n) == 0))
        return json_boolean(n == 4);
    return n ? json_stringn(word, n) : NULL;
}

static json_t *term_read(struct reader *r)
{
    json_t *term;

    if (r->depth == DEPTH_MOST || budget_spent())
        return NULL;
    r->depth++;
    if (skip(r, "<<"))
        term = binary_read(r);
    else if (skip(r, "{"))
        term = items_read(r, "}");
    else
        term = skip(r, "[") ? items_read(r, "]") : word_read(r);
    r->depth--;
    return term;
}

json_t *terms_read(const char *text)
{
    struct reader r = { .at = text };
    json_t *all = json_array();

    while (skip(&r, "") && *r.at) {
        json_t *term = term_read(&r);
        if (!term || json_array_append_new(all, term) || !skip(&r, ".")) {
            json_decref(all);
            return NULL;
        }
    }
    return all;
}

const json_t *terms_get(const json_t *pairs, const char *key)
{
    const json_t *pair;
    size_t i;

    json_array_foreach ((json_t *)pairs, i, pair) {
        const char *name = json_string_value(json_array_get(pair, 0));
        if (name && strcmp(name, key) == 0)
            return json_array_get(pair, 1);
    }
    return NULL;
}

/* --- bytes: all numbers are big-endian --- */

enum tag {
    INTEGER = 98,
    ATOM = 100,
    NIL = 106,
    LIST = 108,
    BINARY = 109,
    MAP = 116,
    SMALL_ATOM = 119,
    VERSION = 131
};

static void head(struct buf *b, enum tag tag, uint64_t size, unsigned bytes)
{
    buf_u8(b, (uint8_t)tag);
    while (bytes--)
        buf_u8(b, (uint8_t)(size >> 8 * bytes));
}

static void text_encode(struct buf *b, enum tag tag, unsigned bytes, const char *text)
{
    head(b, tag, strlen(text), bytes);
    (void)buf_puts(b, text);
}

static void value_encode(struct buf *b, const json_t *value)
{
    const char *key;
    json_t *item;
    size_t i;

    switch (json_typeof(value)) {
    case JSON_OBJECT:
        head(b, MAP, json_object_size(value), 4);
        json_object_foreach ((json_t *)value, key, item) {
            text_encode(b, BINARY, 4, key);
            value_encode(b, item);
        }
        break;
    case JSON_ARRAY:
        if (json_array_size(value))
            head(b, LIST, json_array_size(value), 4);
        json_array_foreach ((json_t *)value, i, item)
            value_encode(b, item);
        head(b, NIL, 0, 0);
        break;
    case JSON_STRING: text_encode(b, BINARY, 4, json_string_value(value)); break;
    case JSON_INTEGER: head(b, INTEGER, (uint64_t)json_integer_value(value), 4); break;
    case JSON_TRUE: text_encode(b, ATOM, 2, "true"); break;
    case JSON_FALSE: text_encode(b, ATOM, 2, "false"); break;
    case JSON_REAL:
    case JSON_NULL: text_encode(b, ATOM, 2, "nil"); break;
    }
}

enum err terms_encode(struct buf *ret, const json_t *value)
{
    buf_u8(ret, VERSION);
    value_encode(ret, value);
    return buf_err(ret);
}

static uint32_t size_read(struct cursor *c, unsigned bytes)
{
    uint32_t size = 0;

    while (bytes--)
        size = size << 8 | cursor_u8(c);
    return size;
}

static json_t *text_decode(struct cursor *c)
{
    uint8_t tag = cursor_u8(c);
    size_t size = size_read(c, tag == BINARY ? 4 : tag == SMALL_ATOM ? 1 : tag == ATOM ? 2 : 0);
    const char *text = size ? cursor_bytes(c, size) : "";

    c->bad = c->bad || (tag != BINARY && tag != SMALL_ATOM && tag != ATOM);
    return c->bad ? NULL : json_text_foreign(text, size);
}

json_t *terms_decode(const char *data, size_t size)
{
    struct cursor c = cursor_of(data, size);
    json_t *all = json_object();
    bool map = cursor_u8(&c) == VERSION && cursor_u8(&c) == MAP;

    c.bad = c.bad || !map;
    for (uint32_t left = size_read(&c, 4); left && !c.bad; left--) {
        json_t *key = text_decode(&c), *value = text_decode(&c);
        if (value)
            json_object_set(all, json_string_value(key), value);
        json_decref(key);
        json_decref(value);
    }
    if (!c.bad)
        return all;
    json_decref(all);
    return NULL;
}
