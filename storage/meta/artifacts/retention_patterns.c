/* SPDX-License-Identifier: Apache-2.0 */
/* Matches the patterns of retention rules against *facts*, which describe a version or a part of an image
 * (pantera/meta/artifacts/retention.h). There are two kinds of patterns:
 *
 *   selecting   `packages`, `versions`, `match` and `folders` each have one subject: package names, versions
 *               or paths. All that a rule has must match (retention_is_in_scope). `match_on` can make
 *               `match` a pattern for tags, as in "TAG" or "NAME:TAG".
 *   excepting   `except` can only keep data, so it matches any of those subjects, or a digest
 *               (retention_is_excepted).
 *
 * A package has up to three names:
 *
 *   f->package    as its rows store it: "com.acme.lib"
 *   title         as people write it: "com.acme:lib"
 *   listed name   as lists show it. That is the title, except for a generic file without a version.
 *
 * f->files begins with the version's own files (`own_count`). The rest of `file_count` are derived from the
 * version, and are deleted with it. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/identity.h"
#include "storage/meta/artifacts/retention_internal.h"

/* --- the forms of patterns --- */

/* The end of the character or the set, such as "[[:digit:]]", that begins at `at`. */
static const char *glob_element_end(const char *at)
{
    const char *end = *at == '[' ? strchr(at, ']') : NULL;

    while (end && end[-1] == ':' && strchr(end + 1, ']'))
        end = strchr(end + 1, ']');
    return end ? end + 1 : at + 1;
}

const char *glob_colon(const char *pattern)
{
    for (const char *at = pattern; *at; at = glob_element_end(at))
        if (*at == ':')
            return at;
    return NULL;
}

static bool names_folder(const char *pattern)
{
    return strstr(pattern, "_tags") || strstr(pattern, "_manifests") || strstr(pattern, "_blobs");
}

bool glob_is_for_tags(const char *pattern)
{
    if (names_folder(pattern) || strcmp(pattern, "*") == 0)
        return false;
    return glob_colon(pattern) || !strchr(pattern, '/');
}

const char *retention_pattern_at(const json_t *value, size_t index)
{
    return json_string_value(json_is_string(value) && index == 0 ? value : json_array_get(value, index));
}

/* --- selecting --- */

static bool text_matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, 0) == 0;
}

static bool package_is_selected(struct arena *a, const struct retention_rule *rule,
                                const struct retention_facts *f)
{
    const char *title = package_title(a, rule->type, f->package, f->path), *pattern;
    /* Maven's key has a dot in place of the colon, so "com.acme.*" would select com.acme:lib by it. */
    bool has_group = strchr(title, ':') != NULL;
    /* Lists show a generic file by its path. */
    const char *listed_name =
        package_listed_name(rule->type, f->path, title, f->version_count ? f->versions[0] : "");

    for (size_t i = 0; (pattern = retention_pattern_at(rule->packages, i)); i++) {
        if (rule->matches_package_paths && text_matches(pattern, listed_name))
            return true;
        if (has_group ? text_matches(pattern, title) || strcmp(pattern, f->package) == 0
                      : package_matches(a, rule->type, pattern, title))
            return true;
    }
    return false;
}

static bool version_is_selected(struct arena *a, const struct retention_rule *rule, const char *package,
                                const char *version)
{
    const char *pattern;

    if (rule->match_on != MATCH_PATHS) {
        const char *reference =
            glob_colon(rule->match) ? arena_printf(a, "%s:%s", package, version) : version;
        if (!text_matches(rule->match, reference))
            return false;
    }
    for (size_t i = 0; (pattern = retention_pattern_at(rule->versions, i)); i++)
        if (text_matches(pattern, version) || version_is_same(a, rule->type, pattern, version))
            return true;
    return !rule->versions;
}

static bool any_path_matches(const char *pattern, const struct retention_facts *f)
{
    for (unsigned i = 0; i < f->file_count; i++)
        if (text_matches(pattern, f->files[i]->path))
            return true;
    return text_matches(pattern, f->path);
}

/* True for a file that accompanies another one, such as a checksum or a signature. */
static bool is_companion(const char *type, const char *path)
{
    struct arena a;

    arena_init(&a);
    bool found = file_identify(&a, type, path).belongs_to != NULL;
    arena_release(&a);
    return found;
}

const char *retention_unmatched_file(const struct retention_rule *rule, const struct retention_facts *f)
{
    if (!rule->match || rule->match_on == MATCH_TAGS || (rule->match_on == MATCH_UNCLEAR && rule->protects))
        return NULL;
    if (!text_matches(rule->match, f->path))
        return f->path;
    for (unsigned i = 0; i < f->own_count; i++)
        if (!text_matches(rule->match, f->files[i]->path) && !is_companion(rule->type, f->files[i]->path))
            return f->files[i]->path;
    return NULL;
}

const char *retention_folder_of(struct arena *a, const struct retention_rule *rule, const char *path)
{
    if (!rule->folders || strcmp(rule->type, FOLDERS_TYPE) != 0)
        return NULL;
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *folder = arena_strndup(a, path, (size_t)(slash - path));
        if (fnmatch(rule->folders, folder, FNM_PATHNAME) == 0)
            return folder;
    }
    return NULL;
}

