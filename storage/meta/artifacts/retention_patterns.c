/* SPDX-License-Identifier: Apache-2.0 */
/* Matches the patterns of retention rules (pantera/meta/artifacts/retention.h). Every pattern is compared
 * with paths. In a hosted repository of images, "TAG" and "NAME:TAG" are compared with tags too.
 *
 * Up to 0.5.0 they were not, so a stored rule with "pr-*" deleted no such tag. An upgrade must not change
 * that. Therefore a pattern matches tags only if somebody has added it to the rules since. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/sql.h"

#define PATTERNS_SCHEMA "tag_change" /* came with the column tag_patterns */
#define NAME_BYTES "abcdefghijklmnopqrstuvwxyz0123456789._-/"
#define TAG_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* --- the forms of patterns --- */

/* Returns the end of the character or the set, such as "[[:digit:]]", that begins at `at`. */
static const char *element_end(const char *at)
{
    const char *end = *at == '[' ? strchr(at, ']') : NULL;

    while (end && end[-1] == ':' && strchr(end + 1, ']'))
        end = strchr(end + 1, ']');
    return end ? end + 1 : at + 1;
}

/* The colon between the name and the tag, or NULL. */
static const char *colon_find(const char *pattern)
{
    for (const char *at = pattern; *at; at = element_end(at))
        if (*at == ':')
            return at;
    return NULL;
}

static bool names_folder(const char *pattern)
{
    return strstr(pattern, "_tags") || strstr(pattern, "_manifests") || strstr(pattern, "_blobs");
}

static bool is_tag_pattern(const char *pattern)
{
    return !names_folder(pattern) && (colon_find(pattern) || !strchr(pattern, '/'));
}

/* --- matching --- */

static bool tag_matches(const char *pattern, const char *package, const char *tag)
{
    struct arena a;

    if (!is_tag_pattern(pattern))
        return false;
    if (!colon_find(pattern))
        return fnmatch(pattern, tag, 0) == 0;
    arena_init(&a);
    bool matches = fnmatch(pattern, arena_printf(&a, "%s:%s", package, tag), 0) == 0;
    arena_release(&a);
    return matches;
}

bool retention_is_excepted(const struct retention_rule *rule, const struct retention_facts *f)
{
    const json_t *item;
    size_t i;

    json_array_foreach (rule->except, i, item) {
        const char *pattern = json_string_value(item);
        if (fnmatch(pattern, f->path, 0) == 0)
            return true;
        for (unsigned k = 0; k < f->version_count; k++)
            if (tag_matches(pattern, f->package, f->versions[k]))
                return true;
    }
    return false;
}

bool retention_matches_by_tag(const struct retention_rule *rule, const struct retention_facts *f)
{
    for (unsigned k = 0; rule->matches_tags && k < f->version_count; k++)
        if (!tag_matches(rule->match, f->package, f->versions[k]))
            return false;
    return rule->matches_tags && f->version_count > 0;
}

/* --- patterns from before the upgrade --- */

/* The patterns in the stored rules of the repository ?1 that match only paths. */
#define OLD_PATTERNS                                                                                         \
    "SELECT j.value ->> 'match' FROM repository r, json_each(r.config, '$.repo.retention') j WHERE r.id = "  \
    "?1 "                                                                                                    \
    "EXCEPT SELECT j.value FROM retention t, json_each(t.tag_patterns) j WHERE t.repo_id = ?1"

bool retention_pattern_is_old(struct meta_reader *r, int64_t repo_id, const char *pattern)
{
    if (!reader_has(r, PATTERNS_SCHEMA))
        return true;
    struct sql *q = sql_read(r, OLD_PATTERNS " INTERSECT SELECT ?2");
    sql_bind(q, "is", repo_id, pattern);
    bool is_old = sql_row(q);
    sql_end(q);
    return is_old;
}

void retention_patterns_note(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules)
{
    struct arena *a = txn_arena(t);

    if (!txn_has(t, PATTERNS_SCHEMA))
        return;
    check(
        sql_do(
            t,
            "UPDATE retention SET tag_patterns = (SELECT json_group_array(n.value ->> 'match') "
            "FROM json_each(?3) n WHERE n.value ->> 'match' IN (SELECT value FROM json_each(tag_patterns)) "
            "OR NOT EXISTS (SELECT 1 FROM json_each(?2) o WHERE o.value ->> 'match' = n.value ->> 'match')) "
            "WHERE repo_id = ?1",
            "iss", repo_id, json_is_array(old_rules) ? json_text(a, json_deep_copy(old_rules)) : "[]",
            json_text(a, json_deep_copy(rules))) == OK);
}

