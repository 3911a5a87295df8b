/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the labels of threats, and counts them (pantera/meta/policy/threat_label.h). */
#include "pantera/meta/policy/threat_label.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "storage/meta/policy/campaign.h"
#include "storage/meta/sql.h"

enum { CAMPAIGN_BYTES_MAX = 100, MITRE_IDS_MAX = 20 };
#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyz"

/* --- labels --- */

enum err campaign_name_read(struct arena *a, const char *text, const char **ret, struct why *why)
{
    *ret = NULL;
    if (!text)
        return OK;
    const char *name = text_replace(a, text_lower(a, text), " ", "-");
    size_t length = strspn(name, LETTERS DIGITS "._-");

    if (!strspn(name, LETTERS DIGITS) || name[length] || length > CAMPAIGN_BYTES_MAX)
        return fail_input(why, "campaign",
                          "'campaign' must be a name like \"shai-hulud\": up to %d letters, digits and ._-, "
                          "beginning with a letter or a digit",
                          CAMPAIGN_BYTES_MAX);
    if (strcmp(name, "stats") == 0)
        return fail_input(why, "campaign", "'stats' is reserved; choose a different campaign name");
    *ret = name;
    return OK;
}

static char *upper_case(struct arena *a, const char *text)
{
    char *copy = arena_strdup(a, text ? text : "");

    for (char *c = copy; *c; c++)
        if (*c >= 'a' && *c <= 'z')
            *c = (char)(*c - 'a' + 'A');
    return copy;
}

/* In `form`, 9 stands for any digit. */
static bool has_form(const char *text, const char *form)
{
    for (; *form; text++, form++)
        if (*form == '9' ? *text < '0' || *text > '9' : *text != *form)
            return false;
    return !*text;
}

static enum err mitre_ids_read(struct arena *a, const json_t *given, json_t *labels, struct why *why)
{
    json_t *ids = json_in(a, json_array());
    bool is_valid = json_is_array(given) && json_array_size(given) <= MITRE_IDS_MAX;

    for (size_t i = 0; is_valid && i < json_array_size(given); i++) {
        const char *id = upper_case(a, json_string_value(json_array_get(given, i)));
        is_valid = has_form(id, "T9999") || has_form(id, "T9999.999") || has_form(id, "TA9999");
        if (is_valid && !json_has_text(ids, id))
            json_array_append_new(ids, json_string(id));
    }
    if (!is_valid)
        return fail_input(
            why, "mitreIds",
            "'mitreIds' must be an array of up to %d MITRE ATT&CK ids, such as [\"T1195.002\", \"TA0001\"]",
            MITRE_IDS_MAX);
    if (json_array_size(ids))
        json_object_set(labels, "mitreIds", ids);
    return OK;
}

enum err threat_labels_read(struct arena *a, const json_t *report, json_t **ret, struct why *why)
{
    const char *campaign, *country = json_string_at(report, "country");
    const json_t *ids = json_object_get(report, "mitreIds");
    enum err e = campaign_name_read(a, json_string_at(report, "campaign"), &campaign, why);

    if (e != OK)
        return e;
    if (country) {
        country = upper_case(a, country);
        if (strlen(country) != 2 || strspn(country, upper_case(a, LETTERS)) != 2)
            return fail_input(why, "country", "'country' must be a two-letter code, such as \"DE\"");
    }
    *ret = json_in(a, json_pack("{s:s*, s:s*, s:s*}", "campaign", campaign, "category",
                                json_string_at(report, "category"), "country", country));
    return ids && !json_is_null(ids) ? mitre_ids_read(a, ids, *ret, why) : OK;
}

/* --- counts --- */

#define TYPE "iif(kind IN ('digest', 'upstream', 'ip'), kind, 'package')"

#define UNCLEARED_MEMBERS                                                                                    \
    "(SELECT * FROM campaign_member m WHERE source = 'block' OR NOT EXISTS (SELECT 1 FROM indicator "        \
    "WHERE kind = m.kind AND key = m.key AND versions = m.versions AND +status = 'cleared'))"

/* What all counts select from: `given` has the filter's numbers, `ioc` and `report` the rows that pass it,
 * and `mention` has a row for each report, indicator and block that names a campaign. */
#define TABLES                                                                                               \
    "WITH given AS (SELECT ?1 since_ms, ?5 now_ms, ?6 split_ms, ?7 least_risk), "                            \
    "open AS NOT MATERIALIZED (SELECT *, campaign label FROM indicator WHERE status <> 'cleared' "           \
    "AND (?2 IS NULL OR ?2 = " TYPE ")), "                                                                   \
    "ioc AS NOT MATERIALIZED (SELECT * FROM open WHERE ?3 IS NULL OR ?3 = category), "                       \
    "report AS NOT MATERIALIZED (SELECT kind, key, package, versions, r.risk, first_ms, created_ms, "        \
    "ifnull(json_extract(labels, '$.category'), category) category, labels "                                 \
    "FROM threat_report r JOIN open ON id = indicator WHERE created_ms >= ?1 "                               \
    "AND (?3 IS NULL OR ?3 = ifnull(json_extract(labels, '$.category'), open.category)) "                    \
    "AND (?4 IS NULL OR ?4 = json_extract(labels, '$.campaign'))), "                                         \
    "mention AS (SELECT * FROM (SELECT json_extract(labels, '$.campaign') name, kind, key, package, "        \
    "versions, first_ms, created_ms last_ms, category, risk, labels FROM report "                            \
    "UNION ALL SELECT label, kind, key, package, versions, first_ms, last_ms, category, NULL, NULL "         \
    "FROM ioc UNION ALL SELECT campaign, kind, key, package, versions, created_ms, created_ms, NULL, "       \
    "NULL, NULL FROM " UNCLEARED_MEMBERS ") WHERE name = ifnull(?4, name)) "

