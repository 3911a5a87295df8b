/* SPDX-License-Identifier: Apache-2.0 */
/* Edits XML files in place, so that comments and layout stay. The parser has accepted every text that the
 * scanner here sees, so each tag, comment and element has its end. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/cli/setup/merge.h"

#define BLANKS " \t\n"

enum { TEXT_MAX = 1 << 20 };

struct element {
    const char *begin, *end;
    const char *name;
    const char *inner_begin, *inner_end; /* NULL: <name/> */
};

/* The next start tag or end tag, or NULL. */
static const char *tag_find(const char *at)
{
    static const char *const skipped[][2] = { { "<!--", "-->" }, { "<![CDATA[", "]]>" }, { "<?", "?>" } };
    size_t i = 0;

    for (at = strchr(at, '<'); at && i < sizeof skipped / sizeof *skipped;) {
        if (strncmp(at, skipped[i][0], strlen(skipped[i][0])) != 0) {
            i++;
            continue;
        }
        at = strchr(strstr(at + strlen(skipped[i][0]), skipped[i][1]), '<');
        i = 0;
    }
    return at;
}

static const char *tag_end(const char *at)
{
    for (; *at != '>'; at++)
        if (*at == '"' || *at == '\'')
            at = strchr(at + 1, *at);
    return at + 1;
}

/* Reads the next element. False: the text or the parent ends first. */
static bool element_read(struct arena *a, const char *at, struct element *e)
{
    at = tag_find(at);
    if (!at || at[1] == '/')
        return false;
    *e = (struct element){ at, tag_end(at), arena_strndup(a, at + 1, strcspn(at + 1, BLANKS "/>")), NULL,
                           NULL };
    if (e->end[-2] == '/')
        return true;
    e->inner_begin = e->end;
    for (int depth = 1; depth;) {
        e->inner_end = tag_find(e->end);
        e->end = tag_end(e->inner_end);
        depth += e->inner_end[1] == '/' ? -1 : e->end[-2] != '/';
    }
    return true;
}

static const char *text_of(struct arena *a, const struct element *e)
{
    return arena_strndup(a, e->begin, (size_t)(e->end - e->begin));
}

struct identity {
    struct arena *arena;
    const char *text;
    bool has_children;
};

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct identity *found = arg;

    if (strchr(path, '/'))
        found->has_children = true;
    else if (*xml_attribute(attributes, "key"))
        found->text = arena_strdup(found->arena, xml_attribute(attributes, "key"));
}

static void on_close(void *arg, const char *path, const char *text)
{
    struct identity *found = arg;
    const char *child = strchr(path, '/');

    if (!found->text && *text && (child ? strcmp(child, "/id") == 0 : !found->has_children))
        found->text = arena_strdup(found->arena, text);
}

/* What tells an element from its siblings of the same name. NULL: it only contains others. */
static const char *identity_of(struct arena *a, const struct element *e)
{
    struct identity found = { .arena = a };
    struct why why;

    (void)xml_read(e->begin, (size_t)(e->end - e->begin),
                   &(struct xml_reader){ on_open, on_close, &found, TEXT_MAX, XML_STRICT }, &why);
    return found.text;
}

/* Where the blanks before `at` begin. */
static const char *blanks_before(const char *text, const char *at)
{
    while (at > text && strchr(BLANKS, at[-1]))
        at--;
    return at;
}

static const char *children_set(const struct merge *m, const char *text, const struct element *parent,
                                const struct element *ours);

/* Puts `ours` among the elements of `inner`. `piece` is its text with the blanks before it. */
static const char *child_set(const struct merge *m, const char *inner, const struct element *ours,
                             const char *piece)
{
    struct arena *a = m->arena;
    const char *identity = identity_of(a, ours), *place = blanks_before(inner, inner + strlen(inner));
    bool goes_first = strcmp(ours->name, "mirror") == 0; /* Maven takes the first mirror that matches */
    struct element e;

    for (const char *at = inner; element_read(a, at, &e); at = e.end) {
        if (strcmp(e.name, ours->name) != 0)
            continue;
        if (!identity)
            return children_set(m, inner, &e, ours);
        const char *other = identity_of(a, &e);
        if (!other || strcmp(other, identity) != 0)
            continue;
        if (!goes_first)
            return merge_splice(m, inner, e.begin, e.end, text_of(a, ours));
        return arena_printf(a, "%s%s", piece,
                            merge_splice(m, inner, blanks_before(inner, e.begin), e.end, ""));
    }
    return goes_first ? arena_printf(a, "%s%s", piece, inner) : merge_splice(m, inner, place, place, piece);
}

/* `text` with the children of `ours` in its element `parent`. */
static const char *children_set(const struct merge *m, const char *text, const struct element *parent,
                                const struct element *ours)
{
    struct arena *a = m->arena;
    const char *inner = "";
    struct element child;

    if (parent->inner_begin)
        inner = arena_strndup(a, parent->inner_begin, (size_t)(parent->inner_end - parent->inner_begin));
    for (const char *at = ours->inner_begin; at && element_read(a, at, &child); at = child.end)
        inner = child_set(m, inner, &child, arena_strndup(a, at, (size_t)(child.end - at)));
    if (parent->inner_begin)
        return merge_splice(m, text, parent->inner_begin, parent->inner_end, inner);
    return merge_splice(m, text, parent->end - strlen("/>"), parent->end,
                        arena_printf(a, ">%s\n</%s>", inner, parent->name));
}

static bool is_xml(const struct merge *m, const char *text)
{
    return xml_read(text, strlen(text), &(struct xml_reader){ .text_limit = TEXT_MAX }, m->why) == OK;
}

const char *merge_xml(const struct merge *m, const char *old)
{
    struct element root, ours;
    const char *text;

    if (!is_xml(m, old) || !is_xml(m, m->entries))
        return NULL;
    if (!element_read(m->arena, m->entries, &ours) || !element_read(m->arena, old, &root) ||
        strcmp(root.name, ours.name) != 0)
        return merge_refuse(m, "the file has the wrong XML root element for this package client");
    text = children_set(m, old, &root, &ours);
    return is_xml(m, text) ? text : NULL;
}
