/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the URLs in a project's file that lead around this server, with the `checks` that
 * src/formats/common/setup.toml describes. */
#include <ctype.h>
#include <fnmatch.h>
#include <regex.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url_source.h"
#include "pantera/format/setup_table.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/sources.h"

enum verdict { HARMLESS, REGISTRY, MIRRORED, DIRECT, DIRECT_HOST, VERDICTS };

static const char *const verdict_keys[VERDICTS] = { "harmless", "registry", "mirrored", "direct",
                                                    "direct_host" };

struct scan {
    struct arena *arena;
    const struct sources *sources;
    const char *text;
    bool *is_decided;    /* for each offset at which a URL or a variable ends */
    json_t *direct_urls; /* as keys; a lock file repeats them where it lists a registry's files */
    const struct leftovers *found;
};

/* --- the checks --- */

static void parts_fill(struct arena *a, json_t *parts, json_t *place)
{
    void *only = json_object_iter(place);
    const char *region = json_string_value(json_object_iter_value(only)), *name;
    json_t *part;

    json_object_foreach (parts, name, part)
        region = text_replace(a, region, arena_printf(a, "{%s}", name), json_string_value(part));
    json_object_iter_set_new(place, only, json_string(region));
}

json_t *leftovers_checks(struct arena *a, const json_t *answer)
{
    const json_t *table = setup_table_read(a);
    json_t *checks = json_object_get(table, "checks_for_all"), *item, *place;
    size_t i, k;

    json_array_extend(checks, json_object_get(project_rules(a, table, answer), "checks"));
    json_array_foreach (checks, i, item)
        json_array_foreach (json_object_get(item, "urls"), k, place)
            parts_fill(a, json_object_get(table, "parts"), place);
    return checks;
}

/* A check that only excuses URLs does not say what the others in its files are. */
static bool knows_files(const json_t *item)
{
    const json_t *place;
    size_t i;

    json_array_foreach (json_object_get(item, "urls"), i, place)
        if (!json_object_get(place, verdict_keys[HARMLESS]))
            return true;
    return false;
}

json_t *leftovers_patterns(struct arena *a, const json_t *checks)
{
    json_t *patterns = json_in(a, json_array()), *item;
    size_t i;

    json_array_foreach (checks, i, item)
        if (knows_files(item))
            json_array_extend(patterns, json_object_get(item, "files"));
    return patterns;
}

/* A pattern matches the whole path, or its end after a slash. */
static bool path_matches(const json_t *patterns, const char *path)
{
    const json_t *pattern;
    size_t i;

    json_array_foreach (patterns, i, pattern)
        if (fnmatch(json_string_value(pattern), path, FNM_PATHNAME) == 0)
            return true;
    return strchr(path, '/') && path_matches(patterns, strchr(path, '/') + 1);
}

/* --- one file --- */

static void host_add(struct arena *a, json_t *hosts, const char *url)
{
    const char *source = url_source(a, url);

    json_object_set_new_nocheck(hosts, arena_strndup(a, source, strcspn(source, "/")), json_true());
}

static void url_add(const struct scan *s, enum verdict verdict, const char *url)
{
    bool is_git = strncmp(url, "git", strlen("git")) == 0 || strncmp(url, "ssh", strlen("ssh")) == 0;

    if (verdict == HARMLESS || strstr(url, "file://") || source_is_here(s->sources, url))
        return;
    if (verdict == MIRRORED) {
        host_add(s->arena, s->found->mirrored, url);
        return;
    }
    if (verdict == DIRECT || is_git)
        json_object_set_new_nocheck(s->direct_urls, url, json_true());
    host_add(s->arena, json_object_get(s->direct_urls, url) ? s->found->direct : s->found->registries, url);
}

/* Beside a URL, a variable is probably a password. */
static void variables_scan(const struct scan *s, enum verdict verdict, const char *begin, const char *end)
{
    bool is_registry = (verdict == REGISTRY || verdict == MIRRORED) &&
                       !memmem(begin, (size_t)(end - begin), "://", strlen("://"));

    if (verdict != HARMLESS && !is_registry)
        return;
    for (const char *at = begin; (at = memchr(at, '$', (size_t)(end - at)));) {
        const char *name = at + 1 + (at[1] == '{');
        for (at = name; at < end && (isalnum((unsigned char)*at) || strchr("_.", *at));)
            at++;
        if (at >= end && at == name)
            return;
        if (is_registry && at > name && !s->is_decided[at - s->text])
            json_object_set_new_nocheck(s->found->variables,
                                        arena_strndup(s->arena, name, (size_t)(at - name)), json_true());
        s->is_decided[at - s->text] = true;
    }
}

static void region_scan(const struct scan *s, enum verdict verdict, const char *begin, const char *end)
{
    if (verdict == DIRECT_HOST) {
        const char *host = end;
        while (host > begin && !strchr("\"@", host[-1]))
            host--;
        host_add(s->arena, s->found->direct, arena_strndup(s->arena, host, (size_t)(end - host)));
        return;
    }
    for (const char *at = begin; at < end && memmem(at, (size_t)(end - at), "://", strlen("://"));) {
        const char *url = source_url_next(s->arena, s->text, &at);
        if (!s->is_decided[at - s->text])
            url_add(s, verdict, url);
        s->is_decided[at - s->text] = true;
    }
    variables_scan(s, verdict, begin, end);
}

static void place_scan(const struct scan *s, enum verdict verdict, const char *expression)
{
    const regoff_t length = (regoff_t)strlen(s->text);
    regmatch_t match = { .rm_so = 0, .rm_eo = length };
    regex_t region;
    int problem = regcomp(&region, expression, REG_EXTENDED);

    check(!problem);
    while (match.rm_so < length && regexec(&region, s->text, 1, &match, REG_STARTEND) == 0) {
        region_scan(s, verdict, s->text + match.rm_so, s->text + match.rm_eo);
        match = (regmatch_t){ .rm_so = match.rm_eo + (match.rm_eo == match.rm_so), .rm_eo = length };
    }
    regfree(&region);
}

static void places_scan(const struct scan *s, const json_t *places)
{
    const json_t *place;
    size_t i;

    json_array_foreach (places, i, place)
        for (enum verdict verdict = HARMLESS; verdict < VERDICTS; verdict++)
            if (json_string_at(place, verdict_keys[verdict]))
                place_scan(s, verdict, json_get_text(place, verdict_keys[verdict]));
}

bool leftovers_find(struct arena *a, const struct sources *sources, const json_t *checks, const char *path,
                    const char *text, const struct leftovers *found)
{
    struct scan s = { .arena = a,
                      .sources = sources,
                      .text = setup_lock_simplify(a, text),
                      .is_decided = arena_alloc(a, (strlen(text) + 1) * sizeof(bool)),
                      .direct_urls = json_in(a, json_object()),
                      .found = found };
    bool is_known = false;
    const json_t *item;
    size_t i;

    json_array_foreach (checks, i, item)
        if (path_matches(json_object_get(item, "files"), path)) {
            places_scan(&s, json_object_get(item, "urls"));
            is_known = is_known || knows_files(item);
        }
    return is_known;
}
