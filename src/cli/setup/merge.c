/* SPDX-License-Identifier: Apache-2.0 */
/* Merges entries into a client's configuration file: chooses the editor for the file's syntax, and converts
 * line endings so that no editor has to. */
#include "src/cli/setup/merge.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"

const char *merge_refuse(const struct merge *m, const char *fmt, ...)
{
    va_list arguments;

    va_start(arguments, fmt);
    (void)vsnprintf(m->why->text, sizeof m->why->text, fmt, arguments);
    va_end(arguments);
    return NULL;
}

const char *merge_splice(const struct merge *m, const char *text, const char *begin, const char *end,
                         const char *piece)
{
    return arena_printf(m->arena, "%.*s%s%s", (int)(begin - text), text, piece, end);
}

const char *merge_next_line(const char *at)
{
    at += strcspn(at, "\n");
    return *at ? at + 1 : at;
}

bool merge_has_item(const json_t *list, const json_t *wanted)
{
    const json_t *item;
    size_t i;

    json_array_foreach (list, i, item)
        if (json_equal(item, wanted))
            return true;
    return false;
}

bool merge_contains(const json_t *all, const json_t *part)
{
    const json_t *value;
    const char *key;
    size_t i;

    if (!json_is_object(part) && !json_is_array(part))
        return json_equal(all, part);
    json_object_foreach ((json_t *)part, key, value)
        if (!merge_contains(json_object_get(all, key), value))
            return false;
    json_array_foreach (part, i, value)
        if (!merge_has_item(all, value))
            return false;
    return true;
}

static const char *merge_own(const struct merge *m, const char *old)
{
    return strstr(old, m->host) ? m->entries : merge_refuse(m, "its contents do not refer to this server");
}

static const struct {
    const char *syntax;
    const char *(*edit)(const struct merge *m, const char *old);
} editors[] = {
    { "ini", merge_ini },     { "env", merge_env },   { "toml", merge_toml },
    { "yaml", merge_yaml },   { "json", merge_json }, { "xml", merge_xml },
    { "netrc", merge_netrc }, { "own", merge_own },   { "script", merge_script },
};

const char *merge(const struct merge *m, const char *syntax, const char *old)
{
    const char *mark = arena_strndup(m->arena, old, typed_mark(old, strlen(old)));
    const char *text = text_replace(m->arena, old + strlen(mark), "\r\n", "\n");
    bool windows = strstr(old, "\r\n") != NULL;
    size_t row = 0;

    while (row < sizeof editors / sizeof *editors && strcmp(editors[row].syntax, syntax) != 0)
        row++;
    if (row == sizeof editors / sizeof *editors)
        return merge_refuse(m, "this version of pantera cannot edit files with the syntax '%s'", syntax);
    if (strchr(text, '\r'))
        return merge_refuse(m, "it contains a CR line ending; use LF or CRLF");
    if (!text[strspn(text, " \t\n")])
        return m->entries;
    text = editors[row].edit(m, text_has_suffix(text, "\n") ? text : arena_printf(m->arena, "%s\n", text));
    if (!text)
        return NULL;
    return arena_printf(m->arena, "%s%s", mark, windows ? text_replace(m->arena, text, "\n", "\r\n") : text);
}
