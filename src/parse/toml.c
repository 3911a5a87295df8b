/* SPDX-License-Identifier: Apache-2.0 */
/* src/parse/toml.c: converts TOML to JSON (toml.io, version 1.0.0; also the escapes \e and \xHH and line
 * breaks in inline tables of version 1.1). */
#include "pantera/parse/toml.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/arena.h"
#include "pantera/base/budget.h"
#include "pantera/base/text.h"

enum { DEPTH = 64 };

struct toml {
    const char *start, *at, *end; /* NUL-terminated at `end` */
    struct arena arena;           /* for keys and strings */
    struct why *why;
};

static enum err bad(const struct toml *t, const char *what)
{
    size_t line = 1;

    for (const char *c = t->start; c < t->at; c++)
        line += *c == '\n';
    return fail(t->why, ERR_BAD_REQUEST, "not valid TOML: %s (line %zu)", what, line);
}

static void skip_blanks(struct toml *t)
{
    t->at += strspn(t->at, " \t");
}

/* Also skips line breaks and comments. */
static void skip_lines(struct toml *t)
{
    for (;;) {
        t->at += strspn(t->at, " \t\r\n");
        if (*t->at != '#')
            return;
        t->at += strcspn(t->at, "\n");
    }
}

/* --- strings --- */

/* After the backslash. The result is never longer than the escape. */
static enum err escape(struct toml *t, char **to)
{
    static const char names[] = "btnfre\"\\", values[] = "\b\t\n\f\r\x1b\"\\";
    const char *name = strchr(names, *t->at);
    size_t digits = *t->at == 'x' ? 2 : *t->at == 'u' ? 4 : *t->at == 'U' ? 8 : 0;
    char hex[9] = "";

    if (*t->at && name) {
        *(*to)++ = values[name - names];
        t->at++;
        return OK;
    }
    for (size_t i = 0; i < digits && isxdigit((unsigned char)t->at[1 + i]); i++)
        hex[i] = t->at[1 + i];
    unsigned long c = strtoul(hex, NULL, 16);
    if (!digits || strlen(hex) < digits)
        return bad(t, "unknown escape sequence in a string");
    size_t length = c ? utf8_put(*to, (uint32_t)c) : 0;
    if (!length)
        return bad(t, "an escape sequence in a string is not a valid character");
    *to += length;
    t->at += 1 + digits;
    return OK;
}

/* Where the string ends that `quote` encloses once, or three times. NULL: nowhere. */
static const char *string_end(const struct toml *t, char quote, bool lines)
{
    for (const char *c = t->at; c < t->end; c++) {
        if (*c == '\\' && quote == '"' && c + 1 < t->end)
            c++;
        else if (!lines && *c == '\n')
            return NULL;
        else if (*c == quote && !lines)
            return c;
        else if (*c == quote && c[1] == quote && c[2] == quote) {
            for (unsigned i = 0; i < 2 && c[3] == quote; i++) /* up to two more belong to the text */
                c++;
            return c;
        }
    }
    return NULL;
}

/* The current character is a quote. */
static enum err string(struct toml *t, bool key, const char **ret)
{
    char quote = *t->at;
    bool lines = !key && t->at[1] == quote && t->at[2] == quote;

    t->at += lines ? 3 : 1;
    if (lines) /* a line break right after the quotes is not part of the text */
        t->at += *t->at == '\n' ? 1 : t->at[0] == '\r' && t->at[1] == '\n' ? 2 : 0;
    const char *end = string_end(t, quote, lines);
    if (!end)
        return bad(t, "unterminated string");
    char *text = arena_alloc(&t->arena, (size_t)(end - t->at) + 1), *to = text;
    while (t->at < end) {
        unsigned char c = (unsigned char)*t->at++;
        if (c == '\\' && quote == '"' && lines && t->at[strspn(t->at, " \t\r")] == '\n') {
            t->at += strspn(t->at, " \t\r\n"); /* the text continues after the blanks */
        } else if (c == '\\' && quote == '"') {
            enum err e = escape(t, &to);
            if (e)
                return e;
        } else if ((c < ' ' && c != '\t' && !(lines && (c == '\n' || c == '\r'))) || c == 127) {
            return bad(t, "control character in a string");
        } else {
            *to++ = (char)c;
        }
    }
    t->at = end + (lines ? 3 : 1);
    *ret = text;
    return OK;
}

/* --- keys --- */

static enum err key(struct toml *t, const char **ret)
{
    if (*t->at == '"' || *t->at == '\'')
        return string(t, true, ret);
    size_t n = 0;
    while (isalnum((unsigned char)t->at[n]) || t->at[n] == '_' || t->at[n] == '-')
        n++;
    if (!n)
        return bad(t, "expected a key");
    *ret = arena_strndup(&t->arena, t->at, n);
    t->at += n;
    return OK;
}

/* The table `name` in `table`, which is made if it is missing. In an array of tables it is the last one.
 * NULL: it is no table. */
static json_t *table_below(json_t *table, const char *name)
{
    json_t *value = json_object_get(table, name);

    if (!value) {
        value = json_object();
        json_object_set_new(table, name, value);
    } else if (json_is_array(value)) {
        value = json_array_get(value, json_array_size(value) - 1);
    }
    return json_is_object(value) ? value : NULL;
}

