/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the warning for a pattern that is valid but probably a mistake, such as a regular expression, or a
 * folder without a wildcard for its contents. It tests the names that the pattern could match with the same
 * check as the names in blocks. */
#include "pantera/format/pattern_warning.h"

#include <string.h>

#include "pantera/format.h"
#include "src/formats/common/clients.h"

/* The signs of regular expressions, lists and ranges. A path can have most of them. */
static bool has_foreign_signs(const struct pattern *p)
{
    if (*p->key == '^' || *p->key == '!' || strpbrk(p->key, "|{") || text_has_suffix(p->key, "$") ||
        strstr(p->key, "-.*") || strstr(p->key, "..*") || strstr(p->key, "/.*"))
        return true;
    return p->subject != SUBJECT_PATH && p->subject != SUBJECT_FOLDER && strpbrk(p->key, " ,(<>=\\");
}

/* What to append to the name of a folder, a scope or a Maven group, to include its contents; or NULL. */
static const char *contents_suffix(const char *type, enum pattern_use use, const char *text,
                                   const struct pattern *p)
{
    bool is_role = use == PATTERN_OF_ROLE;
    const char *below = is_role ? "/**" : "/*";

    if (text_has_suffix(text, "/"))
        return below + 1;
    if (p->subject == SUBJECT_PATH && is_role && !strpbrk(path_file_name(p->key), "*."))
        return below;
    if (p->subject != SUBJECT_PACKAGE)
        return NULL;
    if (*text == '@' && !strchr(text, '/') && !strstr(text, below + 1))
        return below;
    return type_rules(type)->pattern_subject == PATTERNS_NAME_PATHS && !strpbrk(text, "*:/") ? ".*" : NULL;
}

static bool is_package_name(struct arena *a, const char *type, const char *name)
{
    struct written w;

    if (type_rules(type)->notation->stem)
        return package_stem(a, type, name).name && !strchr(name, '@');
    return package_read(a, type, name, "*", &w, NULL) == OK && strcmp(w.name, name) == 0 &&
           format_name_check(arena_strndup(a, type, type_format_length(type)), name, false, NULL) == OK;
}

/* Tries some texts in place of the last wildcard. A pattern whose beginning is open always passes. */
static bool can_match_package(struct arena *a, const char *type, enum pattern_use use, const char *key)
{
    static const char *const fillings[] = { "x", "x.x", "x/x", "x/x/x", "x/x/x/x" };
    const char *star = strrchr(key, '*');
    bool crosses_slashes = use != PATTERN_OF_ROLE || strstr(key, "**");
    bool found = *key == '*' || strpbrk(key, "[?");

    for (size_t i = 0; i < sizeof fillings / sizeof *fillings && !found; i++) {
        const char *name =
            star ? arena_printf(a, "%.*s%s%s", (int)(star - key), key, fillings[i], star + 1) : key;
        if (crosses_slashes || !strchr(fillings[i], '/'))
            found = is_package_name(a, type, text_replace(a, name, "*", "x"));
    }
    return found;
}

const char *pattern_warning(struct arena *a, const char *type, enum pattern_use use, const char *prefix,
                            const char *text)
{
    static const char *const subjects[] = {
        [SUBJECT_PACKAGE] = "packages",
        [SUBJECT_FOLDER] = "folders",
        [SUBJECT_PATH] = "paths",
        [SUBJECT_FILE_NAME] = "file names",
        [SUBJECT_VERSION] = "versions and tags",
    };
    const char *visible = pattern_visible(a, text);

    if (strcmp(visible, text) != 0)
        return arena_printf(a,
                            "'%s%s' contains an invisible character, so it only matches names with the same "
                            "character; retype the pattern",
                            prefix, visible);
    if (!type)
        return NULL;
    struct pattern p = pattern_read(a, type, use, text);
    const char *means =
        arena_printf(a, "'%s%s' matches the %s '%s'", prefix, text, subjects[p.subject], p.key);
    if (use == PATTERN_OF_BLOCK)
        return strchr(text, '*')
                   ? arena_printf(a, "%s literally, because blocks do not support wildcards", means)
                   : NULL;
    if (has_foreign_signs(&p))
        return arena_printf(
            a, "%s; regular expressions, lists and ranges are not supported, and * is the only wildcard",
            means);
    if (*p.key == '/')
        return arena_printf(a, "%s, but names and paths never start with a slash", means);
    const char *suffix = contents_suffix(type, use, text, &p);
    if (suffix)
        return arena_printf(a, "%s, but nothing below it; use '%s%s%s' to include its contents", means,
                            prefix, text, suffix);
    if (p.subject == SUBJECT_PACKAGE && !can_match_package(a, type, use, p.key)) {
        const struct notation *n = type_rules(type)->notation;
        const char *example =
            n->stem ? "NAME/VERSION/USER/CHANNEL" : package_split(a, type, n->name_example).name;
        return arena_printf(a, "%s, but their names look like '%s'", means, example);
    }
    return NULL;
}
