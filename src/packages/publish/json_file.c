/* SPDX-License-Identifier: Apache-2.0 */
/* A state machine over bytes. It follows strings, braces and the keys of
 * the first levels, which is enough to find the file. It never looks back and does not store the
 * file. */
#include "src/packages/publish/json_file.h"

#include <string.h>

#include "pantera/base/text.h"

enum { PIECE = 49152 }; /* decoded at a time, from 64 KiB of base64 */

struct piece {
    struct json_file *s;
    struct why *why;
    unsigned char bytes[PIECE + 3];
    size_t length;
};

void json_file_init(struct json_file *s, const char *member, size_t limit,
                    enum err (*data)(const void *data, size_t size, void *arg, struct why *why), void *arg)
{
    memset(s, 0, sizeof *s);
    s->member = member;
    s->data = data;
    s->arg = arg;
    buf_init(&s->kept, limit);
}

void json_file_free(struct json_file *s)
{
    buf_free(&s->kept);
}

/* --- base64: RFC 4648 §4, padding optional --- */

static int base64_value(char c)
{
    return c == '-' || c == '_' ? -1 : base64_digit(c);
}

static enum err piece_flush(struct piece *p)
{
    size_t n = p->length;

    p->length = 0;
    return n ? p->s->data(p->bytes, n, p->s->arg, p->why) : OK;
}

static enum err data_char(struct piece *p, char c, struct why *why)
{
    struct json_file *s = p->s;
    int v = base64_value(c);

    if (c == '=' && s->bit_count >= 2 && s->bit_count <= 4 && s->padding < 2) {
        s->padding++;
        return OK;
    }
    if (v < 0 || s->padding)
        return fail(why, ERR_BAD_REQUEST, "the file is not valid base64");
    s->bits = s->bits << 6 | (uint32_t)v;
    s->bit_count += 6;
    if (s->bit_count >= 8) {
        s->bit_count -= 8;
        p->bytes[p->length++] = (unsigned char)(s->bits >> s->bit_count);
        s->bits &= (1u << s->bit_count) - 1;
    }
    return p->length >= PIECE ? piece_flush(p) : OK;
}

/* Checks the end of the base64: no incomplete byte, no leftover bits that are set, correct
 * padding. */
static enum err data_end(struct json_file *s, struct why *why)
{
    unsigned wanted = s->bit_count == 4 ? 2 : s->bit_count == 2 ? 1 : 0;

    if (s->bit_count == 6 || s->bits || (s->padding && s->padding != wanted))
        return fail(why, ERR_BAD_REQUEST, "the file's base64 data is truncated");
    return OK;
}

/* JSON allows escapes for any character: "\/", "\u002b" (RFC 8259 §7). */
static enum err data_escape(struct piece *p, char c, struct why *why)
{
    struct json_file *s = p->s;
    unsigned char unit[2];
    bool plain;

    if (s->escape == 1 && c != 'u') {
        s->escape = 0;
        return c == '/' ? data_char(p, c, why) : data_char(p, '\\', why);
    }
    s->escaped[s->escape++ - 1] = c;
    if (s->escape < 6)
        return OK;
    s->escape = 0;
    plain = hex_decode(s->escaped + 1, 4, unit) && unit[0] == 0 && unit[1] < 0x80;
    return data_char(p, plain ? (char)unit[1] : '\\', why);
}

/* --- structure --- */

/* `pattern` has `length` characters. */
static bool key_matches(const struct json_file *s, unsigned level, const char *pattern, size_t length)
{
    size_t n = s->key_length[level];

    if (*pattern != '*')
        return n == length && memcmp(s->key[level], pattern, n) == 0;
    return n >= length && n <= JSON_FILE_KEY &&
           memcmp(s->key[level] + n - length + 1, pattern + 1, length - 1) == 0;
}

/* True if the string that begins now is the file. */
static bool file_begins(const struct json_file *s)
{
    unsigned level = 0;

    for (const char *at = s->member; *at; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");
        if (++level > s->depth || !s->object[level] || !key_matches(s, level, at, n))
            return false;
        at += n;
    }
    return s->value && level == s->depth;
}

static enum err string_begins(struct json_file *s, struct why *why)
{
    bool shallow = s->depth >= 1 && s->depth <= JSON_FILE_LEVELS;

    if (file_begins(s)) {
        if (s->found)
            return fail(why, ERR_BAD_REQUEST, "the request body contains more than one file");
        s->found = true;
        s->in = IN_FILE;
    } else if (shallow && s->object[s->depth] && !s->value) {
        s->key_length[s->depth] = 0;
        s->in = IN_KEY;
    } else {
        s->in = IN_TEXT;
    }
    return OK;
}

