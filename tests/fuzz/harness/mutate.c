/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/mutate.c: finds a token near a random place and replaces it (mutate.h). */
#include "tests/fuzz/harness/mutate.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json_depth.h"

#define TEN(text) text text text text text text text text text text
#define COUNT(array) (sizeof(array) / sizeof *(array))

struct span {
    size_t from, to;
};

/* The bytes around `at` that are not among `ends`. */
static struct span run_at(const char *text, size_t size, size_t at, const char *ends)
{
    struct span s = { at, at };

    while (s.from > 0 && !strchr(ends, text[s.from - 1]))
        s.from--;
    while (s.to < size && !strchr(ends, text[s.to]))
        s.to++;
    return s;
}

/* The value after the next colon or bracket, with everything inside of it. */
static struct span value_after(const char *text, size_t size, size_t at)
{
    struct span s = { .from = run_at(text, size, at, ":[").to };
    bool quoted = false;
    unsigned depth = 0;

    s.from += s.from < size;
    s.from += s.from < size && text[s.from] == ' ';
    for (s.to = s.from; s.to < size && text[s.to] != '\n'; s.to++) {
        char c = text[s.to];
        quoted = quoted != (c == '"');
        if (!quoted && !depth && strchr(",]}", c))
            break;
        if (!quoted)
            depth += (unsigned)((c == '[' || c == '{') - (c == ']' || c == '}'));
    }
    return s;
}

static size_t replace(char *text, size_t size, size_t room, struct span s, const char *with)
{
    size_t length = strlen(with), rest = size - s.to;

    if (s.from + length + rest > room)
        return size;
    memmove(text + s.from + length, text + s.to, rest);
    return (size_t)((char *)mempcpy(text + s.from, with, length) - text) + rest;
}

/* A list that ends near the limit of some syntax, where Pantera's own wrapping could pass that limit. */
static size_t deepen(char *text, size_t size, size_t room, struct span s, size_t choice)
{
    static const size_t limits[] = { 32, 64, JSON_DEPTH_INPUT, JSON_DEPTH_WRAPPED, JSON_DEPTH_STORED };
    static char list[2 * JSON_DEPTH_STORED + 1];
    size_t levels = limits[choice % COUNT(limits)] - choice / COUNT(limits) % 8;

    memset(list, '[', levels);
    memset(list + levels, ']', levels);
    list[2 * levels] = '\0';
    return replace(text, size, room, s, list);
}

size_t mutate_token(char *text, size_t size, size_t room, unsigned seed)
{
    static const char *const ends[] = { "\"<>\n", "\"<>\n ,:=|", "\"<>\n ,:=|/.-_" };
    static const char *const words[] = {
        "",           "",
        "",           " ",
        "/",          ".",
        "..",         "-",
        "0",          "-1",
        "a",          "%",
        "://",        "\xff",
        "\x01",       "\xc3\xa9",
        "\\n",        "\\u0000",
        "\\ud83d",    "&#10;",
        "4294967296", "9223372036854775807",
        TEN("999"),   TEN(TEN("abc")),
    };
    static const char *const values[] = {
        "null", "true",   "0",    "-1",   "1.5",    "9223372036854775807", "\"\"",       "\"a\"",     "[]",
        "{}",   "[null]", "[[]]", "[{}]", "[\"\"]", "{\"\":null}",         "{\"a\":{}}", "{\"a\":1}",
    };
    size_t at = (size_t)rand_r(&seed) % size, kind = (size_t)rand_r(&seed) % 8;
    size_t choice = (size_t)rand_r(&seed);

    if (kind < COUNT(ends))
        return replace(text, size, room, run_at(text, size, at, ends[kind]), words[choice % COUNT(words)]);
    if (kind == COUNT(ends) + 1)
        return deepen(text, size, room, value_after(text, size, at), choice);
    if (kind > COUNT(ends))
        return replace(text, size, room, value_after(text, size, at), values[choice % COUNT(values)]);
    struct span line = run_at(text, size, at, "\n");
    line.to += line.to < size;
    return replace(text, size, room, line, "");
}
