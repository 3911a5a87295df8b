/* SPDX-License-Identifier: Apache-2.0 */
/* Adds this server's advisories and malware blocks, and those of further upstreams, to both kinds of
 * responses to `npm audit`. Pure.
 *
 *   bulk   The client sends {name: [versions]}, and gets {name: [advisory]}.
 *   tree   The client sends its dependency tree, and gets a report with advisories, actions and counts.
 *
 * A *finding* is one of our advisories or blocks. `theirs` is the range that upstream already reports for it,
 * or NULL, and a finding is added only for installed versions outside of that range. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/npm/audit/audit.h"

enum { PATHS_MAX = 100, PATH_BYTES_MAX = 500 };

static bool finding_has(const json_t *finding, const char *version)
{
    return version && range_contains(format_rules("npm"), json_get_text(finding, "versions"), version);
}

static const char *upstream_range(struct arena *a, const json_t *finding, const json_t *entries)
{
    return finding_upstream_range(a, finding, entries, "npm", "vulnerable_versions");
}

/* Upstream sends only the ranges of installed versions, so versions are compared instead of ranges. */
static bool finding_adds(const json_t *finding, const char *theirs, const char *version)
{
    return finding_has(finding, version) && !(theirs && range_contains(format_rules("npm"), theirs, version));
}

/* Clients want a number, and cache by it. This one is the same on all nodes, and above upstream's. */
static json_int_t advisory_number(const char *name, const json_t *finding)
{
    const char *const texts[] = { name, json_get_text(finding, "id") };
    const uint32_t first = 1000000000;
    uint32_t hash = 0;

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        for (const char *c = texts[i]; *c; c++)
            hash = (uint32_t)(((uint64_t)hash * 65599 + (unsigned char)*c) % (first + 7));
    return (json_int_t)first + hash;
}

static json_t *advisory_json(const char *name, const json_t *finding)
{
    return json_pack("{s:I, s:s, s:s, s:s, s:s, s:[]}", "id", advisory_number(name, finding), "url",
                     json_get_text(finding, "link"), "title", json_get_text(finding, "summary"), "severity",
                     finding_level_name(finding), "vulnerable_versions", json_get_text(finding, "versions"),
                     "cwe");
}

/* --- {name: [versions]} --- */

static bool finding_adds_any(const json_t *finding, const char *theirs, const json_t *versions)
{
    const json_t *version;
    size_t i;

    json_array_foreach (versions, i, version)
        if (finding_adds(finding, theirs, json_string_value(version)))
            return true;
    return false;
}

void npm_audit_merge_bulk(struct arena *a, json_t *answer, json_t *ours)
{
    json_t *list = json_object_get(ours, "list"), *findings, *finding;
    const char *name;
    void *next;
    size_t i;

    json_object_foreach_safe (answer, next, name, findings)
        if (!json_is_array(findings)) /* npm crashes on upstream's {"error": "..."} */
            json_object_del(answer, name);
    json_object_foreach (json_object_get(ours, "findings"), name, findings)
        json_array_foreach (findings, i, finding)
            if (finding_adds_any(finding, upstream_range(a, finding, json_object_get(answer, name)),
                                 json_object_get(list, name)))
                json_array_append_new(audit_list_at(answer, name), advisory_json(name, finding));
    json_object_del(ours, "list"); /* here on the pool, because it takes long */
}

/* --- the tree --- */

/* Fills `places`, {name: {version: [path]}}, for the names that have findings. */
/* NOLINTNEXTLINE(misc-no-recursion): jansson reads at most 2048 levels */
static void places_find(const json_t *node, const char *above, const json_t *findings, json_t *places)
{
    json_t *package;
    const char *name;

    json_object_foreach (json_object_get(node, "dependencies"), name, package) {
        json_t *path =
            *above && strlen(above) < PATH_BYTES_MAX ? json_sprintf("%s>%s", above, name) : json_string(name);
        if (json_object_get(findings, name)) {
            json_t *paths = audit_list_at(audit_object_at(places, name), json_get_text(package, "version"));
            if (json_array_size(paths) < PATHS_MAX)
                json_array_append(paths, path);
        }
        places_find(package, path ? json_string_value(path) : "", findings, places);
        json_decref(path);
    }
}

static void count_add(json_t *counts, const char *key, size_t more)
{
    uint32_t count = (uint32_t)json_integer_value(json_object_get(counts, key));

    json_object_set_new(counts, key, json_integer((json_int_t)count + (json_int_t)more));
}

static void tree_advisory_add(struct arena *a, json_t *answer, const char *name, const json_t *finding,
                              const char *theirs, json_t *places)
{
    json_t *hits = json_in(a, json_array()), *resolves = json_in(a, json_array()), *paths, *path;
    json_int_t number = advisory_number(name, finding);
    const char *version, *patched = "<0.0.0";
    struct finding_interval *intervals;
    size_t i;

    json_object_foreach (places, version, paths) {
        if (!finding_adds(finding, theirs, version))
            continue;
        json_array_append_new(hits, json_pack("{s:s, s:O}", "version", version, "paths", paths));
        json_array_foreach (paths, i, path)
            json_array_append_new(resolves, json_pack("{s:I, s:O}", "id", number, "path", path));
    }
    if (!json_array_size(hits))
        return;
    for (unsigned k = 0, count = finding_intervals(a, finding, &intervals); k < count; k++)
        if (*intervals[k].high && !finding_has(finding, intervals[k].high))
            patched = arena_printf(a, ">=%s", intervals[k].high);
    json_t *advisory = advisory_json(name, finding);
    json_object_update_new(advisory,
                           json_pack("{s:s, s:O, s:s, s:[s*]}", "module_name", name, "findings", hits,
                                     "patched_versions", patched, "cves", finding_cve(finding)));
    json_object_set_new(json_object_get(answer, "advisories"), arena_printf(a, "%lld", number), advisory);
    json_array_append_new(
        json_object_get(answer, "actions"),
        json_pack("{s:s, s:s, s:O}", "action", "review", "module", name, "resolves", resolves));
    count_add(json_object_get(json_object_get(answer, "metadata"), "vulnerabilities"),
              finding_level_name(finding), json_array_size(resolves));
}

