/* SPDX-License-Identifier: Apache-2.0 */
/* Reduces one OSV record to what the cluster stores. osv_record_read takes three steps:
 *
 *   1. record_parse reads the JSON or YAML.
 *   2. record_shorten keeps the fields that are needed, and cuts long texts. That gives `shortened`.
 *   3. result_make derives `result` from it: the advisory, and its affected packages. For malware, those
 *      packages become blocks. */
#include <string.h>
#include <strings.h>

#include "pantera/base/url.h"
#include "pantera/config/yaml.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/format/osv.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/parse/cvss.h"
#include "src/formats/common/osv/osv_entry.h"

enum { SUMMARY_MAX = 200, DETAILS_MAX = 1000, LINK_BYTES_MAX = 500, ALIASES_MAX = 100, RELATIONS_MAX = 500 };

/* A record's file is named after its id, unlike the other YAML files of a repository. */
static bool is_yaml_record(const char *path)
{
    const char *name = path_file_name(path);

    return (text_has_suffix(name, ".yaml") || text_has_suffix(name, ".yml")) && strchr(name, '-') &&
           strpbrk(name, "0123456789");
}

bool osv_is_record_file(const char *path)
{
    const char *dot = strrchr(path, '.');

    return (dot && strcasecmp(dot, ".json") == 0) || is_yaml_record(path);
}

/* --- severity --- */

/* Gives `row` the highest score of a record or an entry. Without a vector, the database's word counts. */
static void rating_set(json_t *row, const json_t *rated)
{
    const char *word = json_get_text(json_object_get(rated, "database_specific"), "severity");
    enum severity severity = SEVERITY_UNKNOWN;
    const json_t *item;
    int highest = -1;
    size_t i;

    json_array_foreach (json_object_get(rated, "severity"), i, item) {
        int score = cvss_score(json_get_text(item, "score"));
        if (score <= highest)
            continue;
        highest = score;
        severity = severity_of_score(score);
        json_object_set_new(row, "score", json_integer(score));
        json_object_set(row, "vector", json_object_get(item, "score"));
    }
    if (highest >= 0 || severity_read(word, &severity))
        json_object_set_new(row, "severity", json_integer(severity));
}

/* --- prose --- */

static json_t *text_shortened(const char *text, size_t length, size_t most)
{
    if (length <= most)
        return json_stringn(text, length);
    length = most - strlen("...");
    while (!utf8_valid(text, length))
        length--;
    return json_sprintf("%.*s...", (int)length, text);
}

/* The advisory's own page, otherwise the first reference; or NULL. Pages show it, so only the web counts. */
static json_t *reference_choose(const json_t *record)
{
    json_t *reference, *first = NULL;
    size_t i;

    json_array_foreach (json_object_get(record, "references"), i, reference) {
        const char *url = json_get_text(reference, "url");
        if (strlen(url) > LINK_BYTES_MAX || !url_is_web(url))
            continue;
        if (strcmp(json_get_text(reference, "type"), "ADVISORY") == 0)
            return reference;
        first = first ? first : reference;
    }
    return first;
}

static json_t *members_copy(const json_t *object, const char *const *names)
{
    json_t *copy = json_object();

    for (; *names; names++)
        if (json_object_get(object, *names))
            json_object_set(copy, *names, json_object_get(object, *names));
    return copy;
}

/* The same, together with those members of database_specific that have a meaning here. */
static json_t *needed_copy(const json_t *object, const char *const *names)
{
    static const char *const specific_names[] = { "severity",      "cwe_ids",      "categories",
                                                  "informational", OSV_LAST_KNOWN, NULL };
    json_t *copy = members_copy(object, names);
    json_t *specific = members_copy(json_object_get(object, "database_specific"), specific_names);

    if (json_object_size(specific))
        json_object_set(copy, "database_specific", specific);
    json_decref(specific);
    return copy;
}

static void relations_copy(json_t *copy, const json_t *record, const char *member)
{
    json_t *ids = json_array(), *id;
    size_t i;

    json_array_foreach (json_object_get(record, member), i, id)
        if (i < RELATIONS_MAX && json_is_string(id))
            json_array_append(ids, id);
    if (json_array_size(ids))
        json_object_set(copy, member, ids);
    json_decref(ids);
}

