/* SPDX-License-Identifier: Apache-2.0 */
/* Merges settings into configuration files, line by line or as JSON. */
#include "src/cli/setup/merge.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

struct line {
    const char *text;
    size_t size; /* without the line break */
};

static struct line line_at(const char *text)
{
    text += strspn(text, " \t");
    return (struct line){ text, strcspn(text, "\r\n") };
}

static const char *next_line(const char *text)
{
    text += strcspn(text, "\n");
    return *text ? text + 1 : text;
}

/* "registry" of "registry = x"; size 0: the line has no key. */
static struct line key_of(struct line l)
{
    const char *equal = memchr(l.text, '=', l.size);

    l.size = equal && *l.text != '#' && *l.text != ';' ? (size_t)(equal - l.text) : 0;
    while (l.size && strchr(" \t", l.text[l.size - 1]))
        l.size--;
    return l;
}

static bool equal(struct line a, struct line b)
{
    return a.size == b.size && memcmp(a.text, b.text, a.size) == 0;
}

/* Writes `set`, a line of `section` (size 0: before the first section). */
static const char *merge_line(struct arena *a, const char *text, struct line section, struct line set)
{
    const char *end = section.size ? NULL : text; /* behind the section's last line that is not empty */
    struct line now = { "", 0 };

    for (const char *at = text, *next; *at; at = next) {
        struct line l = line_at(at);
        next = next_line(at);
        if (*l.text == '[')
            now = l;
        if (!equal(now, section))
            continue;
        if (*l.text != '[' && key_of(l).size && equal(key_of(l), key_of(set)))
            return arena_printf(a, "%.*s%.*s\n%s", (int)(at - text), text, (int)set.size, set.text, next);
        if (l.size)
            end = next;
    }
    if (!end) /* a new section */
        return arena_printf(a, "%s%s%.*s\n%.*s\n", text, *text ? "\n" : "", (int)section.size, section.text,
                            (int)set.size, set.text);
    return arena_printf(a, "%.*s%s%.*s\n%s", (int)(end - text), text,
                        end > text && end[-1] != '\n' ? "\n" : "", (int)set.size, set.text, end);
}

const char *merge_keys(struct arena *a, const char *text, const char *more)
{
    struct line section = { "", 0 };

    for (; *more; more = next_line(more)) {
        struct line l = line_at(more);
        if (*l.text == '[')
            section = l;
        else if (l.size)
            text = merge_line(a, text, section, l);
    }
    return text;
}

const char *merge_json(struct arena *a, const char *text, const char *more)
{
    json_t *all = *text ? json_loads(text, 0, NULL) : json_object(), *add = json_loads(more, 0, NULL);
    char *merged = NULL;
    const char *ret;

    if (json_is_object(all) && !json_object_update_recursive(all, add))
        merged = json_dumps(all, JSON_INDENT(2));
    ret = merged ? arena_printf(a, "%s\n", merged) : NULL;
    free(merged);
    json_decref(all);
    json_decref(add);
    return ret;
}
