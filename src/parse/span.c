/* SPDX-License-Identifier: Apache-2.0 */
/* A parser for RFC 8259 without a tree and without recursion. */
#include "pantera/parse/span.h"

#include <endian.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/parse/span_first.h"

struct reader {
    const char *at, *end;
    char *mendable; /* the same text, if unpaired surrogates and NaN are to be replaced; or NULL */
    unsigned depth, levels;
    bool object[SPAN_DEPTH]; /* per level: object or array */
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

static const char *skip_blanks(const char *at, const char *end)
{
    while (at < end && is_blank(*at))
        at++;
    return at;
}

/* --- validation --- */

static int hex4(const char *s)
{
    unsigned char two[2];

    return hex_decode(s, 4, two) ? two[0] << 8 | two[1] : -1;
}

/* `at` is after a surrogate that has no partner. A JSON parser may refuse it (RFC 8259 §8.2). */
static bool mend_surrogate(struct reader *r)
{
    if (r->mendable)
        memcpy(r->mendable + (r->at - r->mendable) - 4, "fffd", 4);
    return r->mendable != NULL;
}

/* `at` is after the '\'. */
static bool read_escape(struct reader *r)
{
    int unit, next;

    if (r->at == r->end || !strchr("\"\\/bfnrtu", *r->at) || !*r->at)
        return false;
    if (*r->at++ != 'u')
        return true;
    if (r->end - r->at < 4 || (unit = hex4(r->at)) < 0)
        return false;
    r->at += 4;
    if (unit < 0xd800 || unit >= 0xe000)
        return true;
    if (r->end - r->at < 2)
        return false;
    if (unit >= 0xdc00 || r->at[0] != '\\' || r->at[1] != 'u')
        return mend_surrogate(r);
    if (r->end - r->at < 6)
        return false;
    next = hex4(r->at + 2);
    if (next < 0xdc00 || next >= 0xe000)
        return mend_surrogate(r);
    r->at += 6;
    return true;
}

/* Skips the bytes of a string that need no attention, eight at a time. It may stop early near `end`.
 * Subtracting n from a byte sets its high bit if it was below n, and XOR turns a wanted byte into 0. */
static inline const char *skip_plain(const char *at, const char *end)
{
    const uint64_t ones = 0x0101010101010101u;
    uint64_t word;

    for (; end - at >= (ptrdiff_t)sizeof word; at += sizeof word) {
        memcpy(&word, at, sizeof word);
        word = le64toh(word);
        uint64_t controls = word - ones * 0x20;
        uint64_t quotes = (word ^ (ones * '"')) - ones;
        uint64_t backslashes = (word ^ (ones * '\\')) - ones;
        uint64_t found = (word | controls | quotes | backslashes) & (ones * 0x80);
        if (found)
            return at + __builtin_ctzll(found) / 8;
    }
    return at;
}

/* `at` is the opening quote. */
static bool read_string(struct reader *r)
{
    for (r->at++; (r->at = skip_plain(r->at, r->end)) < r->end;) {
        unsigned char c = (unsigned char)*r->at;
        if (c == '"') {
            r->at++;
            return true;
        }
        if (c < 0x20)
            return false;
        if (c == '\\') {
            r->at++;
            if (!read_escape(r))
                return false;
        } else if (c < 0x80) {
            r->at++;
        } else {
            size_t n = utf8_sequence(r->at, (size_t)(r->end - r->at));
            if (!n)
                return false;
            r->at += n;
        }
    }
    return false;
}

static bool read_digits(struct reader *r)
{
    const char *from = r->at;

    while (r->at < r->end && *r->at >= '0' && *r->at <= '9')
        r->at++;
    return r->at > from;
}

/* RFC 8259 §6 */
static bool read_number(struct reader *r)
{
    if (*r->at == '-')
        r->at++;
    if (r->at < r->end && *r->at == '0')
        r->at++;
    else if (!read_digits(r))
        return false;
    if (r->at < r->end && *r->at == '.') {
        r->at++;
        if (!read_digits(r))
            return false;
    }
    if (r->at < r->end && (*r->at == 'e' || *r->at == 'E')) {
        r->at++;
        if (r->at < r->end && (*r->at == '+' || *r->at == '-'))
            r->at++;
        return read_digits(r);
    }
    return true;
}

static bool read_word(struct reader *r, const char *word)
{
    size_t n = strlen(word);

    if ((size_t)(r->end - r->at) < n || memcmp(r->at, word, n) != 0)
        return false;
    r->at += n;
    return true;
}

/* Reads a key and its colon and stops at the value. */
static bool read_key(struct reader *r)
{
    r->at = skip_blanks(r->at, r->end);
    if (r->at == r->end || *r->at != '"' || !read_string(r))
        return false;
    r->at = skip_blanks(r->at, r->end);
    if (r->at == r->end || *r->at++ != ':')
        return false;
    r->at = skip_blanks(r->at, r->end);
    return r->at < r->end;
}

/* Reads '{' or '['. *ret_whole: the container is empty, so its value is complete. */
static bool read_open(struct reader *r, bool *ret_whole)
{
    bool object = *r->at++ == '{';

    r->at = skip_blanks(r->at, r->end);
    *ret_whole = r->at < r->end && *r->at == (object ? '}' : ']');
    if (*ret_whole) {
        r->at++;
        return true;
    }
    if (r->depth == r->levels)
        return false;
    r->object[r->depth++] = object;
    return object ? read_key(r) : r->at < r->end;
}

/* Reads from the end of a value to the next value. *ret_over: the outermost value is complete. */
static bool read_after(struct reader *r, bool *ret_over)
{
    *ret_over = false;
    while (r->depth) {
        bool object = r->object[r->depth - 1];
        r->at = skip_blanks(r->at, r->end);
        if (r->at == r->end)
            return false;
        char c = *r->at++;
        if (c == ',') {
            if (object)
                return read_key(r);
            r->at = skip_blanks(r->at, r->end);
            return r->at < r->end;
        }
        if (c != (object ? '}' : ']'))
            return false;
        r->depth--;
    }
    *ret_over = true;
    return true;
}

/* Python writes NaN, which is not JSON. */
static bool mend_nan(struct reader *r)
{
    if (!r->mendable || !read_word(r, "NaN"))
        return false;
    memcpy(r->mendable + (r->at - r->mendable) - 3, "0.0", 3);
    return true;
}

static bool read_value(struct reader *r, bool *ret_whole)
{
    *ret_whole = true;
    switch (*r->at) {
    case '{':
    case '[': return read_open(r, ret_whole);
    case '"': return read_string(r);
    case 't': return read_word(r, "true");
    case 'f': return read_word(r, "false");
    case 'n': return read_word(r, "null");
    case 'N': return mend_nan(r);
    default: return read_number(r);
    }
}

/* Leaves `object` as it is: clearing it would cost more than reading a short value. */
static size_t read_first(const char *data, size_t size, unsigned levels, char *mendable)
{
    struct reader r;
    bool over = false, whole;

    r.at = data;
    r.end = data + size;
    r.mendable = mendable;
    r.depth = 0;
    r.levels = levels;
    while (!over) {
        if (r.at == r.end || !read_value(&r, &whole) || (whole && !read_after(&r, &over)))
            return 0;
    }
    return (size_t)(r.at - data);
}

size_t span_first(char *text, size_t size, unsigned levels, bool mend)
{
    return read_first(text, size, levels, mend ? text : NULL);
}

bool span_read(const char *data, size_t size, struct span *ret)
{
    const char *end = data + size, *from = skip_blanks(data, end);
    size_t length = read_first(from, (size_t)(end - from), SPAN_DEPTH, NULL);

    if (!length)
        return false;
    *ret = (struct span){ from, length };
    return skip_blanks(from + length, end) == end;
}

/* `at` is the first key. Stops behind the closing brace. */
static bool read_members(struct reader *r, struct span *ret_largest)
{
    do {
        if (!read_key(r))
            return false;
        size_t length = read_first(r->at, (size_t)(r->end - r->at), SPAN_DEPTH - 1, NULL);
        if (length > ret_largest->size)
            *ret_largest = (struct span){ r->at, length };
        r->at = skip_blanks(r->at + length, r->end);
        if (!length || r->at == r->end)
            return false;
    } while (*r->at++ == ',');
    return r->at[-1] == '}';
}

bool span_read_object(const char *data, size_t size, struct span_walk *ret)
{
    const char *end = data + size, *from = skip_blanks(data, end);
    struct span largest = { 0 };

    if (from == end || *from != '{')
        return false;
    struct reader r = { .at = skip_blanks(from + 1, end), .end = end };
    if (r.at < end && *r.at == '}')
        r.at++;
    else if (!read_members(&r, &largest))
        return false;
    *ret = (struct span_walk){ from + 1, r.at, largest };
    return skip_blanks(r.at, end) == end;
}

/* --- walks over validated text --- */

/* `at` is the opening quote. */
static inline const char *behind_string(const char *at, const char *end)
{
    for (at = skip_plain(at + 1, end); *at != '"'; at = skip_plain(at, end))
        at += *at == '\\' ? 2 : 1;
    return at + 1;
}

static const char *behind_container(const char *at, const char *end)
{
    unsigned depth = 0;

    for (;;) {
        switch (*at) {
        case '"': at = behind_string(at, end); continue;
        case '{':
        case '[': depth++; break;
        case '}':
        case ']':
            if (--depth == 0)
                return at + 1;
            break;
        default: break;
        }
        at++;
    }
}

static const char *behind_value(const char *at, const char *end)
{
    if (*at == '"')
        return behind_string(at, end);
    if (*at == '{' || *at == '[')
        return behind_container(at, end);
    while (at < end && *at != ',' && *at != ']' && *at != '}' && !is_blank(*at))
        at++;
    return at;
}

bool span_object(struct span value)
{
    return value.at && value.size && *value.at == '{';
}

struct span_walk span_walk(struct span object)
{
    return span_object(object) ? (struct span_walk){ object.at + 1, object.at + object.size, { 0 } }
                               : (struct span_walk){ 0 };
}

bool span_next(struct span_walk *w, struct span *ret_key, struct span *ret_value)
{
    const char *at = w->at;

    while (at < w->end && (is_blank(*at) || *at == ','))
        at++;
    if (at == w->end || *at != '"')
        return false;
    ret_key->at = at + 1;
    at = behind_string(at, w->end);
    ret_key->size = (size_t)(at - 1 - ret_key->at);
    at = skip_blanks(at, w->end);
    at = skip_blanks(at + 1, w->end);
    ret_value->at = at;
    w->at = at == w->known.at ? at + w->known.size : behind_value(at, w->end);
    ret_value->size = (size_t)(w->at - at);
    return true;
}

struct span_walk span_items(struct span array)
{
    return array.at && *array.at == '[' ? (struct span_walk){ array.at + 1, array.at + array.size, { 0 } }
                                        : (struct span_walk){ 0 };
}

bool span_next_item(struct span_walk *w, struct span *ret_value)
{
    while (w->at < w->end && (is_blank(*w->at) || *w->at == ','))
        w->at++;
    if (w->at == w->end || *w->at == ']')
        return false;
    ret_value->at = w->at;
    w->at = behind_value(w->at, w->end);
    ret_value->size = (size_t)(w->at - ret_value->at);
    return true;
}

bool span_is(struct span key, const char *text)
{
    return key.size == strlen(text) && memcmp(key.at, text, key.size) == 0;
}

struct span span_get(struct span object, const char *key)
{
    struct span_walk w = span_walk(object);
    struct span found = { 0 }, name, value;