/* Most records are about malware, and their details repeat the same warning. */
static json_t *record_shorten(const json_t *record, bool is_malware)
{
    static const char *const names[] = { "schema_version", "id",      "modified", "published",
                                         "withdrawn",      "aliases", "severity", NULL };
    static const char *const entry_names[] = { "package", "ranges", "versions", "severity", NULL };
    const char *summary = json_get_text(record, "summary"), *details = json_get_text(record, "details");
    json_t *copy = needed_copy(record, names), *entries = json_array(), *entry,
           *reference = reference_choose(record);
    size_t i;

    summary = *summary ? summary : details;
    summary += strspn(summary, " \r\n");
    json_object_set_new(copy, "summary", text_shortened(summary, strcspn(summary, "\r\n"), SUMMARY_MAX));
    if (*details && !is_malware)
        json_object_set_new(copy, "details", text_shortened(details, strlen(details), DETAILS_MAX));
    if (reference)
        json_object_set_new(copy, "references", json_pack("[O]", reference));
    json_array_foreach (json_object_get(record, "affected"), i, entry)
        json_array_append_new(entries, needed_copy(entry, entry_names));
    json_object_set_new(copy, "affected", entries);
    relations_copy(copy, record, "related");
    relations_copy(copy, record, "upstream");
    return copy;
}

/* --- the result --- */

static bool names_commits(const json_t *entry)
{
    return strcmp(json_get_text(json_array_get(json_object_get(entry, "ranges"), 0), "type"), "GIT") == 0;
}

/* The stored record says what gives no finding, so that answers can name it. */
static void left_out_note(json_t *record, const char *text)
{
    enum { NOTES_MAX = 20 };

    json_object_update_missing_new(record, json_pack("{s:{}}", "database_specific"));
    json_t *specific = json_object_get(record, "database_specific");
    json_object_update_missing_new(specific, json_pack("{s:[]}", "left_out"));
    json_t *notes = json_object_get(specific, "left_out");
    if (json_array_size(notes) < NOTES_MAX && !json_has_text(notes, text))
        json_array_append_new(notes, json_text_foreign(text, strlen(text)));
}

static const char *entry_name(struct arena *a, const json_t *entry)
{
    const json_t *package = json_object_get(entry, "package");

    if (!*json_get_text(package, "name"))
        return names_commits(entry) ? "a range of commits" : "an entry without a package";
    return arena_printf(a, "%.100s in %.40s", json_get_text(package, "name"),
                        json_get_text(package, "ecosystem"));
}

static json_t *packages_read(struct arena *a, struct osv_reading *reading, json_t *advisory)
{
    json_t *packages = json_array(), *entry;
    size_t i;

    json_array_foreach (json_object_get(reading->shortened, "affected"), i, entry) {
        const char *unreadable = osv_entry_repair(a, entry, json_object_get(reading->shortened, "affected"));
        json_t *subjects = format_osv_subjects(a, entry), *first = json_array_get(subjects, 0);
        if (unreadable) {
            reading->warning =
                arena_printf(a, "the unreadable version '%.60s' of %s", unreadable, entry_name(a, entry));
            left_out_note(reading->shortened, reading->warning);
        } else if (!*json_get_text(first, "package")) {
            left_out_note(reading->shortened, entry_name(a, entry));
        }
        if (*json_get_text(first, "package"))
            rating_set(first, entry);
        else if (json_object_get(first, "unknown_ecosystem") ||
                 (names_commits(entry) && !reading->is_malware))
            reading->foreign++;
        else
            reading->problem = "an 'affected' entry is missing its package or versions";
        if (json_is_string(json_get_nested(entry, "database_specific.informational")))
            json_object_set_new(advisory, "informational", json_true());
        json_array_extend(packages, subjects);
        json_decref(subjects);
    }
    if (json_array_size(packages) == 0 && reading->is_malware)
        reading->problem = "the OSV record does not list a package";
    return packages;
}

