/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether JSON, XML, signed text or a zip has reached its end. */
#include "src/registry/proxy/end_check.h"

#include <string.h>

/* A zip's last record has 22 bytes and a comment. Readers look no further back for it. */
enum { SLACK_BYTES = 22 + UINT16_MAX };
enum { ZIP_HEADER_BYTES = 30 };

static bool is_empty_element(const char *data, size_t size)
{
    const char *close = memchr(data, '>', size);

    return *data == '<' && close && close[-1] == '/';
}

static const char *closing_mark(const char *data, size_t size)
{
    static const struct {
        const char *opening, *closing;
    } pairs[] = {
        { "<project", "</project" },
        { "<metadata", "</metadata" },
        { "<repomd", "</repomd" },
        { "-----BEGIN PGP SIGNED", "\n-----END PGP SIGNATURE" },
    };

    if (size >= ZIP_HEADER_BYTES && memcmp(data, "PK\3\4", 4) == 0)
        return "PK\5\6";
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        size_t length = strlen(pairs[i].opening);

        if (size >= length && memcmp(data, pairs[i].opening, length) == 0 && !is_empty_element(data, size))
            return pairs[i].closing;
    }
    return NULL;
}

void end_check_init(struct end_check *e, const char *data, size_t size)
{
    *e = (struct end_check){ .mark = closing_mark(data, size), .slack_bytes = -1 };
    if (e->mark)
        e->kind = END_CHECK_MARK;
    else if (size && (*data == '{' || *data == '['))
        e->kind = END_CHECK_JSON;
}

static void brackets_count(struct end_check *e, char c)
{
    /* In an index with one object on each line, a bad line must not condemn the others. */
    if (e->after_newline && c == '{') {
        e->depth = 0;
        e->in_string = false;
    }
    e->after_newline = c == '\n';
    if (e->is_escaped)
        e->is_escaped = false;
    else if (c == '"')
        e->in_string = !e->in_string;
    else if (e->in_string)
        e->is_escaped = c == '\\';
    else if (c == '{' || c == '[')
        e->depth++;
    else if (c == '}' || c == ']')
        e->depth--;
}

static void mark_search(struct end_check *e, const char *at, const char *end)
{
    e->slack_bytes -= end - at;
    while (at < end) {
        if (*at != e->mark[e->matched]) {
            e->matched = 0;
            at = memchr(at, *e->mark, (size_t)(end - at));
            if (!at)
                return;
        }
        at++;
        e->matched++;
        if (!e->mark[e->matched]) {
            e->matched = 0;
            e->slack_bytes = SLACK_BYTES - (end - at);
        }
    }
}

void end_check_add(struct end_check *e, const char *data, size_t size)
{
    if (e->kind == END_CHECK_MARK) {
        mark_search(e, data, data + size);
    } else if (e->kind == END_CHECK_JSON) {
        for (size_t i = 0; i < size; i++)
            brackets_count(e, data[i]);
    }
}

bool end_check_fails(const struct end_check *e)
{
    if (e->kind == END_CHECK_MARK)
        return e->slack_bytes < 0;
    return e->depth > 0;
}
