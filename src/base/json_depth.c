/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the brackets of a JSON text without parsing it. */
#include "pantera/base/json_depth.h"

#include <string.h>

struct brackets {
    const char *at, *end;
    size_t depth; /* of the lists and objects that are open at `at` */
};

static _Thread_local enum { INPUT_NONE, INPUT_READING, INPUT_TOO_DEEP } input;

/* `text` follows an opening quote. Returns the position after the closing quote, or `end`. */
static const char *string_end(const char *text, const char *end)
{
    for (const char *quote = text; (quote = memchr(quote, '"', (size_t)(end - quote))); quote++) {
        const char *backslashes = quote;
        while (backslashes > text && backslashes[-1] == '\\')
            backslashes--;
        if ((quote - backslashes) % 2 == 0)
            return quote + 1;
    }
    return end;
}

/* Moves past the next bracket that is not in a string. False: the text has ended. */
static bool brackets_next(struct brackets *b)
{
    while (b->at < b->end) {
        char c = *b->at++;
        if (c == '"') {
            b->at = string_end(b->at, b->end);
        } else if (c == '[' || c == '{') {
            b->depth++;
            return true;
        } else if ((c == ']' || c == '}') && b->depth > 0) {
            b->depth--;
            return true;
        }
    }
    return false;
}

bool json_text_is_deeper(const char *text, size_t size, unsigned levels)
{
    if (size <= levels)
        return false;
    for (struct brackets b = { .at = text, .end = text + size }; brackets_next(&b);)
        if (b.depth > levels)
            return true;
    return false;
}

/* NOLINTNEXTLINE(misc-no-recursion): `levels` limits the depth */
bool json_is_deeper(const json_t *value, unsigned levels)
{
    const char *key = NULL;
    json_t *item = NULL;
    size_t i = 0;

    if (levels == 0)
        return json_is_object(value) || json_is_array(value);
    json_object_foreach ((json_t *)value, key, item)
        if (json_is_deeper(item, levels - 1))
            return true;
    json_array_foreach (value, i, item)
        if (json_is_deeper(item, levels - 1))
            return true;
    return false;
}

static enum err reject(const char *what, struct why *why)
{
    return fail(why, ERR_BAD_REQUEST, "%s contains JSON that is nested more than %d levels deep", what,
                JSON_DEPTH_INPUT);
}

enum err json_depth_check(const char *text, size_t size, const char *what, struct why *why)
{
    return json_text_is_deeper(text, size, JSON_DEPTH_INPUT) ? reject(what, why) : OK;
}

void json_input_begin(void)
{
    input = INPUT_READING;
}

bool json_input_rejects(const char *text, size_t size)
{
    if (input == INPUT_NONE || !json_text_is_deeper(text, size, JSON_DEPTH_INPUT))
        return false;
    input = INPUT_TOO_DEEP;
    return true;
}

enum err json_input_end(enum err e, const char *what, struct why *why)
{
    bool is_too_deep = input == INPUT_TOO_DEEP;

    input = INPUT_NONE;
    return is_too_deep ? reject(what, why) : e;
}

bool json_prune(char *text, size_t size, unsigned levels)
{
    size_t contents = 0, previous_depth = 0; /* `contents`: the offset after the last bracket on `levels` */
    bool is_too_deep = false, has_changed = false;

    if (size <= levels)
        return false;
    for (struct brackets b = { .at = text, .end = text + size }; brackets_next(&b);) {
        size_t offset = (size_t)(b.at - text);
        if (b.depth == levels && previous_depth < levels) {
            contents = offset;
        } else if (b.depth > levels) {
            is_too_deep = true;
        } else if (b.depth < levels && is_too_deep) {
            memset(text + contents, ' ', offset - 1 - contents);
            is_too_deep = false;
            has_changed = true;
        }
        previous_depth = b.depth;
    }
    return has_changed;
}
