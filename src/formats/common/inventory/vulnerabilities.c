/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the vulnerabilities of a CycloneDX document into items (pantera/format/inventory.h).
 *
 * vulnerability_index reads the ids and the severity of one vulnerability. For each component that it
 * affects, target_index then finds the fixed version, and describes the finding in JSON. Each id gets an item
 * with that description, so a search by any alias finds it. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/parse/cvss.h"
#include "src/formats/common/inventory/sbom.h"

/* Even if each byte needs an escape, these keep a description below INVENTORY_DESCRIPTION_MAX. */
enum { ID_MAX = 64, DESCRIBED_IDS_MAX = 8, NAME_BYTES_MAX = 300, VERSION_MAX = 100, SUMMARY_MAX = 160 };

struct vulnerability {
    json_t *ids; /* the keys are its ids, beginning with its own */
    enum severity severity;
    const char *summary, *recommendation;
};

static bool is_dismissed(const json_t *entry)
{
    const char *state = json_get_text(json_object_get(entry, "analysis"), "state");

    return strcmp(state, "not_affected") == 0 || strcmp(state, "false_positive") == 0 ||
           strcmp(state, "resolved") == 0 || strcmp(state, "resolved_with_pedigree") == 0;
}

static void id_add(struct sbom *s, json_t *ids, const json_t *object)
{
    const char *id = typed_trim(s->arena, sbom_excerpt(s, json_get_text(object, "id"), ID_MAX));

    if (*id)
        json_object_set_new(ids, id, json_null());
}

/* The advisories of distributions, such as SUSE's, link to a page for each of their CVEs. */
static void linked_cves_add(json_t *ids, const json_t *entry)
{
    const json_t *link;
    size_t i;

    json_array_foreach (json_object_get(entry, "advisories"), i, link) {
        const char *id = strstr(json_get_text(link, "url"), "/CVE-");
        size_t length = id ? strspn(id + 1, "CVE-0123456789") : 0;
        if (length >= strlen("CVE-2000-0000") && length <= ID_MAX)
            json_object_setn_new(ids, id + 1, length, json_null());
    }
}

static json_t *ids_read(struct sbom *s, const json_t *entry)
{
    json_t *ids = json_in(s->arena, json_object());
    const json_t *reference;
    size_t i;

    id_add(s, ids, entry);
    json_array_foreach (json_object_get(entry, "references"), i, reference)
        id_add(s, ids, reference);
    /* The links of a CVE or of GitHub's advisory also lead to other flaws. */
    const char *own = json_get_text(entry, "id");
    if (json_object_size(ids) == 1 && strncmp(own, "CVE-", 4) != 0 && strncmp(own, "GHSA-", 5) != 0)
        linked_cves_add(ids, entry);
    if (json_object_size(ids) == 0) /* The specification demands no id. */
        json_object_set_new(ids, "UNNAMED", json_null());
    return ids;
}

static enum severity rating_severity(const json_t *rating)
{
    const char *word = json_get_text(rating, "severity");
    double score = json_number_value(json_object_get(rating, "score"));
    enum severity severity;

    if (severity_read(word, &severity) && severity != SEVERITY_UNKNOWN)
        return severity;
    if (strcasecmp(word, "info") == 0 || strcasecmp(word, "none") == 0 || strcasecmp(word, "negligible") == 0)
        return SEVERITY_LOW;
    /* Other methods have other scales: Grype adds the probability of an exploit. */
    if (strncmp(json_get_text(rating, "method"), "CVSS", 4) == 0 && score > 0 && score <= 10)
        return severity_of_score((int)(score * 10));
    int tenths = cvss_score(json_get_text(rating, "vector"));
    return tenths < 0 ? SEVERITY_UNKNOWN : severity_of_score(tenths);
}

/* Trivy lists the ratings of all vendors. The source of the finding knows its own build of the package, so
 * its rating wins. Otherwise the highest does. */
static enum severity severity_choose(const json_t *entry)
{
    const char *source = json_get_text(json_object_get(entry, "source"), "name");
    enum severity highest = SEVERITY_UNKNOWN, of_source = SEVERITY_UNKNOWN;
    const json_t *rating;
    size_t i;

    json_array_foreach (json_object_get(entry, "ratings"), i, rating) {
        const char *rater = json_get_text(json_object_get(rating, "source"), "name");
        enum severity severity = rating_severity(rating);
        if (severity > highest)
            highest = severity;
        if (severity > of_source && *source && strcasecmp(rater, source) == 0)
            of_source = severity;
    }
    return of_source != SEVERITY_UNKNOWN ? of_source : highest;
}

/* Scanners give the fixed version of the source package, which lacks an epoch that only the binary has. */
static const char *fix_with_epoch(struct sbom *s, const json_t *component, const char *fix)
{
    const char *version = json_get_text(component, "version");
    int digits = (int)strspn(version, "0123456789");

    if (version[digits] != ':' || strchr(fix, ':') || !isdigit((unsigned char)*fix) ||
        !strstr(version, json_get_text(component, "source_version")))
        return fix;
    return arena_printf(s->arena, "%.*s:%s", digits, version, fix);
}

