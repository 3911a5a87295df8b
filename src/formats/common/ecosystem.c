/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the packages and ranges in records of the Open Source Vulnerability format (schema 1.6). */
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/purl.h"

enum { RANGE_BYTES = 1000 }; /* a longer list of versions continues in another subject */

/* --- OSV: "affected" has packages, each with "versions" and "ranges" --- */

struct affected {
    struct arena *arena;
    const char *format, *package;
    const char *range; /* the alternatives that are not in `subjects` yet, or NULL */
    json_t *subjects;
};

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static void subject_add(struct affected *f, const char *range)
{
    json_array_append_new(f->subjects, json_pack("{s:s, s:s, s:s}", "format", f->format, "package",
                                                 f->package, "versions", range));
}

static void alternative_add(struct affected *f, const char *conditions)
{
    f->range = f->range ? arena_printf(f->arena, "%s || %s", f->range, conditions) : conditions;
    if (strlen(f->range) > RANGE_BYTES) {
        subject_add(f, f->range);
        f->range = NULL;
    }
}

static const char *osv_version(const struct affected *f, const char *version)
{
    const char *prefix = format_clients(f->format)->osv_omits;

    if (!is_one_version(version))
        return NULL;
    if (!prefix || strncmp(version, prefix, strlen(prefix)) == 0)
        return version;
    return arena_printf(f->arena, "%s%s", prefix, version);
}

/* ConanCenter names recipes, whose versions have rules of their own. */
static const struct meta_format *rules_of(const struct affected *f)
{
    const struct meta_format *rules = format_rules(f->format);

    return rules->notation && rules->notation->stem_rules ? rules->notation->stem_rules : rules;
}

static int compare(const struct affected *f, const char *a, const char *b)
{
    return rules_of(f)->version_compare(a, b);
}

/* A version is affected only if it is below one of the limits, so the highest counts. NULL: no limit. */
static const char *limit_of(const struct affected *f, const json_t *events)
{
    const char *highest = NULL;
    const json_t *event;
    size_t i;

    json_array_foreach (events, i, event) {
        const char *text = text_of(event, "limit"), *limit = osv_version(f, text);
        if (text && !limit) /* "*" */
            return NULL;
        if (limit && (!highest || compare(f, limit, highest) > 0))
            highest = limit;
    }
    return highest;
}

/* The condition for the first event that ends the interval from `first` on (NULL: from the beginning), or
 * NULL. The schema does not demand that events are sorted. A `fixed` that equals `first` ends the interval
 * only if it follows the event at `position`; otherwise it ends the interval before. */
static const char *interval_end(const struct affected *f, const json_t *events, size_t position,
                                const char *first)
{
    const char *end = limit_of(f, events), *sign = "<";
    const json_t *event;
    size_t i;

    json_array_foreach (events, i, event) {
        const char *fixed = text_of(event, "fixed");
        const char *version = osv_version(f, fixed ? fixed : text_of(event, "last_affected"));
        if (!version || (end && compare(f, version, end) >= 0))
            continue;
        int order = first ? compare(f, version, first) : 1;
        if (order > 0 || (order == 0 && (!fixed || i > position))) {
            end = version;
            sign = fixed ? "<" : "<=";
        }
    }
    return end ? arena_printf(f->arena, "%s%s", sign, end) : NULL;
}

/* True: all versions are affected. */
static bool events_read(struct affected *f, const json_t *events)
{
    enum { EVENTS_MOST = 100 }; /* each one is compared with all others */
    const json_t *event;
    size_t i;

    json_array_foreach (events, i, event) {
        const char *introduced = text_of(event, "introduced");
        if (!is_one_version(introduced) || i >= EVENTS_MOST)
            continue;
        const char *first = strcmp(introduced, "0") == 0 ? NULL : osv_version(f, introduced);
        const char *end = interval_end(f, events, i, first);
        if (!first && !end)
            return true;
        alternative_add(f, first ? arena_printf(f->arena, ">=%s%s%s", first, end ? " " : "", end ? end : "")
                                 : end);
    }
    return false;
}

static void affected_read(struct affected *f, const json_t *affected)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(affected, "ranges"), i, item) {
        const char *type = text_of(item, "type");
        if (type && strcmp(type, "GIT") != 0 && events_read(f, json_object_get(item, "events"))) {
            subject_add(f, "*");
            return;
        }
    }
    json_array_foreach (json_object_get(affected, "versions"), i, item) {
        const char *version = osv_version(f, json_string_value(item));
        if (version)
            alternative_add(f, version);
    }
    if (f->range)
        subject_add(f, f->range);
}

static const char *fixes_of(const struct affected *f, const json_t *affected)
{
    struct strbuf fixes = strbuf_in(f->arena);
    const json_t *range, *event;
    size_t i, k;

    json_array_foreach (json_object_get(affected, "ranges"), i, range) {
        if (strcmp(json_get_text(range, "type"), "GIT") == 0)
            continue;
        json_array_foreach (json_object_get(range, "events"), k, event) {
            const char *fixed = osv_version(f, text_of(event, "fixed"));
            if (fixed && fixes.length < RANGE_BYTES)
                strbuf_printf(&fixes, "%s%s", fixes.length ? " " : "", fixed);
        }
    }
    return fixes.text;
}

json_t *format_osv_subjects(struct arena *a, const json_t *affected)
{
    const json_t *package = json_object_get(affected, "package");
    const char *osv = text_of(package, "ecosystem"), *registry = osv ? strstr(osv, ":http") : NULL;
    struct affected f = { .arena = a,
                          .format = osv ? format_of_ecosystem(NULL, arena_strndup(a, osv, strcspn(osv, ".:")))
                                        : NULL,
                          .package = text_of(package, "name"),
                          .subjects = json_array() };

    if (f.format && f.package && rules_of(&f)->version_compare)
        affected_read(&f, affected);
    for (size_t i = 0; registry && i < json_array_size(f.subjects); i++)
        json_object_set_new(json_array_get(f.subjects, i), "registry", json_string(registry + 1));
    if (json_array_size(f.subjects) > 0)
        json_object_set_new(json_array_get(f.subjects, 0), "fixes", json_string(fixes_of(&f, affected)));
    else
        json_array_append_new(f.subjects, json_pack("{s:s*}", "unknown_ecosystem", f.format ? NULL : osv));
    return f.subjects;
}

static bool list_has_prefix(const json_t *list, const char *prefix)
{
    const json_t *item;
    size_t i;

    json_array_foreach (list, i, item)
        if (json_is_string(item) && strncmp(json_string_value(item), prefix, strlen(prefix)) == 0)
            return true;
    return false;
}

/* RustSec has a category for malware, and GitHub the weakness "embedded malicious code". */
bool format_osv_is_malware(const json_t *record)
{
    const json_t *affected;
    size_t i;

    json_array_foreach (json_object_get(record, "affected"), i, affected)
        if (list_has_prefix(json_object_get(json_object_get(affected, "database_specific"), "categories"),
                            "malicious"))
            return true;
    return strncmp(json_get_text(record, "id"), "MAL-", 4) == 0 ||
           list_has_prefix(json_object_get(record, "aliases"), "MAL-") ||
           list_has_prefix(json_object_get(json_object_get(record, "database_specific"), "cwe_ids"),
                           "CWE-506");
}