static enum err between(struct json_file *s, char c, struct why *why)
{
    switch (c) {
    case '"': return string_begins(s, why);
    case '{':
    case '[':
        s->depth++;
        if (s->depth <= JSON_FILE_LEVELS) {
            s->object[s->depth] = c == '{';
            s->key_length[s->depth] = 0;
        }
        s->value = false;
        break;
    case '}':
    case ']':
        if (s->depth == 0)
            return fail(why, ERR_BAD_REQUEST, "the request body is not valid JSON");
        s->depth--;
        s->value = true; /* the container that ended was a value */
        break;
    case ',': s->value = false; break;
    case ':': s->value = true; break;
    default: break;
    }
    return OK;
}

static void in_string(struct json_file *s, char c)
{
    if (s->escape) {
        s->escape = 0;
    } else if (c == '\\') {
        s->escape = 1;
    } else if (c == '"') {
        s->in = IN_NOTHING;
        return;
    }
    if (s->in == IN_KEY) {
        size_t *n = &s->key_length[s->depth];
        if (*n < JSON_FILE_KEY)
            s->key[s->depth][*n] = c;
        if (*n <= JSON_FILE_KEY) /* a length above JSON_FILE_KEY marks a key that is too long to match */
            (*n)++;
    }
}

/* Reads one character of the file's string. *ret_end: it was the closing quote. */
static enum err in_data(struct piece *p, char c, bool *ret_end, struct why *why)
{
    struct json_file *s = p->s;

    if (s->escape)
        return data_escape(p, c, why);
    if (c == '\\') {
        s->escape = 1;
        return OK;
    }
    if (c != '"')
        return data_char(p, c, why);
    *ret_end = true;
    s->in = IN_NOTHING;
    return data_end(s, why);
}

/* A fast path for nearly all of a file: decodes groups of four plain characters while there is
 * room. Returns how many characters it read. */
static size_t data_run(struct piece *p, const char *text, size_t size)
{
    struct json_file *s = p->s;
    size_t i = 0;

    if (s->escape || s->bit_count || s->padding)
        return 0;
    for (; size - i >= 4 && p->length < PIECE; i += 4) {
        int a = base64_value(text[i]), b = base64_value(text[i + 1]), c = base64_value(text[i + 2]),
            d = base64_value(text[i + 3]);
        if ((a | b | c | d) < 0)
            break;
        p->bytes[p->length++] = (unsigned char)(a << 2 | b >> 4);
        p->bytes[p->length++] = (unsigned char)(b << 4 | c >> 2);
        p->bytes[p->length++] = (unsigned char)(c << 6 | d);
    }
    return i;
}

/* Reads the file's part of `text` and keeps only the closing quote. Returns how many characters
 * it read. */
static size_t feed_data(struct piece *p, const char *text, size_t size, enum err *ret, struct why *why)
{
    struct json_file *s = p->s;
    size_t i = 0;
    bool ends = false;

    while (i < size && !*ret) {
        size_t run = data_run(p, text + i, size - i);
        i += run;
        if (run && p->length >= PIECE)
            *ret = piece_flush(p);
        if (i == size || *ret)
            break;
        *ret = in_data(p, text[i], &ends, why);
        i++;
        if (ends) {
            (void)buf_add(&s->kept, "\"", 1);
            break;
        }
    }
    return i;
}

enum err json_file_feed(struct json_file *s, const char *text, size_t size, struct why *why)
{
    struct piece p = { .s = s, .why = why };
    enum err e = OK;
    size_t i = 0;

    while (i < size && !e) {
        size_t from = i;
        if (s->in == IN_FILE) {
            i += feed_data(&p, text + i, size - i, &e, why);
            continue;
        }
        for (; i < size && !e && s->in != IN_FILE; i++) {
            if (s->in == IN_NOTHING)
                e = between(s, text[i], why);
            else
                in_string(s, text[i]);
        }
        (void)buf_add(&s->kept, text + from, i - from);
    }
    if (!e)
        e = piece_flush(&p);
    if (!e && buf_err(&s->kept))
        e = fail(why, ERR_TOO_BIG, "the request body exceeds %zu bytes, not counting the file",
                 s->kept.limit);
    return e;
}

enum err json_file_finish(struct json_file *s, struct why *why)
{
    if (s->depth || s->in != IN_NOTHING || !s->kept.length)
        return fail(why, ERR_BAD_REQUEST, "the request body is not valid JSON, or is truncated");
    return OK;
}