/* Some distributions have a colon in their ids. */
static bool id_valid(struct arena *a, const char *id)
{
    return id && name_valid(text_replace(a, id, ":", "-"));
}

static json_t *advisory_read(struct arena *a, const struct osv_reading *reading)
{
    const json_t *record = reading->shortened;
    json_t *aliases = json_array(), *alias;
    size_t i;

    json_array_foreach (json_object_get(record, "aliases"), i, alias)
        if (i < ALIASES_MAX && id_valid(a, json_string_value(alias)))
            json_array_append(aliases, alias);
    json_t *advisory = json_pack("{s:s, s:s, s:I, s:o, s:b}", "summary", json_get_text(record, "summary"),
                                 "link", json_get_text(reference_choose(record), "url"), "published_ms",
                                 (json_int_t)rfc3339_ms(json_get_text(record, "published")), "aliases",
                                 aliases, "malware", reading->is_malware);
    rating_set(advisory, record);
    if (reading->is_malware)
        json_object_set_new(advisory, "severity", json_integer(SEVERITY_CRITICAL));
    return advisory;
}

/* Only malware gets blocks. Blocking the vulnerabilities of legitimate packages would stop most builds. */
static void result_make(struct arena *a, struct osv_reading *reading)
{
    json_t *record = reading->shortened;
    const char *id = json_get_text(record, "id");
    const char *date = json_get_text(record, json_object_get(record, "modified") ? "modified" : "withdrawn");
    const char *withdrawn = json_get_text(record, "withdrawn");
    /* Programs in Go write a time that is not set as the year 1. */
    bool is_withdrawn = *withdrawn && strcmp(withdrawn, "0001-01-01T00:00:00Z") != 0;

    if (json_dumpb(record, NULL, 0, JSON_COMPACT) > OSV_RECORD_MAX) {
        reading->problem = "the OSV record has too many versions";
        return;
    }
    json_t *advisory = is_withdrawn ? json_pack("{s:b}", "withdrawn", true) : advisory_read(a, reading);
    reading->result = json_in(a, json_pack("{s:s, s:I, s:s+, s:[], s:o}", "id", id, "modified_ms",
                                           (json_int_t)rfc3339_ms(date), "reason", "MALICIOUS: see ", id,
                                           "blocks", "advisory", advisory));
    if (is_withdrawn)
        return;
    if (reading->is_malware)
        json_object_set_new(reading->result, "blocks", packages_read(a, reading, advisory));
    else
        json_object_set_new(advisory, "packages", packages_read(a, reading, advisory));
    json_object_set_new(advisory, "record", json_string(json_text(a, json_incref(record))));
    if (reading->problem)
        json_object_set_new(advisory, "incomplete", json_true());
}

static json_t *record_parse(const char *name, const char *text, size_t size, struct why *why)
{
    json_error_t error = { 0 };
    json_t *record = NULL;

    if (is_yaml_record(name))
        return yaml_to_json(text, size, &record, why) == OK ? record : NULL;
    record = json_read_foreign(text, size, 0, &error);
    if (!record)
        (void)fail(why, ERR_BAD_REQUEST, "line %d: %s", error.line, error.text);
    return record;
}

struct osv_reading osv_record_read(struct arena *a, const char *name, const char *text, size_t size)
{
    size_t mark = typed_mark(text, size);
    struct why why = { "" };
    const json_t *record = json_in(a, record_parse(name, text + mark, size - mark, &why));
    const json_t *entries = json_object_get(record, "affected");
    struct osv_reading reading = { .is_malware = format_osv_is_malware(record) };

    if (!record) {
        reading.problem = arena_printf(a, "not an OSV record (%s)", why.text);
    } else if (!id_valid(a, json_string_at(record, "id"))) {
        if (entries || json_object_get(record, "id") || strncmp(path_file_name(name), "MAL-", 4) == 0)
            reading.problem = "not an OSV record: it has no valid id";
    } else if (entries && !json_is_array(entries) && !json_is_null(entries)) {
        reading.problem = "not an OSV record: 'affected' must be a list";
    } else {
        reading.shortened = json_in(a, record_shorten(record, reading.is_malware));
        result_make(a, &reading);
    }
    return reading;
}