json_t *npm_audit_report_fill(json_t *report)
{
    static const char *const levels[] = { "info", "low", "moderate", "high", "critical" };
    static const char *const totals[] = { "dependencies", "devDependencies", "optionalDependencies",
                                          "totalDependencies" };

    audit_list_at(report, "actions");
    audit_object_at(report, "advisories");
    audit_list_at(report, "muted");
    json_t *metadata = audit_object_at(report, "metadata");
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++)
        count_add(audit_object_at(metadata, "vulnerabilities"), levels[i], 0);
    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++)
        count_add(metadata, totals[i], 0);
    return report;
}

void npm_audit_merge_tree(struct arena *a, json_t *answer, json_t *ours)
{
    json_t *places = json_in(a, json_object()), *upstreams = json_in(a, json_object()), *findings, *entry;
    const char *key;
    size_t i;

    npm_audit_report_fill(answer);
    json_object_foreach (json_object_get(answer, "advisories"), key, entry)
        json_array_append(audit_list_at(upstreams, json_get_text(entry, "module_name")), entry);
    places_find(json_object_get(ours, "list"), "", json_object_get(ours, "findings"), places);
    json_object_foreach (json_object_get(ours, "findings"), key, findings)
        json_array_foreach (findings, i, entry)
            tree_advisory_add(a, answer, key, entry,
                              upstream_range(a, entry, json_object_get(upstreams, key)),
                              json_object_get(places, key));
    json_object_del(ours, "list"); /* here on the pool, because it takes long */
}

/* --- the trees of several upstreams --- */

/* Each registry has its own numbers, so they do not identify an advisory. */
static const char *advisory_identity(struct arena *a, const json_t *advisory)
{
    return arena_printf(a, "%s %s %s %s", json_get_text(advisory, "module_name"),
                        json_get_text(advisory, "url"), json_get_text(advisory, "vulnerable_versions"),
                        json_get_text(advisory, "title"));
}

/* A report counts an advisory once for each path to the package. */
static size_t advisory_weight(const json_t *advisory)
{
    const json_t *finding;
    size_t i, paths = 0;

    json_array_foreach (json_object_get(advisory, "findings"), i, finding)
        paths += json_array_size(json_object_get(finding, "paths"));
    return paths ? paths : 1;
}

/* Returns the added advisories, by their keys in `more`. One whose number is taken gets a spare number. */
static json_t *advisories_join(struct arena *a, json_t *answer, json_t *more)
{
    json_t *all = json_object_get(answer, "advisories"), *advisory;
    json_t *counts = json_object_get(json_object_get(answer, "metadata"), "vulnerabilities");
    json_t *known = json_in(a, json_object()), *added = json_in(a, json_object());
    json_int_t spare = 900000000; /* above upstream's, and below advisory_number */
    const char *key;

    json_object_foreach (all, key, advisory)
        json_object_set_new(known, advisory_identity(a, advisory), json_true());
    json_object_foreach (json_object_get(more, "advisories"), key, advisory) {
        if (!json_is_object(advisory) || json_object_get(known, advisory_identity(a, advisory)))
            continue;
        const char *number = key;
        while (json_object_get(all, number)) {
            number = arena_printf(a, "%lld", ++spare);
            json_object_set_new(advisory, "id", json_integer(spare));
        }
        json_object_set(all, number, advisory);
        json_object_set(added, key, advisory);
        count_add(counts, json_get_text(advisory, "severity"), advisory_weight(advisory));
    }
    return added;
}

/* Adds the part of `action` that resolves the added advisories. */
static void action_join(struct arena *a, json_t *answer, json_t *action, const json_t *added)
{
    json_t *kept = json_in(a, json_array()), *resolved;
    size_t i;

    json_array_foreach (json_object_get(action, "resolves"), i, resolved) {
        const char *key = arena_printf(a, "%lld", json_integer_value(json_object_get(resolved, "id")));
        json_t *number = json_object_get(json_object_get(added, key), "id");
        if (!number)
            continue;
        json_object_set(resolved, "id", number);
        json_array_append(kept, resolved);
    }
    if (!json_array_size(kept))
        return;
    json_object_set(action, "resolves", kept);
    json_array_append(json_object_get(answer, "actions"), action);
}

void npm_audit_join_tree(json_t *answer, json_t *more)
{
    json_t *totals = json_object_get(npm_audit_report_fill(answer), "metadata"), *action, *total;
    const char *key;
    struct arena a;
    size_t i;

    arena_init(&a);
    const json_t *added = advisories_join(&a, answer, more);
    json_array_foreach (json_object_get(more, "actions"), i, action)
        action_join(&a, answer, action, added);
    /* Not every upstream counts packages. */
    json_object_foreach (json_object_get(more, "metadata"), key, total)
        if (json_is_integer(json_object_get(totals, key)) && json_integer_value(total) > 0)
            json_object_set(totals, key, total);
    arena_release(&a);
}