    while (span_next(&w, &name, &value))
        if (span_is(name, key))
            found = value;
    return found;
}

/* --- trees --- */

/* jansson's parser was most of the time of composing an index. The text is valid already, so this builds
 * objects and plain values directly. Each level scans its text again, so deeper ones are left to jansson. */
enum { TREE_LEVELS = 3, NATURAL_DIGITS_MAX = 18 };

static json_t *tree_of(struct span value, unsigned levels);

/* The result is NULL if a key has an escape or a value cannot be built. The caller then asks jansson. */
static json_t *object_of(struct span value, unsigned levels)
{
    struct span_walk w = span_walk(value);
    struct span key, member;
    json_t *object = json_object();

    while (span_next(&w, &key, &member))
        if (budget_spent() || memchr(key.at, '\\', key.size) ||
            json_object_setn_new_nocheck(object, key.at, key.size, tree_of(member, levels - 1))) {
            json_decref(object);
            return NULL;
        }
    return object;
}

/* The result is NULL unless the value is a natural number that is too short to overflow. */
static json_t *natural_of(struct span value)
{
    json_int_t number = 0;

    for (size_t i = 0; i < value.size; i++) {
        if (i == NATURAL_DIGITS_MAX || value.at[i] < '0' || value.at[i] > '9')
            return NULL;
        number = number * 10 + (value.at[i] - '0');
    }
    return json_integer(number);
}

static json_t *tree_of(struct span value, unsigned levels)
{
    json_t *tree = NULL;

    if (*value.at == '"' && !memchr(value.at, '\\', value.size))
        tree = json_stringn_nocheck(value.at + 1, value.size - 2);
    else if (levels && span_object(value))
        tree = object_of(value, levels);
    else if (*value.at == 't' || *value.at == 'f')
        tree = json_boolean(*value.at == 't');
    else if (*value.at == 'n')
        tree = json_null();
    else
        tree = natural_of(value);
    return tree ? tree : json_read(value.at, value.size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
}

json_t *span_json(struct span value)
{
    return value.at ? tree_of(value, TREE_LEVELS) : NULL;
}

bool span_is_string(struct span value)
{
    return value.at && *value.at == '"';
}

const char *span_text(struct arena *a, struct span value)
{
    if (!span_is_string(value))
        return NULL;
    if (!memchr(value.at, '\\', value.size))
        return arena_strndup(a, value.at + 1, value.size - 2);
    const json_t *string = json_in(a, span_json(value));
    const char *text = json_string_value(string);
    return text && strlen(text) == json_string_length(string) ? text : NULL;
}