static bool all_patterns_match(const struct retention_rule *rule, const struct retention_facts *f)
{
    struct arena a;

    if (rule->tagging != TAGGING_ANY && f->is_untagged != (rule->tagging == TAGGING_UNTAGGED))
        return false;
    if (rule->match && rule->match_on != MATCH_TAGS && !any_path_matches(rule->match, f))
        return false;
    if ((rule->match_on != MATCH_PATHS || rule->versions) && f->version_count == 0)
        return false;
    arena_init(&a);
    bool is_selected = (!rule->packages || package_is_selected(&a, rule, f)) &&
                       (!rule->folders || retention_folder_of(&a, rule, f->path));
    for (unsigned i = 0; is_selected && i < f->version_count; i++)
        is_selected = version_is_selected(&a, rule, f->package, f->versions[i]);
    arena_release(&a);
    return is_selected;
}

bool retention_may_be_in_scope(const struct retention_rule *rule, const struct retention_facts *f)
{
    struct retention_rule for_paths = *rule, for_tags = *rule;

    for_paths.match_on = MATCH_PATHS;
    for_tags.match_on = MATCH_TAGS;
    return all_patterns_match(&for_paths, f) ||
           (rule->match_on != MATCH_PATHS && all_patterns_match(&for_tags, f));
}

bool retention_is_in_scope(const struct retention_rule *rule, const struct retention_facts *f)
{
    if (rule->match_on == MATCH_UNCLEAR && rule->protects)
        return retention_may_be_in_scope(rule, f);
    return all_patterns_match(rule, f);
}

/* --- excepting --- */

/* The pattern can also be just Maven's group. */
static bool names_package(struct arena *a, const char *type, const char *pattern, const char *title)
{
    return text_matches(pattern, title) || package_matches(a, type, pattern, title) ||
           text_matches(arena_printf(a, "%s:*", pattern), title);
}

static bool names_version(struct arena *a, const char *type, const char *pattern,
                          const struct retention_facts *f)
{
    const struct meta_format *rules = package_rules(a, type, f->package);
    bool is_number = isdigit((unsigned char)pattern[*pattern == 'v']) && !strpbrk(pattern, "*?[");
    const char *single = is_number ? version_read(a, rules, pattern) : NULL;

    for (unsigned i = 0; i < f->version_count; i++)
        if (text_matches(pattern, f->versions[i]) || (single && version_is(rules, f->versions[i], single)))
            return true;
    return false;
}

/* A digest needs no name, so whatever precedes it does not matter. It can be abbreviated. */
static bool names_digest(const char *pattern, const unsigned char sha256[32])
{
    const char *digest = strstr(pattern, "sha256:");
    char hex[65];

    if (!digest)
        return false;
    digest += strlen("sha256:");
    hex_encode(sha256, 32, hex);
    return strncasecmp(digest, hex, strspn(digest, "0123456789abcdefABCDEF")) == 0;
}

/* A rule with `protect` keeps what it matches, so its exceptions keep nothing and do not count here. */
bool retention_excepts_digest(const struct retention *t, const unsigned char sha256[32])
{
    const char *pattern;

    for (const struct retention_rule *rule = t->rules; rule < t->rules + t->count; rule++)
        for (size_t i = 0; (pattern = retention_pattern_at(rule->except, i)); i++)
            if (!rule->protects && names_digest(pattern, sha256))
                return true;
    return false;
}

static bool names_file(const char *pattern, const char *path, const unsigned char sha256[32])
{
    return fnmatch(pattern, path, FNM_LEADING_DIR) == 0 || names_digest(pattern, sha256);
}

/* Clients write lib@1.0, lib:1.0 or lib==1.0, and names and versions can contain some of these signs too. */
static bool exception_matches(struct arena *a, const char *type, const char *pattern,
                              const struct retention_facts *f)
{
    const char *title = package_title(a, type, f->package, f->path);

    if (names_file(pattern, f->path, f->sha256) || names_package(a, type, pattern, title) ||
        names_version(a, type, pattern, f))
        return true;
    for (unsigned i = 0; i < f->file_count; i++)
        if (names_file(pattern, f->files[i]->path, f->files[i]->sha256))
            return true;
    for (const char *sign = pattern; (sign = strpbrk(sign, "@:= ")); sign++) {
        const char *name = arena_strndup(a, pattern, (size_t)(sign - pattern));
        if (names_package(a, type, name, title) && names_version(a, type, sign + strspn(sign, "@:= "), f))
            return true;
    }
    return false;
}

bool retention_is_excepted(const struct retention_rule *rule, const struct retention_facts *f)
{
    const char *pattern;
    bool is_excepted = false;
    struct arena a;

    arena_init(&a);
    for (size_t i = 0; !is_excepted && (pattern = retention_pattern_at(rule->except, i)); i++)
        is_excepted = exception_matches(&a, rule->type, pattern, f);
    arena_release(&a);
    return is_excepted;
}
