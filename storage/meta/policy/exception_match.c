/* SPDX-License-Identifier: Apache-2.0 */
/* Reads which packages and versions an exception names (pantera/meta/policy/exception.h). */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/meta/policy/exception.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/repositories/format.h"

enum { VERSION_MAX = 255 };

/* Upstream can have versions outside its format's grammar, so only text that means several is rejected. */
enum err single_version_read(struct arena *a, const char *type, const char *package, const char *version,
                             struct written *ret, struct why *why)
{
    struct written w = package_split(a, type, package);
    const char *range;

    if (version && w.versions)
        return fail_input(why, package, "'%.80s' already includes a version; specify the version only once",
                          package);
    if (version)
        w.versions = version;
    if (!*w.name || strlen(w.name) > LIMIT_PATH || !w.versions || !*w.versions ||
        strlen(w.versions) > VERSION_MAX)
        return fail_input(why, "artifact", "'artifact' and 'version' are required and must be strings");
    const struct meta_format *rules = package_rules(a, type, w.name);
    if (type_rules(type) && rules != type_rules(type))
        return fail_input(why, package, "'%.80s' matches several packages; specify a single one, such as %s",
                          package, type_rules(type)->notation->name_example);
    const char *single = version_single(a, rules, w.versions);
    if (!single && range_read(a, rules, w.versions, &range, NULL) == OK)
        return fail_input(
            why, w.versions,
            "'%.80s' matches several versions; unblock a single version, or use `pantera allow`", w.versions);
    *ret = (struct written){ w.name, single ? single : w.versions };
    return OK;
}

/* Greedy: after a mismatch, only the last star has to be tried again. */
bool cooldown_pattern_fits(const char *pattern, const char *text)
{
    const char *star = NULL, *again = NULL;

    while (*text) {
        if (*pattern == '*') {
            star = pattern++;
            again = text;
        } else if (*pattern && (*pattern == '?' || *pattern == *text)) {
            pattern++;
            text++;
        } else if (star) {
            pattern = star + 1;
            text = ++again;
        } else {
            return false;
        }
    }
    while (*pattern == '*')
        pattern++;
    return !*pattern;
}

/* A pattern that begins with a star is complete, so it gets no prefix and loses no part. */
static struct written exception_split(struct arena *a, const char *type, const struct exception *e)
{
    struct written w =
        *e->subject == '*' ? (struct written){ e->subject, NULL } : package_split(a, type, e->subject);

    if (w.versions && strcmp(e->version, "*") != 0) /* both name versions: the name is meant literally */
        w = (struct written){ e->subject, NULL };
    return (struct written){ package_key(a, type, w.name), w.versions ? w.versions : e->version };
}

struct exempted exempted_read(struct arena *a, const char *type, const struct exception *e)
{
    struct written w = exception_split(a, type, e);
    struct exempted read = { arena_strdup(a, w.name), arena_strdup(a, w.versions), NULL };

    if (range_read(a, package_rules(a, type, read.key), read.versions, &read.range, NULL))
        read.range = NULL;
    return read;
}

enum err exception_usable(struct arena *a, const char *type, const struct exception *e, struct why *why)
{
    struct written w = exception_split(a, type, e);
    const struct meta_format *rules = package_rules(a, type, w.name);
    const char *range;

    if (rules->notation && strpbrk(w.name, " ,=<>"))
        return fail_input(why, e->subject, "'%.80s' is not a valid name or name pattern", e->subject);
    if (strpbrk(w.versions, "*?") && !strpbrk(w.versions, " ,|<>=^"))
        return OK;
    return range_read(a, rules, w.versions, &range, why);
}

bool exception_names(struct arena *a, const char *type, const struct exception *e, const char *key)
{
    const char *pattern = exception_split(a, type, e).name, *stem = package_stem(a, type, key).name;

    return cooldown_pattern_fits(pattern, key) || (stem && cooldown_pattern_fits(pattern, stem));
}

static bool covers(struct arena *a, const char *type, const struct exempted *e, struct written w)
{
    return w.name && cooldown_pattern_fits(e->key, w.name) &&
           (cooldown_pattern_fits(e->versions, w.versions) ||
            (e->range && range_contains(package_rules(a, type, w.name), e->range, w.versions)));
}

bool exempted_covers(struct arena *a, const char *type, const struct exempted *e, const char *key,
                     const char *version)
{
    return covers(a, type, e, (struct written){ key, version }) ||
           covers(a, type, e, package_stem(a, type, key));
}