#define WITHOUT(label) "'" label "', count(*) - count(json_extract(labels, '$." label "'))"
#define TOTALS                                                                                               \
    "SELECT json_object('reports', count(*), " WITHOUT("campaign") ", " WITHOUT("category") ", " WITHOUT(    \
        "country") ", " WITHOUT("mitreIds") ") FROM report"
#define COUNTRIES                                                                                            \
    "SELECT json_object('code', code, 'count', count(*)) FROM (SELECT json_extract(labels, '$.country') "    \
    "code FROM report) WHERE code IS NOT NULL GROUP BY code ORDER BY count(*) DESC, code"
#define MITRE_IDS                                                                                            \
    "SELECT json_object('id', j.value, 'count', count(*)) FROM report, json_each(labels, '$.mitreIds') j "   \
    "GROUP BY j.value ORDER BY count(*) DESC, j.value"
#define SERIES                                                                                               \
    "SELECT json_object('step', (time_ms - since_ms) / split_ms, 'newIocs', sum(is_new), 'sightings', "      \
    "sum(NOT is_new)) FROM given, (SELECT first_ms time_ms, true is_new FROM ioc UNION ALL "                 \
    "SELECT created_ms, false FROM report) WHERE time_ms >= since_ms "                                       \
    "GROUP BY (time_ms - since_ms) / split_ms"
#define TRENDS                                                                                               \
    "SELECT json_object('category', category, 'current', sum(created_ms >= split_ms), 'previous', "          \
    "sum(created_ms < split_ms)) FROM given, report GROUP BY category ORDER BY count(*) DESC, category"
#define ADDRESSES                                                                                            \
    "SELECT json_object('address', key) FROM given, ioc WHERE kind = 'ip' AND verdict = 'malicious' "        \
    "AND (reporters = 0 OR risk >= least_risk) ORDER BY key"
#define CAMPAIGNS                                                                                            \
    ", technique AS (SELECT name, json_group_array(DISTINCT j.value) ids FROM mention, "                     \
    "json_each(labels, '$.mitreIds') j WHERE j.value NOT GLOB 'TA*' GROUP BY name), "                        \
    "summary AS (SELECT name, min(first_ms) first_ms, max(last_ms) last_ms, avg(risk) risk, "                \
    "(now_ms - max(last_ms)) / 86400000 quiet_days, count(DISTINCT json_array(kind, key, versions)) iocs, "  \
    "json_group_array(DISTINCT category) FILTER (WHERE category IS NOT NULL) tags "                          \
    "FROM given, mention GROUP BY name) "                                                                    \
    "SELECT json_object('id', name, 'status', CASE WHEN quiet_days < 7 THEN 'active' "                       \
    "WHEN quiet_days < 30 THEN 'dormant' ELSE 'resolved' END, 'severity', CASE WHEN risk > 75 "              \
    "THEN 'critical' WHEN risk > 50 THEN 'high' WHEN risk > 25 THEN 'medium' WHEN risk >= 0 THEN 'low' "     \
    "END, 'first_ms', first_ms, 'last_ms', last_ms, 'iocCount', iocs, 'mitreIds', json(ifnull(ids, '[]')), " \
    "'tags', json(tags)) FROM summary LEFT JOIN technique USING (name) ORDER BY last_ms DESC, name"
#define MEMBERS                                                                                              \
    "SELECT json_object('type', " TYPE ", 'kind', kind, 'key', key, 'package', package, "                    \
    "'versions', versions, 'first_ms', min(first_ms)) FROM mention GROUP BY kind, key, versions "            \
    "ORDER BY min(first_ms), key"

static const char *const statements[] = {
    [THREAT_TOTALS] = (TABLES TOTALS),       [THREAT_COUNTRIES] = (TABLES COUNTRIES),
    [THREAT_MITRE_IDS] = (TABLES MITRE_IDS), [THREAT_SERIES] = (TABLES SERIES),
    [THREAT_TRENDS] = (TABLES TRENDS),       [THREAT_ADDRESSES] = (TABLES ADDRESSES),
    [CAMPAIGN_LIST] = (TABLES CAMPAIGNS),    [CAMPAIGN_MEMBERS] = (TABLES MEMBERS),
};

json_t *threat_count(struct meta_reader *r, struct arena *a, enum threat_count what,
                     const struct threat_filter *filter)
{
    json_t *rows = json_in(a, json_array());
    struct sql *q = sql_query(r, statements[what], filter->since_ms, filter->type, filter->category,
                              filter->campaign, filter->now_ms, filter->split_ms, filter->least_risk);
    while (sql_row(q))
        json_array_append_new(rows, json_loads(sql_str(q, 0, NULL), 0, NULL));
    sql_end(q);
    return rows;
}
