/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes an entry of an OSV record: trims its versions, and adds the upper bound of a range if GitHub
 * gives that bound outside of the range's `events`. */
#include "src/formats/common/osv/osv_entry.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"
#include "src/formats/common/purl.h"

enum { ENTRIES_COMPARED_MAX = 200 };

struct entry_repair {
    struct arena *arena;
    const struct meta_format *rules;
    const char *unreadable;
};

/* A listed version is only compared for equality, but a bound needs a place in the format's order. */
static void version_repair(struct entry_repair *m, json_t *value, bool is_bound)
{
    if (!json_is_string(value)) {
        m->unreadable = "(not a text)";
        return;
    }
    const char *text = typed_trim(m->arena, pattern_visible(m->arena, json_string_value(value)));
    text += strspn(text, "= ");
    json_string_set(value, text);
    if (!is_one_version(text) ||
        (is_bound && strcmp(text, "0") != 0 && !version_read(m->arena, m->rules, text)))
        m->unreadable = text;
}

static bool has_versions(const json_t *range)
{
    return strcmp(json_get_text(range, "type"), "GIT") != 0;
}

static void events_repair(struct entry_repair *m, const json_t *events)
{
    json_t *event, *value;
    const char *kind;
    size_t i;

    json_array_foreach (events, i, event)
        json_object_foreach (event, kind, value)
            if (strcmp(kind, "limit") != 0 || strcmp(json_get_text(event, kind), "*") != 0)
                version_repair(m, value, true);
}

static bool has_fix_above(const struct entry_repair *m, const json_t *entry, const char *version)
{
    const json_t *range, *event;
    size_t i, k;

    json_array_foreach (json_object_get(entry, "ranges"), i, range)
        json_array_foreach (json_object_get(range, "events"), k, event) {
            const char *fix = version_read(m->arena, m->rules, json_get_text(event, "fixed"));
            if (has_versions(range) && fix && m->rules->version_compare(fix, version) > 0)
                return true;
        }
    return false;
}

/* Without a higher fix, the bound only says which version was the newest when the record was written. */
static void open_range_close(const struct entry_repair *m, const json_t *entry, const json_t *entries)
{
    const char *bound = json_get_text(json_object_get(entry, "database_specific"), OSV_LAST_KNOWN);
    const json_t *range = json_array_get(json_object_get(entry, "ranges"), 0), *other;
    json_t *events = json_object_get(range, "events");
    size_t i;

    if (*bound != '<' || !has_versions(range) || json_array_size(events) != 1 ||
        json_array_size(entries) > ENTRIES_COMPARED_MAX)
        return;
    const char *end = version_read(m->arena, m->rules, bound + strspn(bound, "<= "));
    json_array_foreach (entries, i, other)
        if (end && json_equal(json_object_get(entry, "package"), json_object_get(other, "package")) &&
            has_fix_above(m, other, end)) {
            json_array_append_new(events,
                                  json_pack("{s:s}", strchr(bound, '=') ? "last_affected" : "limit", end));
            return;
        }
}

const char *osv_entry_repair(struct arena *a, json_t *entry, const json_t *entries)
{
    const json_t *package = json_object_get(entry, "package");
    const char *ecosystem = json_get_text(package, "ecosystem");
    const char *format = format_of_ecosystem(NULL, arena_strndup(a, ecosystem, strcspn(ecosystem, ".:")));
    json_t *item;
    size_t i;

    if (!format)
        return NULL;
    struct entry_repair m = { .arena = a, .rules = format_rules(format) };
    if (m.rules->notation && m.rules->notation->stem_rules)
        m.rules = m.rules->notation->stem_rules;
    json_array_foreach (json_object_get(entry, "versions"), i, item)
        version_repair(&m, item, false);
    json_array_foreach (json_object_get(entry, "ranges"), i, item)
        if (has_versions(item))
            events_repair(&m, json_object_get(item, "events"));
    open_range_close(&m, entry, entries);
    return m.unreadable;
}