/* --- warnings --- */

/* Returns the first byte from `at` to `end` that is neither a wildcard nor in `allowed`, or 0. */
static char stray_byte(const char *at, const char *end, const char *allowed)
{
    for (; at < end; at = element_end(at))
        if (!strchr("*?[\\", *at) && !strchr(allowed, *at))
            return *at;
    return 0;
}

/* NULL: the pattern can match a tag. */
static const char *tag_pattern_problem(struct arena *a, const char *repo, const char *pattern)
{
    const char *colon = colon_find(pattern), *tag = colon ? colon + 1 : pattern;

    if (strchr(pattern, '@') || strncmp(pattern, "sha256:", strlen("sha256:")) == 0)
        return "can never match, because rules match tags, not digests";
    if (!*tag || colon == pattern)
        return "can never match. Use NAME:TAG, with * for any name or any tag";
    if (stray_byte(tag, tag + strlen(tag), TAG_BYTES))
        return "can never match, because tags contain only letters, digits, '.', '_' and '-'. The wildcards "
               "are *, ? and [a-z]; regular expressions are not supported";
    if (colon && stray_byte(pattern, colon, NAME_BYTES))
        return "can never match, because image names contain only lowercase letters, digits, '.', '_', '-' "
               "and '/'";
    const char *prefix = arena_printf(a, "%s/", repo);
    if (strncmp(pattern, prefix, strlen(prefix)) == 0)
        return "starts with the repository name, which is not part of the image name";
    return NULL;
}

static bool has_path_for(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *pattern)
{
    struct sql *q =
        sql_read(r, "SELECT 1 FROM artifact WHERE repo_id = ?1 AND path >= ?2 AND path < ?2 || '~'");

    sql_bind(q, "is", repo_id, arena_strndup(a, pattern, strcspn(pattern, "*?[\\")));
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

struct pattern_check {
    struct meta_reader *reader;
    struct arena *arena;
    int64_t repo_id; /* 0: the repository is new */
    const char *repo, *type;
};

static const char *pattern_problem(const struct pattern_check *c, const char *pattern)
{
    if (names_folder(pattern))
        return NULL;
    if (!is_tag_pattern(pattern))
        return strpbrk(pattern, "*?[") ? NULL : "can never match. To match all tags of an image, use NAME:*";
    if (!type_is_proxy(c->type))
        return tag_pattern_problem(c->arena, c->repo, pattern);
    if (colon_find(pattern) || !strchr(pattern, '*'))
        return "can never match, because a proxy's rules delete layers, not tags";
    return NULL;
}

static const char *old_pattern_problem(const struct pattern_check *c, const char *pattern)
{
    if (type_is_proxy(c->type) || !is_tag_pattern(pattern) ||
        !retention_pattern_is_old(c->reader, c->repo_id, pattern))
        return NULL;
    if (!colon_find(pattern) && (*pattern == '*' || has_path_for(c->reader, c->arena, c->repo_id, pattern)))
        return NULL;
    return "matches nothing, because patterns saved before the upgrade to 0.6.0 only match paths. To make "
           "the pattern match tags, finish the upgrade, remove the rule, save, and add the rule again";
}

static void warning_add(json_t *warnings, size_t rule, const char *pattern, const char *problem)
{
    if (problem)
        json_array_append_new(warnings,
                              json_sprintf("retention rule %zu: \"%s\" %s", rule + 1, pattern, problem));
}

void retention_patterns_check(struct meta_reader *r, struct arena *a, const char *repo, const char *type,
                              const json_t *rules, json_t *warnings)
{
    struct repository_row row;
    const struct pattern_check c = { r, a, repository_get(r, a, repo, &row) == OK ? row.id : 0, repo, type };
    const json_t *rule, *item;
    size_t i, k;

    if (!*type_versions(type))
        return;
    json_array_foreach (rules, i, rule) {
        const char *match = json_get_text(rule, "match");
        const char *problem = *match ? pattern_problem(&c, match) : NULL;
        warning_add(warnings, i, match, problem || !*match ? problem : old_pattern_problem(&c, match));
        json_array_foreach (json_object_get(rule, "except"), k, item)
            if (json_string_length(item))
                warning_add(warnings, i, json_string_value(item),
                            pattern_problem(&c, json_string_value(item)));
    }
}
