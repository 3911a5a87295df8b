/* SPDX-License-Identifier: Apache-2.0 */
/* Edits the files that have keys in sections: ini, env and TOML. They differ in where an entry ends and in
 * which spellings mean the same key, so each has its own reader. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/parse/toml.h"
#include "src/cli/setup/merge.h"

#define TOML_STEP "\x1f" /* follows each key in the name of a table */

enum entry_kind { ENTRY_COMMENT, ENTRY_SECTION, ENTRY_KEY };
struct entry {
    enum entry_kind kind;
    const char *begin, *end; /* whole lines */
    const char *name;        /* of the section or key, in one spelling */
    const char *value;       /* ini, env: where it begins */
    bool is_table;           /* TOML: a dotted key or an inline table */
};

struct dialect {
    /* Reads the entry at e->begin. False: the text is not valid there. */
    bool (*read)(struct arena *a, struct entry *e);
    const char *separators; /* of the items of a list */
};

static int indent_of(const char *line)
{
    return (int)strspn(line, " \t");
}

static bool is_comment(const char *line)
{
    return strchr("#;\n", line[indent_of(line)]) != NULL;
}

/* --- readers --- */

/* One line: a comment, "[section]", or a key that ends at one of `signs`. */
static bool read_line(struct arena *a, struct entry *e, const char *signs)
{
    const char *at = e->begin + indent_of(e->begin);
    size_t line = strcspn(at, "\n"), length = strcspn(at, *at == '[' ? "]\n" : signs);

    e->end = merge_next_line(at);
    if (is_comment(at))
        return true;
    if (length >= line)
        return false;
    e->kind = *at == '[' ? ENTRY_SECTION : ENTRY_KEY;
    e->value = at + length + 1;
    while (length && strchr(" \t", at[length - 1]))
        length--;
    e->name = arena_strndup(a, at, length);
    return true;
}

static bool read_env(struct arena *a, struct entry *e)
{
    (void)read_line(a, e, "=\n"); /* a key without a value is allowed, and is not one of ours */
    return true;
}

static bool read_ini(struct arena *a, struct entry *e)
{
    if (!read_line(a, e, "=:\n"))
        return false;
    if (e->kind != ENTRY_KEY)
        return true;
    e->name = text_replace(a, text_lower(a, e->name), "_", "-");
    for (const char *at = e->end; *at && (is_comment(at) || indent_of(at) > indent_of(e->begin));) {
        bool continues = !is_comment(at);
        at = merge_next_line(at);
        e->end = continues ? at : e->end;
    }
    return true;
}

/* The parser decides where an entry ends: at the first line with which the entry is complete. */
static bool read_toml(struct arena *a, struct entry *e)
{
    struct strbuf name = strbuf_in(a);
    json_t *parsed = NULL;
    struct why why;
    void *member;

    e->end = merge_next_line(e->begin);
    if (is_comment(e->begin))
        return true;
    while (toml_to_json(e->begin, (size_t)(e->end - e->begin), &parsed, &why)) {
        if (!*e->end)
            return false;
        e->end = merge_next_line(e->end);
    }
    e->kind = e->begin[indent_of(e->begin)] == '[' ? ENTRY_SECTION : ENTRY_KEY;
    for (json_t *level = parsed;
         (member = json_object_iter(level)) && (e->kind == ENTRY_SECTION || !name.length);) {
        level = json_object_iter_value(member);
        strbuf_printf(&name, "%s" TOML_STEP, json_object_iter_key(member));
        e->is_table = json_is_object(level);
    }
    e->name = name.text;
    json_decref(parsed);
    return true;
}

/* --- editing --- */

struct found {
    struct entry key;  /* ENTRY_COMMENT: the section does not have the key */
    struct entry last; /* of the section, or its header; `end` NULL: there is no such section */
};

/* Looks for `key` in `section`, and for that section's last entry. False: the file cannot be edited. A
 * missing key is no failure. */
static bool find(const struct merge *m, const struct dialect *d, const char *text, const char *section,
                 const char *key, struct found *ret)
{
    const char *now = "";
    struct entry e;

    *ret = (struct found){ .last = { .begin = "", .end = *section ? NULL : text } };
    for (const char *at = text; *at; at = e.end) {
        e = (struct entry){ .begin = at };
        if (!d->read(m->arena, &e))
            return merge_refuse(m, "the line '%.*s' has no key", (int)strcspn(at, "\n"), at);
        if (e.kind == ENTRY_COMMENT)
            continue;
        if (e.kind == ENTRY_SECTION)
            now = e.name;
        const char *table =
            e.kind == ENTRY_KEY && e.is_table ? arena_printf(m->arena, "%s%s", now, e.name) : NULL;
        if (table && strncmp(section, table, strlen(table)) == 0)
            return merge_refuse(
                m, "'%.*s' is written as a TOML inline table or with dotted keys, which setup cannot edit",
                (int)strlen(e.name) - 1, e.name);
        if (strcmp(now, section) != 0)
            continue;
        ret->last = e;
        if (e.kind == ENTRY_KEY && strcmp(e.name, key) == 0)
            ret->key = e;
    }
    return true;
}

