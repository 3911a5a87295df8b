/* SPDX-License-Identifier: Apache-2.0 */
/* Parses a package as users write it, such as "left-pad@^1.3", into a name and versions
 * (pantera/meta/policy/notation.h). Blocks, exemptions, decisions, package pages and explanations all use
 * this parser, so that one text means the same package everywhere. */
#include <string.h>

#include "pantera/base/query_path.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/search/search.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/policy/natural_order.h"

#define BLANKS " \t\r\n"

static const struct notation *notation_of(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f ? f->notation : NULL;
}

static const char *trimmed(struct arena *a, const char *text)
{
    text = pattern_visible(a, text);
    text += strspn(text, BLANKS);
    size_t length = strlen(text);
    while (length && strchr(BLANKS, text[length - 1]))
        length--;
    return arena_strndup(a, text, length);
}

struct written notation_split(struct arena *a, const char *text)
{
    size_t length = *text ? 1 + strcspn(text + 1, BLANKS "@:=<>~^!([") : 0; /* npm's scopes begin with '@' */
    const char *rest = text + length + strspn(text + length, BLANKS);

    if (!*rest)
        return (struct written){ arena_strndup(a, text, length), NULL };
    return (struct written){ arena_strndup(a, text, length), rest + (*rest == '@' || *rest == ':') };
}

struct written package_split(struct arena *a, const char *type, const char *text)
{
    const struct notation *n = notation_of(type);

    if (!n) /* the name is a path, which can have any character */
        return (struct written){ text + strspn(text, "/"), NULL };
    struct written w = (n->split ? n->split : notation_split)(a, trimmed(a, text));
    return (struct written){ trimmed(a, w.name), w.versions ? trimmed(a, w.versions) : NULL };
}

struct written package_stem(struct arena *a, const char *type, const char *name)
{
    const struct notation *n = notation_of(type);

    return n && n->stem ? n->stem(a, name) : (struct written){ 0 };
}

struct written package_parent(struct arena *a, const char *type, const char *name)
{
    const struct notation *n = notation_of(type);

    return n && n->parent ? n->parent(a, name) : (struct written){ 0 };
}

const char *package_synonym(struct arena *a, const char *type, const char *name)
{
    const struct notation *n = notation_of(type);

    return n && n->synonym && *name ? n->synonym(a, name) : NULL;
}

const struct meta_format *package_rules(struct arena *a, const char *type, const char *name)
{
    const struct meta_format *f = type_rules(type);

    if (f && f->notation && f->notation->stem && !f->notation->stem(a, name).name)
        return f->notation->stem_rules;
    return f ? f : &natural_rules;
}

/* A name that would be divided again has a stray separator. */
static bool is_name(struct arena *a, const char *type, const char *name)
{
    return !strpbrk(name, BLANKS "*?,;|\"'`<>=[]()\\") && !strchr(":/", name[strlen(name) - 1]) &&
           strcmp(package_split(a, type, name).name, name) == 0;
}

enum err package_read(struct arena *a, const char *type, const char *text, const char *versions,
                      struct written *ret, struct why *why)
{
    const struct notation *n = notation_of(type);
    struct written w = package_split(a, type, text);

    if (!*w.name)
        return fail_missing(why, "package", "'package' is required and must be a package name");
    if (n && !is_name(a, type, w.name))
        return fail_input(why, text, "'%.80s' is not a valid package name; use a name like %s", text,
                          n->name_example);
    if (w.versions && versions)
        return fail_input(
            why, text,
            "'%.80s' already includes versions; specify them in either 'package' or 'versions', not both",
            text);
    const char *range = w.versions;
    if (!range)
        range = versions ? trimmed(a, versions) : "*";
    enum err e = range_read(a, package_rules(a, type, w.name), range, &w.versions, why);
    if (!e)
        *ret = w;
    return e;
}

bool type_names_paths(const char *type)
{
    return type_rules(type) && !notation_of(type);
}

const char *file_second_name(struct arena *a, const char *type, const char *path, const char *version)
{
    return version && *version && type_names_paths(type) ? file_path_without_query(a, path) : NULL;
}

struct written package_of_file(struct arena *a, const char *type, const char *path, struct written stored)
{
    if ((!stored.versions || !*stored.versions) && type_names_paths(type))
        artifact_name_of(a, file_path_without_query(a, path), &stored.name, &stored.versions);
    if (!stored.name || !stored.versions || !*stored.versions) {
        /* Releases up to 0.3.0 stored no version for a file whose name does not repeat its folders. */
        struct file_identity id = file_identify(a, type, path);
        return id.folder ? (struct written){ id.package, id.version }
                         : (struct written){ file_path_without_query(a, path), "" };
    }
    struct written parent = package_parent(a, type, stored.name);
    return parent.name ? parent : stored;
}
