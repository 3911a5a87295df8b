/* SPDX-License-Identifier: Apache-2.0 */
/* Edits YAML in block style by its indentation, so that comments stay. The parser checks the result. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "src/cli/setup/merge.h"

struct node {
    const char *begin, *children, *end; /* its first line, the following ones, and their end */
    const char *name;                   /* a key, or an item without the credentials of its URL */
    bool is_item;
    bool has_value; /* on the first line */
};

static size_t indent_of(const char *line)
{
    return strspn(line, " ");
}

static bool is_item(const char *line)
{
    return strncmp(line + indent_of(line), "- ", 2) == 0;
}

static const char *content_line(const char *at)
{
    while (*at && (strchr("#\n", at[strspn(at, " \t")]) || strncmp(at, "---", 3) == 0))
        at = merge_next_line(at);
    return at;
}

static void name_read(struct arena *a, struct node *n)
{
    const char *at = n->begin + indent_of(n->begin) + (n->is_item ? 2 : 0);
    char *line = arena_printf(a, "%.*s ", (int)strcspn(at, "\n"), at), *colon, *comment, *sign;

    if ((comment = strstr(line, " #")))
        comment[1] = 0;
    if (!n->is_item && (colon = strstr(line, ": "))) {
        n->has_value = colon[1 + strspn(colon + 1, " ")] != 0;
        *colon = 0;
    }
    line += strspn(line, " \"'");
    line[strcspn(line, " \"'")] = 0;
    n->name = n->is_item && (sign = strchr(line, '@')) ? sign + 1 : line;
}

/* Reads the node at or after `at`. False: there are no more. */
static bool node_read(struct arena *a, const char *at, struct node *n)
{
    at = content_line(at);
    if (!*at)
        return false;
    *n = (struct node){ .begin = at, .is_item = is_item(at) };
    n->children = n->end = merge_next_line(at);
    name_read(a, n);
    /* The items of a key may have the key's own indentation. */
    for (at = content_line(n->end); *at; at = content_line(n->end)) {
        if (indent_of(at) + (is_item(at) && !n->is_item) <= indent_of(n->begin))
            break;
        n->end = merge_next_line(at);
    }
    return true;
}

static const char *indented(struct arena *a, const struct node *n, size_t indent)
{
    struct strbuf lines = strbuf_in(a);

    for (const char *at = n->begin; at < n->end; at = merge_next_line(at)) {
        const char *rest = at + indent_of(n->begin);
        strbuf_printf(&lines, "%*s%.*s", (int)indent, "", (int)(merge_next_line(at) - rest), rest);
    }
    return lines.text;
}

static json_t *yaml_of(const struct merge *m, const char *text)
{
    json_t *parsed;

    return yaml_to_json(text, strlen(text), &parsed, m->why) ? NULL : json_in(m->arena, parsed);
}

/* The node "key: [a, b]" in block style. NULL: it has another value, or a comment that would be lost. */
static const char *list_unfold(const struct merge *m, const struct node *n)
{
    const char *text = arena_strndup(m->arena, n->begin, (size_t)(n->end - n->begin));
    const char *bracket = strchr(text, '[');
    const json_t *list = json_object_get(yaml_of(m, text), n->name), *item;
    struct strbuf lines = strbuf_in(m->arena);
    size_t i;

    if (!bracket || !json_is_array(list) || strchr(text, '#'))
        return NULL;
    while (bracket[-1] == ' ')
        bracket--;
    strbuf_printf(&lines, "%.*s\n", (int)(bracket - text), text);
    json_array_foreach (list, i, item) {
        if (!json_is_string(item) || strchr(json_string_value(item), '\''))
            return NULL;
        strbuf_printf(&lines, "%*s- '%s'\n", (int)indent_of(text), "", json_string_value(item));
    }
    return lines.text;
}

static const char *block_set(const struct merge *m, const char *block, const char *ours);

static const char *node_set(const struct merge *m, const char *block, const struct node *ours)
{
    struct arena *a = m->arena;
    const char *first = content_line(block), *end = block + strlen(block), *inner;
    const char *piece = indented(a, ours, indent_of(*first ? first : ours->begin));
    struct node n;

    for (const char *at = block; node_read(a, at, &n); at = n.end) {
        if (n.is_item != ours->is_item || strcmp(n.name, ours->name) != 0)
            continue;
        if (ours->children == ours->end || (!n.has_value && n.children == n.end))
            return merge_splice(m, block, n.begin, n.end, piece);
        const char *unfolded = n.has_value ? list_unfold(m, &n) : NULL;
        if (unfolded)
            return node_set(m, merge_splice(m, block, n.begin, n.end, unfolded), ours);
        if (n.has_value)
            return merge_refuse(m, "'%s' has an inline value in brackets or braces", n.name);
        inner = block_set(m, arena_strndup(a, n.children, (size_t)(n.end - n.children)),
                          arena_strndup(a, ours->children, (size_t)(ours->end - ours->children)));
        return inner ? merge_splice(m, block, n.children, n.end, inner) : NULL;
    }
    return ours->is_item ? merge_splice(m, block, first, first, piece)
                         : merge_splice(m, block, end, end, piece);
}

static const char *block_set(const struct merge *m, const char *block, const char *ours)
{
    struct node n;

    for (const char *at = ours; block && node_read(m->arena, at, &n); at = n.end)
        block = node_set(m, block, &n);
    return block;
}

const char *merge_yaml(const struct merge *m, const char *old)
{
    json_t *before = *content_line(old) ? yaml_of(m, old) : json_in(m->arena, json_object());
    json_t *ours = yaml_of(m, m->entries), *after, *value;
    const char *text = before && ours ? block_set(m, old, m->entries) : NULL, *key;

    if (!text)
        return NULL;
    after = yaml_of(m, text);
    json_object_foreach (ours, key, value)
        json_object_del(before, key);
    if (!merge_contains(after, ours) || !merge_contains(after, before))
        return merge_refuse(m, "it is not a single block-style mapping");
    return text;
}
