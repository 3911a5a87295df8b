/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to a report what a scanner leaves out of its CycloneDX, but says in JSON of its own. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "src/cli/scan/scan.h"

#define FEED_AGE_MAX_MS (30LL * 24 * 3600 * 1000)

static json_t *list_at(json_t *object, const char *key)
{
    if (!json_is_array(json_object_get(object, key)))
        json_object_set_new(object, key, json_array());
    return json_object_get(object, key);
}

void report_mark_frozen(json_t *report, const char *feeds)
{
    if (!json_is_object(json_object_get(report, "metadata")))
        json_object_set_new(report, "metadata", json_object());
    json_array_append_new(list_at(json_object_get(report, "metadata"), "properties"),
                          json_pack("{s:s, s:s}", "name", SCAN_FROZEN_PROPERTY, "value", feeds));
}

static bool date_is_too_old(const json_t *date)
{
    int64_t ms = 0;

    if (!json_is_string(date) || !clock_parse_rfc3339(json_string_value(date), &ms))
        return false;
    return clock_wall_ms() - ms > FEED_AGE_MAX_MS;
}

void trivy_details_add(struct arena *a, json_t *report, const json_t *details)
{
    if (date_is_too_old(json_get_nested(details, "VulnerabilityDB.UpdatedAt")))
        report_mark_frozen(report, SCAN_FROZEN_ALL);
}

/* --- Grype --- */

static bool distribution_is_frozen(const json_t *details)
{
    const json_t *providers = json_get_nested(details, "descriptor.db.providers"), *package, *alert;
    const char *distribution = json_get_text(json_object_get(details, "distro"), "name");
    size_t i, k;

    json_array_foreach (json_object_get(details, "alertsByPackage"), i, package)
        json_array_foreach (json_object_get(package, "alerts"), k, alert)
            if (strcmp(json_get_text(alert, "type"), "distro-eol") == 0)
                return true;
    return date_is_too_old(json_object_get(json_object_get(providers, distribution), "captured"));
}

/* Grype's --by-cve would keep only one CVE of an advisory, and drop the id that a waiver may name. */
static void related_ids_add(json_t *entry, const json_t *match)
{
    const json_t *related;
    size_t i;

    json_array_foreach (json_object_get(match, "relatedVulnerabilities"), i, related)
        json_array_append_new(list_at(entry, "references"),
                              json_pack("{s:s}", "id", json_get_text(related, "id")));
}

/* A list with only the affected version says that there is no fix. */
static void fixes_add(json_t *target, const json_t *match)
{
    const json_t *fix = json_get_nested(match, "vulnerability.fix");
    const char *state = json_get_text(fix, "state");
    json_t *version;
    size_t i;

    if (strcmp(state, "not-fixed") == 0 || strcmp(state, "wont-fix") == 0)
        json_array_append_new(list_at(target, "versions"),
                              json_pack("{s:O, s:s}", "version", json_get_nested(match, "artifact.version"),
                                        "status", "affected"));
    json_array_foreach (json_object_get(fix, "versions"), i, version)
        json_array_append_new(list_at(target, "versions"),
                              json_pack("{s:O, s:s}", "version", version, "status", "unaffected"));
}

/* A reference is a package URL with Grype's id of the package as a qualifier, or only that id. */
static const char *package_id_of(struct arena *a, const char *reference)
{
    const char *qualifier = strstr(reference, "package-id=");

    if (!qualifier)
        return reference;
    qualifier += strlen("package-id=");
    return arena_strndup(a, qualifier, strcspn(qualifier, "&#"));
}

void grype_details_add(struct arena *a, json_t *report, const json_t *details)
{
    json_t *matches = json_in(a, json_object()), *match, *entry;
    size_t i;

    json_array_foreach (json_object_get(details, "matches"), i, match) {
        const char *key =
            arena_printf(a, "%s %s", json_get_text(json_object_get(match, "vulnerability"), "id"),
                         json_get_text(json_object_get(match, "artifact"), "id"));
        json_array_append(list_at(matches, key), match);
    }
    json_array_foreach (json_object_get(report, "vulnerabilities"), i, entry) {
        json_t *target = json_array_get(json_object_get(entry, "affects"), 0);
        const char *key = arena_printf(a, "%s %s", json_get_text(entry, "id"),
                                       package_id_of(a, json_get_text(target, "ref")));
        size_t k;
        json_array_foreach (json_object_get(matches, key), k, match) {
            related_ids_add(entry, match);
            fixes_add(target, match);
        }
    }
    if (distribution_is_frozen(details))
        report_mark_frozen(report, SCAN_FROZEN_DISTRIBUTION);
    if (date_is_too_old(json_get_nested(details, "descriptor.db.status.built")))
        report_mark_frozen(report, SCAN_FROZEN_ALL);
}
