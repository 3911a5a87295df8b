/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a text is the name of a package, and not a file name or the syntax of another tool. A block
 * with such a name would never match. */
#include <fnmatch.h>
#include <regex.h>

#include "pantera/format.h"
#include "src/formats/common/clients.h"

/* A file's name has a version in it. There are packages with names such as "tar.gz". */
static bool is_file_name(const struct format_clients *form, const char *name)
{
    static const char *const archives[] = { ".tgz", ".tar", ".tar.gz", ".tar.bz2", ".tar.xz", ".zip" };
    bool has_suffix = false;

    for (size_t i = 0; i < sizeof archives / sizeof *archives; i++)
        has_suffix = has_suffix || text_has_suffix(name, archives[i]);
    for (size_t i = 0; i < sizeof form->suffixes / sizeof *form->suffixes && form->suffixes[i]; i++)
        has_suffix = has_suffix || text_has_suffix(name, form->suffixes[i]);
    return has_suffix && (fnmatch("*[-_./][0-9]*", name, 0) == 0 || fnmatch("*[-_./]v[0-9]*", name, 0) == 0);
}

static bool fits(const char *name, const char *expression)
{
    regex_t compiled;

    check(regcomp(&compiled, expression, REG_EXTENDED | REG_NOSUB) == 0);
    bool found = regexec(&compiled, name, 0, NULL, 0) == 0;
    regfree(&compiled);
    return found;
}

enum err format_name_check(const char *format, const char *name, bool is_literal, struct why *why)
{
    const struct meta_format *rules = format_rules(format);
    const struct notation *n = rules ? rules->notation : NULL;
    const struct format_clients *form = format_clients(format);

    if (!n) /* the name is a path */
        return OK;
    if (is_file_name(form, name))
        return fail_input(why, name, "'%.80s' is a file name, not a package name; use a name like %s", name,
                          n->name_example);
    if (form->name_always && !fits(name, form->name_always))
        return fail_input(why, name, "invalid %s package name '%.80s'; use a name like %s", format, name,
                          n->name_example);
    if (!is_literal && form->name_seldom && fits(name, form->name_seldom))
        return fail_input(why, name,
                          "'%.60s' does not look like a plain package name; use a name like %s. If this is "
                          "the exact name, use its package URL (pkg:%s/NAME)",
                          name, n->name_example, format);
    return OK;
}