/* Reads "a.b.c": *ret_table is the table a.b, *ret_name "c". Adds the number of tables to *depth. */
static enum err path(struct toml *t, json_t *table, unsigned *depth, json_t **ret_table,
                     const char **ret_name)
{
    for (;;) {
        enum err e = budget_spent() ? ERR_TOO_BIG : key(t, ret_name);
        if (e)
            return e;
        skip_blanks(t);
        if (*t->at != '.') {
            *ret_table = table;
            return OK;
        }
        t->at++;
        skip_blanks(t);
        table = table_below(table, *ret_name);
        if (!table)
            return bad(t, "duplicate key");
        if (++*depth > DEPTH)
            return bad(t, "nested too deeply");
    }
}

/* --- values --- */

static enum err value(struct toml *t, unsigned depth, json_t **ret);

/* "a.b = value" in `table` */
static enum err assignment(struct toml *t, json_t *table, unsigned depth)
{
    const char *name;
    json_t *v;
    enum err e = path(t, table, &depth, &table, &name);

    if (e)
        return e;
    if (*t->at != '=')
        return bad(t, "expected '=' after a key");
    t->at++;
    skip_blanks(t);
    if (json_object_get(table, name))
        return bad(t, "duplicate key");
    e = value(t, depth, &v);
    if (!e)
        json_object_set_new(table, name, v);
    return e;
}

/* [1, 2] or {a = 1, b = 2}. The current character opens it. */
static enum err list(struct toml *t, unsigned depth, json_t **ret)
{
    bool table = *t->at++ == '{';
    char close = table ? '}' : ']';
    json_t *all = table ? json_object() : json_array(), *item;
    enum err e = OK;

    skip_lines(t);
    while (!e && *t->at != close) {
        e = table ? assignment(t, all, depth) : value(t, depth, &item);
        if (!e && !table)
            json_array_append_new(all, item);
        skip_lines(t);
        if (!e && *t->at == ',') {
            t->at++;
            skip_lines(t);
        } else if (!e && *t->at != close) {
            e = bad(t, "expected ',' or the end of the list");
        }
    }
    if (e) {
        json_decref(all);
        return e;
    }
    t->at++;
    *ret = all;
    return OK;
}

/* true, false, a number or a date, perhaps with a blank before its time */
static enum err word(struct toml *t, json_t **ret)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-_.:";
    size_t n = strspn(t->at, letters);

    if (n == 10 && t->at[4] == '-' && t->at[n] == ' ' && isdigit((unsigned char)t->at[n + 1]))
        n += 1 + strspn(t->at + n + 1, letters);
    const char *text = arena_strndup(&t->arena, t->at, n);
    bool truth = strcmp(text, "true") == 0,
         number = strpbrk(text, "0123456789") || strstr(text, "inf") || strstr(text, "nan");
    if (!truth && strcmp(text, "false") != 0 && !number)
        return bad(t, "expected a value");
    *ret = number ? json_string(text) : json_boolean(truth);
    t->at += n;
    return OK;
}

static enum err value(struct toml *t, unsigned depth, json_t **ret)
{
    const char *text;

    if (budget_spent())
        return ERR_TOO_BIG;
    if (*t->at == '[' || *t->at == '{')
        return depth < DEPTH ? list(t, depth + 1, ret) : bad(t, "nested too deeply");
    if (*t->at != '"' && *t->at != '\'')
        return word(t, ret);
    enum err e = string(t, false, &text);
    if (!e)
        *ret = json_string(text);
    return e;
}

/* --- the document --- */

/* [a.b] or [[a.b]]: *ret is the table that the next lines fill. */
static enum err header(struct toml *t, json_t *root, unsigned *ret_depth, json_t **ret)
{
    bool array = t->at[1] == '[';
    unsigned depth = 1;
    json_t *table;
    const char *name;

    t->at += array ? 2 : 1;
    skip_blanks(t);
    enum err e = path(t, root, &depth, &table, &name);
    if (e)
        return e;
    if (*t->at != ']' || (array && t->at[1] != ']'))
        return bad(t, "expected ']'");
    t->at += array ? 2 : 1;
    json_t *known = json_object_get(table, name);
    if (array && !known) {
        known = json_array();
        json_object_set_new(table, name, known);
    }
    if (array && json_is_array(known))
        json_array_append_new(known, json_object());
    *ret = array && !json_is_array(known) ? NULL : table_below(table, name);
    *ret_depth = depth;
    return *ret ? OK : bad(t, "duplicate key");
}

static enum err document(struct toml *t, json_t *root)
{
    json_t *table = root;
    unsigned depth = 0;

    for (skip_lines(t); t->at < t->end; skip_lines(t)) {
        enum err e = *t->at == '[' ? header(t, root, &depth, &table) : assignment(t, table, depth);
        if (e)
            return e;
        skip_blanks(t);
        if (*t->at && !strchr("#\r\n", *t->at))
            return bad(t, "expected a line break");
    }
    return OK;
}

enum err toml_to_json(const char *text, size_t size, json_t **ret, struct why *why)
{
    struct toml t = { .why = why };
    json_t *root = json_object();
    enum err e;

    budget_begin(size);
    arena_init(&t.arena);
    t.start = t.at = arena_strndup(&t.arena, text, size);
    t.end = t.start + size;
    if (memchr(text, 0, size) || !utf8_valid(text, size))
        e = bad(&t, "invalid UTF-8");
    else
        e = document(&t, root);
    arena_release(&t.arena);
    e = budget_end(e, "the TOML document", why);
    if (e) {
        json_decref(root);
        return e;
    }
    *ret = root;
    return OK;
}