/* Keeps the lowest candidate above the component's version in *fix. */
static void fix_consider(struct sbom *s, const json_t *component, const char *candidate, const char **fix)
{
    const struct meta_format *rules =
        package_rules(s->arena, json_get_text(component, "format"), json_get_text(component, "package"));
    const char *version = version_read(s->arena, rules, fix_with_epoch(s, component, candidate));

    if (!version || !rules->version_compare)
        return;
    if (rules->version_compare(version, json_get_text(component, "version")) <= 0)
        return;
    if (!**fix || rules->version_compare(version, *fix) < 0)
        *fix = version;
}

/* Grype writes a fix as the range "vers:deb/>=1.2". */
static const char *first_listed_version(struct sbom *s, const json_t *listed)
{
    const char *bound = strstr(json_get_text(listed, "range"), ">=");

    if (!bound)
        return json_get_text(listed, "version");
    bound += strlen(">=");
    return arena_strndup(s->arena, bound, strcspn(bound, "|"));
}

/* Trivy recommends "Upgrade a to version 1.2, 2.1; Upgrade b to version 3", with the name of the package URL
 * or the component's own. Returns the text from the component's versions on, or NULL. */
static const char *advice_find(struct sbom *s, const struct vulnerability *v, const json_t *component)
{
    const char *names[] = { json_string_at(component, "package"), json_string_at(component, "own_name") };

    for (size_t i = 0; i < sizeof names / sizeof *names && names[i]; i++) {
        const char *phrase = arena_printf(s->arena, " %s to version ", names[i]);
        const char *found = strcasestr(v->recommendation, phrase);
        if (found)
            return found + strlen(phrase);
    }
    return NULL;
}

/* Returns "" if there is no fix, and NULL if the report does not tell: Grype lists no versions at all. */
static const char *fix_find(struct sbom *s, const struct vulnerability *v, const json_t *target,
                            const json_t *component)
{
    const char *advice = advice_find(s, v, component), *fix = "";
    const json_t *versions = json_object_get(target, "versions"), *listed;
    bool is_unfixed = !advice && json_array_size(versions) > 0;
    size_t i;

    if (advice) {
        for (char *rest = arena_strndup(s->arena, advice, strcspn(advice, ";")); rest && !budget_spent();)
            fix_consider(s, component, typed_trim(s->arena, strsep(&rest, ",")), &fix);
    }
    json_array_foreach (versions, i, listed) {
        if (strcmp(json_get_text(listed, "status"), "unaffected") != 0 || budget_spent())
            continue;
        is_unfixed = false;
        fix_consider(s, component, first_listed_version(s, listed), &fix);
    }
    if (!*fix && !is_unfixed)
        return NULL;
    return sbom_excerpt(s, fix, VERSION_MAX);
}

/* `target` is an element of `affects`, or NULL. */
static void target_index(struct sbom *s, const struct vulnerability *v, const json_t *target)
{
    const json_t *component = component_find(s, json_get_text(target, "ref")), *unused;
    json_t *ids = json_array();
    const char *id;

    json_object_foreach (v->ids, id, unused)
        if (json_array_size(ids) < DESCRIBED_IDS_MAX)
            json_array_append_new(ids, json_string(id));
    const char *package = sbom_excerpt(s, json_get_text(component, "package"), NAME_BYTES_MAX);
    const char *version = sbom_excerpt(s, json_get_text(component, "version"), VERSION_MAX);
    const char *fix = fix_find(s, v, target, component);
    json_t *members = json_pack("{s:o, s:s, s:s, s:s, s:s, s:s?, s:s}", "ids", ids, "format",
                                json_get_text(component, "format"), "package", package, "version", version,
                                "severity", severity_name(v->severity), "fixed", fix, "summary", v->summary);
    const char *description = json_text(s->arena, members);

    if (json_object_get(s->seen, description)) /* An image can have several copies of a package. */
        return;
    json_object_set_new(s->seen, description, json_null());
    json_object_foreach (v->ids, id, unused)
        if (!budget_spent())
            json_array_append_new(s->inventory->items,
                                  json_pack("[s, s, s, b]", CONTENT_VULNERABILITY, id, description, true));
}

static void vulnerability_index(struct sbom *s, const json_t *entry)
{
    const char *summary = json_get_text(entry, "description");
    const struct vulnerability v = {
        .ids = ids_read(s, entry),
        .severity = severity_choose(entry),
        .summary = sbom_excerpt(s, *summary ? summary : json_get_text(entry, "detail"), SUMMARY_MAX),
        .recommendation = json_get_text(entry, "recommendation"),
    };
    const json_t *targets = json_object_get(entry, "affects");

    if (json_array_size(targets) == 0)
        target_index(s, &v, NULL);
    for (size_t i = 0; i < json_array_size(targets) && !budget_spent(); i++)
        target_index(s, &v, json_array_get(targets, i));
}

enum err vulnerabilities_read(struct sbom *s, struct span list, struct why *why)
{
    struct span item;

    for (struct span_walk items = span_items(list); !budget_spent() && span_next_item(&items, &item);) {
        json_t *entry = json_read_foreign(item.at, item.size, JSON_DECODE_INT_AS_REAL, NULL);
        bool is_readable = json_is_object(entry);
        if (is_readable && !is_dismissed(entry))
            vulnerability_index(s, entry);
        json_decref(entry);
        if (!is_readable)
            return fail(why, ERR_BAD_REQUEST, "an entry in 'vulnerabilities' is not a valid object");
    }
    return OK;
}