static bool is_list(const struct merge *m, const char *key)
{
    return merge_has_item(m->lists, json_in(m->arena, json_string(key)));
}

/* Adds our first item to a list: at its front if it has commas, since those lists are asked in order. */
static const char *item_add(const struct merge *m, const struct dialect *d, const char *text,
                            const struct entry *old, const struct entry *ours)
{
    struct arena *a = m->arena;
    const char *first = ours->value + strspn(ours->value, d->separators);
    const char *item = arena_strndup(a, first, strcspn(first, d->separators));
    const char *items = old->value + indent_of(old->value);

    for (const char *line = old->value; line < old->end; line = merge_next_line(line)) {
        char *words = arena_strndup(a, line, is_comment(line) ? 0 : strcspn(line, "\n"));
        while (words)
            if (strcmp(strsep(&words, d->separators), item) == 0)
                return text;
    }
    if (strchr(d->separators, ','))
        return merge_splice(m, text, items, items, arena_printf(a, "%s%s", item, *items == '\n' ? "" : ","));
    return merge_splice(m, text, old->end, old->end,
                        arena_printf(a, "%.*s    %s\n", indent_of(old->begin), old->begin, item));
}

/* Our entry, indented like its neighbour: in an ini file, a deeper line continues the one before it. */
static const char *indented_like(struct arena *a, const struct entry *ours, const struct entry *neighbour)
{
    struct strbuf lines = strbuf_in(a);

    for (const char *at = ours->begin; at < ours->end; at = merge_next_line(at)) {
        strbuf_add(&lines, neighbour->begin, (size_t)indent_of(neighbour->begin));
        strbuf_add(&lines, at, (size_t)(merge_next_line(at) - at));
    }
    return lines.text;
}

static const char *entry_set(const struct merge *m, const struct dialect *d, const char *text,
                             const struct entry *section, const struct entry *ours)
{
    struct arena *a = m->arena;
    struct found f;

    if (!find(m, d, text, section->name, ours->name, &f))
        return NULL;
    if (f.key.kind == ENTRY_KEY && is_list(m, ours->name))
        return item_add(m, d, text, &f.key, ours);
    if (f.key.kind == ENTRY_KEY)
        return merge_splice(m, text, f.key.begin, f.key.end, indented_like(a, ours, &f.key));
    if (f.last.end)
        return merge_splice(m, text, f.last.end, f.last.end, indented_like(a, ours, &f.last));
    return arena_printf(a, "%s\n%.*s%.*s", text, (int)(section->end - section->begin), section->begin,
                        (int)(ours->end - ours->begin), ours->begin);
}

static const char *entries_set(const struct merge *m, const struct dialect *d, const char *text)
{
    struct entry section = { .name = "" }, ours;

    for (const char *at = m->entries; text && *at; at = ours.end) {
        ours = (struct entry){ .begin = at };
        if (!d->read(m->arena, &ours))
            return merge_refuse(m, "the server sent an invalid configuration snippet");
        if (ours.kind == ENTRY_SECTION)
            section = ours;
        else if (ours.kind == ENTRY_KEY)
            text = entry_set(m, d, text, &section, &ours);
    }
    return text;
}

const char *merge_ini(const struct merge *m, const char *old)
{
    return entries_set(m, &(const struct dialect){ read_ini, " \t\n" }, old);
}

const char *merge_env(const struct merge *m, const char *old)
{
    return entries_set(m, &(const struct dialect){ read_env, " ,|\n" }, old);
}

static json_t *toml_of(const struct merge *m, const char *text)
{
    json_t *parsed;

    return toml_to_json(text, strlen(text), &parsed, m->why) ? NULL : json_in(m->arena, parsed);
}

const char *merge_toml(const struct merge *m, const char *old)
{
    json_t *expected = toml_of(m, old);
    const char *text = expected ? entries_set(m, &(const struct dialect){ read_toml, "" }, old) : NULL;

    if (!text)
        return NULL;
    if (json_object_update_recursive(expected, toml_of(m, m->entries)) ||
        !json_equal(expected, toml_of(m, text)))
        return merge_refuse(m, "the new entries would change the meaning of existing ones");
    return text;
}
