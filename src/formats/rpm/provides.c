/* SPDX-License-Identifier: Apache-2.0 */
/* Changes an entry of primary.xml, so that dnf does not install an upstream's package in place of ours.
 *
 *   obsoletes   A hosted or denied name becomes a conflict.
 *   provides    A name is removed unless suite_names.may_provide allows it.
 *
 * entry.c has checked that the entry is well-formed. xml_read gives no positions, and is too slow for every
 * entry of every merge, so this file only looks for the limits of tags. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/rpm/rpm.h"

static bool begins_with(const char *at, const char *text)
{
    return strncmp(at, text, strlen(text)) == 0;
}

static const char *text_after(const char *at, const char *end, const char *text)
{
    const char *found = memmem(at, (size_t)(end - at), text, strlen(text));

    return found ? found + strlen(text) : end;
}

/* Returns the end of the tag, comment or CDATA section that begins at `at`. Counts the open elements. */
static const char *markup_skip(const char *at, const char *end, int *depth)
{
    if (begins_with(at, "<!--"))
        return text_after(at + strlen("<!--"), end, "-->");
    if (at[1] == '!' || at[1] == '?')
        return text_after(at, end, at[1] == '!' ? "]]>" : "?>");
    bool is_end_tag = at[1] == '/';
    while ((at += strcspn(at, "\"'>")) < end && *at != '>')
        at = text_after(at + 1, end, *at == '"' ? "\"" : "'");
    if (at >= end)
        return end;
    if (is_end_tag)
        --*depth;
    else if (at[-1] != '/')
        ++*depth;
    return at + 1;
}

static const char *markup_find(const char *at, const char *end)
{
    const char *found = memchr(at, '<', (size_t)(end - at));

    return found ? found : end;
}

static const char *element_skip(const char *at, const char *end)
{
    int depth = 0;

    at = markup_skip(at, end, &depth);
    while (depth > 0 && (at = markup_find(at, end)) < end)
        at = markup_skip(at, end, &depth);
    return at;
}

struct dependency {
    struct arena *arena;
    const char *name;
};

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct dependency *d = arg;

    if (strcmp(path, "entry") == 0)
        d->name = arena_strdup(d->arena, xml_attribute(attributes, "name"));
}

/* The name in an element <rpm:entry>, or "" for anything else. */
static const char *dependency_name(struct arena *a, const char *element, const char *end)
{
    static const char usual[] = "<rpm:entry name=\"";
    struct dependency d = { a, "" };
    struct why why;

    if (begins_with(element, usual)) {
        const char *name = element + strlen(usual);
        size_t length = strcspn(name, "\"&");
        if (name[length] == '"')
            return arena_strndup(a, name, length);
    }
    const struct xml_reader reader = { .on_open = on_open, .arg = &d };
    (void)xml_read(element, (size_t)(end - element), &reader, &why);
    return d.name;
}

/* "lib(x86-64)" stands for the package lib. "perl(Time::Local)" and "libz.so.1()(64bit)" name no package. */
static const char *package_of(struct arena *a, const char *name)
{
    size_t length = strcspn(name, "(");

    if (!length || (name[length] && !text_has_suffix(name, "-64)") && !text_has_suffix(name, "-32)")))
        return NULL;
    return arena_strndup(a, name, length);
}

static bool may_obsolete(const struct suite_names *names, const char *name)
{
    return names->protection(names, name) == NAME_IS_OPEN;
}

struct stripper {
    struct arena *arena;
    const struct suite_names *names;
    const char *kept, *end;  /* the text that is not in `entry` yet */
    struct strbuf entry;     /* without the protected names */
    struct strbuf obsoleted; /* the elements that were removed from `obsoletes` */
};

/* Removes the packages that are not allowed from the list that begins at `at`, and returns the list's end.
 * `removed` may be NULL. */
static const char *list_strip(struct stripper *s, const char *at,
                              bool (*is_allowed)(const struct suite_names *names, const char *name),
                              struct strbuf *removed)
{
    const char *end = element_skip(at, s->end);
    int depth = 0;

    at = markup_skip(at, end, &depth);
    for (const char *next; (at = markup_find(at, end)) < end && at[1] != '/'; at = next) {
        next = element_skip(at, end);
        const char *package = package_of(s->arena, dependency_name(s->arena, at, next));
        if (!package || is_allowed(s->names, package))
            continue;
        strbuf_add(&s->entry, s->kept, (size_t)(at - s->kept));
        s->kept = next;
        if (removed)
            strbuf_add(removed, at, (size_t)(next - at));
    }
    return end;
}

/* Returns the first tag that begins with `tag`, outside of comments and CDATA; or `end`. */
static const char *tag_find(const char *at, const char *end, const char *tag)
{
    int depth = 0;

    while ((at = markup_find(at, end)) < end && !begins_with(at, tag))
        at = markup_skip(at, end, &depth);
    return at;
}

/* rpm reads Obsoletes from the file, and fails a transaction that keeps both packages. A conflict lets dnf
 * know that in time. dnf reads only one list of conflicts, so an existing one is extended. */
static const char *conflicts_add(struct arena *a, const struct strbuf *entry, const char *elements)
{
    const char *end = entry->text + entry->length, *at = tag_find(entry->text, end, "</rpm:conflicts>");

    if (at == end) {
        at = tag_find(entry->text, end, "<rpm:obsoletes");
        elements = arena_printf(a, "<rpm:conflicts>%s</rpm:conflicts>", elements);
    }
    return arena_printf(a, "%.*s%s%s", (int)(at - entry->text), entry->text, elements, at);
}

const char *rpm_strip_provides(struct arena *a, const char *text, size_t size,
                               const struct suite_names *names)
{
    const char *end = text + size;
    struct stripper s = { a, names, text, end, strbuf_in(a), strbuf_in(a) };
    int depth = 0;

    if (!memmem(text, size, "<rpm:", strlen("<rpm:"))) /* filelists.xml and other.xml */
        return NULL;
    for (const char *at = text; (at = markup_find(at, end)) < end;) {
        if (begins_with(at, "<rpm:provides"))
            at = list_strip(&s, at, names->may_provide, NULL);
        else if (begins_with(at, "<rpm:obsoletes"))
            at = list_strip(&s, at, may_obsolete, &s.obsoleted);
        else
            at = markup_skip(at, end, &depth);
    }
    if (s.kept == text)
        return NULL;
    strbuf_add(&s.entry, s.kept, (size_t)(end - s.kept));
    return s.obsoleted.length ? conflicts_add(a, &s.entry, s.obsoleted.text) : s.entry.text;
}
