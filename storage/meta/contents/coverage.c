/* SPDX-License-Identifier: Apache-2.0 */
/* Tells which packages a scan has checked, and which ones it has only listed. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/contents/findings.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/contents/internal.h"

/* Of the types of packages that are no format, those for which a scanner has advisories. */
static const struct {
    const char *tool, *families;
} scanners[] = {
    { "trivy", "bitnami cocoapods julia swift" },
    { "grype", "alpm bitnami ebuild generic github swift" },
};

static bool words_have(struct arena *a, const char *words, const char *word)
{
    return strstr(arena_printf(a, " %s ", words), arena_printf(a, " %s ", word)) != NULL;
}

/* An unknown scanner is believed to check what one of the known ones checks. */
static bool tool_checks(struct arena *a, const char *tool, const char *family)
{
    const struct meta_format *format = type_rules(family);
    bool is_checked_by_any = false;

    if (format)
        return !format->is_unknown_to_scanners;
    for (size_t i = 0; i < sizeof scanners / sizeof *scanners; i++) {
        bool is_checked = words_have(a, scanners[i].families, family);
        if (words_have(a, tool, scanners[i].tool))
            return is_checked;
        is_checked_by_any |= is_checked;
    }
    return is_checked_by_any;
}

/* A scanner says nothing about packages that it does not list, such as those of an unknown distribution. */
bool document_checks(struct arena *a, const struct contents_document *d, const char *family)
{
    if (!d->has_vulnerabilities || !words_have(a, d->families, family) || !tool_checks(a, d->tool, family))
        return false;
    if (strcmp(d->frozen, SCAN_FROZEN_DISTRIBUTION) == 0)
        return !family_is_distribution(family);
    return *d->frozen == 0;
}

const char *scan_doubt(struct arena *a, const struct contents_document *scan, const json_t *reported)
{
    const char *family = document_distribution_family(a, scan);

    if (strcmp(scan->frozen, SCAN_FROZEN_DISTRIBUTION) == 0)
        return "the scanner gets no new advisories for the distribution, which may be past its end of life";
    if (*scan->frozen)
        return "the scanner's database had not been updated for more than 30 days";
    /* A scanner without data for a release writes the same report as for a clean image, so only a finding
     * proves that it has the data. The feeds of Alpine and its relatives list only vulnerabilities that have
     * a fix, so an image that is up to date has no finding. */
    if (!family || strcmp(family, "apk") == 0 || json_object_get(reported, family))
        return NULL;
    return arena_printf(a,
                        "the scan reports nothing for %s: either these packages have no known "
                        "vulnerabilities, or the scanner has no data for the distribution",
                        family);
}

json_t *contents_ids_without_cve(struct meta_reader *r, struct arena *a)
{
    json_t *by_document = json_in(a, json_object());

    struct sql *q = sql_read(r, "SELECT i.file_id, p.key FROM content_package p "
                                "CROSS JOIN content_item i ON i.package_id = p.id "
                                "WHERE p.family = '" CONTENT_VULNERABILITY "' "
                                "AND NOT instr(p.versions, '\"CVE-') AND p.key NOT LIKE 'CVE-%' "
                                "AND NOT EXISTS (SELECT 1 FROM advisory WHERE id = p.key)");
    while (sql_row(q)) {
        const char *document = sql_str(q, 0, NULL);
        if (!json_object_get(by_document, document))
            json_object_set_new(by_document, document, json_object());
        json_object_set_new(json_object_get(by_document, document), sql_str(q, 1, NULL), json_null());
    }
    sql_end(q);
    return by_document;
}
