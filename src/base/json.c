/* SPDX-License-Identifier: Apache-2.0 */
/* src/base/json.c: replaces invalid text before the parser sees it. Nearly all documents are
 * valid and are parsed without a copy. */
#include "pantera/base/json.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/buf.h"
#include "pantera/base/json_depth.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"

#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

/* jansson reports a failed allocation like invalid input, or leaves a member out. An operation without one of
 * its arguments could lose its condition or its author, so the process ends instead, as for an arena. */
static void *counted_malloc(size_t size)
{
    void *memory = malloc(size);

    if (!memory && budget_out_of_memory()) /* the sandbox tells this end from a crash */
        log_fatal("base", "out of memory while allocating %zu bytes for JSON data", size);
    check(memory != NULL);
    budget_take(malloc_usable_size(memory) + sizeof(size_t)); /* with malloc's own header */
    return memory;
}

static void counted_free(void *memory)
{
    if (memory)
        budget_return(malloc_usable_size(memory) + sizeof(size_t));
    free(memory);
}

void json_prepare(void)
{
    json_set_alloc_funcs(counted_malloc, counted_free);
}

/* Gives jansson its next piece of input, or ends the input if the budget is spent. */
static size_t on_input(void *buffer, size_t room, void *arg)
{
    struct cursor *input = arg;
    size_t size = cursor_left(input) < room ? cursor_left(input) : room;

    if (!size || budget_spent())
        return 0;
    memcpy(buffer, cursor_bytes(input, size), size);
    return size;
}

json_t *json_read(const char *data, size_t size, size_t flags, json_error_t *ret_error)
{
    struct cursor input = cursor_of(data, size);
    struct why why;

    if (json_input_rejects(data, size)) {
        if (ret_error)
            *ret_error = (json_error_t){ .text = "too many levels of nesting" };
        return NULL;
    }
    budget_begin_for_json(size);
    json_t *value = json_load_callback(on_input, &input, flags, ret_error);
    if (budget_end(OK, "the JSON", &why) == OK)
        return value;
    if (ret_error)
        (void)snprintf(ret_error->text, sizeof ret_error->text, "%.150s", why.text);
    json_decref(value);
    malloc_trim(0); /* malloc would keep the whole budget for this thread, and then again for the next one. */
    return NULL;
}

/* The UTF-16 code unit of an escape "\uXXXX" at `s`, or -1. */
static int code_unit(const char *s, size_t left)
{
    unsigned char unit[2];

    if (left < 6 || s[0] != '\\' || s[1] != 'u' || !hex_decode(s + 2, 4, unit))
        return -1;
    return unit[0] << 8 | unit[1];
}

/* Returns the length of the escape, character or invalid byte at `s`. *ret_text: it is valid
 * text. Need not know whether `s` is inside a JSON string, because backslashes are only valid
 * there. */
static size_t piece(const char *s, size_t left, bool *ret_text)
{
    int unit, low;
    size_t n;

    *ret_text = true;
    if (*s != '\\') {
        n = utf8_sequence(s, left);
        *ret_text = n != 0;
        return n ? n : 1;
    }
    unit = code_unit(s, left);
    if (unit < 0)
        return left > 1 && (unsigned char)s[1] < 0x80 ? 2 : 1;
    if (unit < 0xd800 || unit > 0xdfff) {
        *ret_text = unit != 0;
        return 6;
    }
    low = unit < 0xdc00 ? code_unit(s + 6, left - 6) : -1;
    *ret_text = low >= 0xdc00 && low <= 0xdfff;
    return *ret_text ? 12 : 6;
}

/* The number of bytes before the first invalid text. */
static size_t text_length(const char *data, size_t size)
{
    size_t at = 0, n;
    bool text = true;

    for (; at < size; at += n) {
        n = piece(data + at, size - at, &text);
        if (!text)
            break;
    }
    return at;
}

json_t *json_read_foreign(const char *data, size_t size, size_t flags, json_error_t *ret_error)
{
    struct buf b;
    json_t *ret;
    size_t n = text_length(data, size);
    bool text;

    if (n == size && !json_text_is_deeper(data, size, JSON_DEPTH_WRAPPED))
        return json_read(data, size, flags, ret_error);
    buf_init(&b, 3 * size + 1);
    for (size_t at = 0; at < size; at += n) {
        n = text_length(data + at, size - at);
        (void)buf_add(&b, data + at, n);
        at += n;
        n = at < size ? piece(data + at, size - at, &text) : 0;
        if (n)
            (void)buf_add(&b, REPLACEMENT, 3);
    }
    (void)json_prune(b.data, b.length, JSON_DEPTH_WRAPPED);
    ret = buf_err(&b) ? NULL : json_read(b.data, b.length, flags, ret_error);
    buf_free(&b);
    return ret;
}

void json_release(void *json)
{
    json_decref(json);
}

const char *json_get_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text ? text : "";
}

json_t *json_in(struct arena *a, json_t *json)
{
    arena_on_release(a, json_release, json);
    return json;
}

json_t *json_text_foreign(const char *text, size_t size)
{
    struct buf b;
    size_t n;

    if (utf8_valid(text, size) && !memchr(text, 0, size))
        return json_stringn(text, size);
    buf_init(&b, 3 * size + 1);
    for (size_t at = 0; at < size; at += n ? n : 1) {
        n = text[at] ? utf8_sequence(text + at, size - at) : 0;
        (void)buf_add(&b, n ? text + at : REPLACEMENT, n ? n : 3);
    }
    json_t *ret = json_stringn(b.data, b.length);
    buf_free(&b);
    return ret;
}

const char *json_text(struct arena *a, json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    const char *copy = text ? arena_strdup(a, text) : "null";

    counted_free(text);
    json_decref(value);
    return copy;
}

static int append(const char *data, size_t size, void *arg)
{
    return buf_add(arg, data, size) ? -1 : 0;
}

enum err json_write(struct buf *b, const json_t *value, size_t flags)
{
    (void)json_dump_callback(value, append, b, JSON_COMPACT | JSON_ENCODE_ANY | flags);
    return buf_err(b);
}

const json_t *json_get_nested(const json_t *object, const char *path)
{
    for (const char *dot; (dot = strchr(path, '.')); path = dot + 1)
        object = json_object_getn(object, path, (size_t)(dot - path));
    return json_object_get(object, path);
}

const char *json_string_at(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

bool json_flag_at(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

bool json_has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; text && i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));
        if (item && strcmp(item, text) == 0)
            return true;
    }
    return false;
}

const char *json_keys_text(struct arena *a, json_t *object, size_t shown_max)
{
    struct strbuf text = strbuf_in(a);
    size_t shown = 0;

    for (void *at = json_object_iter(object); at && shown < shown_max; at = json_object_iter_next(object, at))
        strbuf_printf(&text, "%s%s", shown++ ? ", " : "", json_object_iter_key(at));
    if (shown < json_object_size(object))
        strbuf_printf(&text, " and %zu more", json_object_size(object) - shown);
    return text.text;
}

const char *json_error_reason(json_error_t *error)
{
    char *quote = strstr(error->text, " near '");

    if (quote)
        *quote = '\0';
    return error->text;
}
