/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the advisories and blocks that apply to the packages inside an image or another package, which is
 * called their *holder* (pantera/meta/contents/findings.h). contents_report takes these steps:
 *
 *   1. draft_read goes through the *components* of each SBOM and scan of the holder. A component is a package
 *      with its version, or a vulnerability that a scanner has reported.
 *   2. component_get evaluates each component only once, because many images share it: package_evaluate looks
 *      up its advisories and blocks, and vulnerability_add turns a scanner's entry into a finding.
 *   3. draft_add adds the findings to the *draft* of the report, and merges those that are the same.
 *   4. The findings are sorted, the worst first, and draft_gaps lists what could not be checked.
 *
 * A *family* is a package format, and is *covered* if an advisory source has records for it. A *namesake* is
 * a hosted package that only shares its name with public malware. */
#include "pantera/meta/contents/findings.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/advisories/age.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"
#include "storage/meta/contents/internal.h"

/* An advisory, a scan and a second scan can report the same thing under different ids. Their findings share
 * one identity, which lets a report list it once. */
struct identity {
    unsigned report;   /* the number of the last report that has it */
    unsigned position; /* in that report */
};

struct cached_finding {
    struct component_finding found;
    const char *exempt; /* of a block, as in struct block */
    size_t identity;
    struct cached_finding *next;
};

/* A row of content_package. */
struct component {
    struct findings_cache *cache;
    const char *family, *key, *version;
    bool is_unversioned; /* its version is "*" */
    struct cached_finding *findings;
};

struct findings_cache {
    struct meta_reader *reader;
    struct arena *arena;
    struct component *components;
    struct identity *identities;
    size_t identity_count;
    json_t *component_by_id, *identity_by_name; /* positions in the two arrays */
    json_t *is_covered, *has_old_advisories;    /* by family */
    unsigned reports;
    const json_t *outdated_sources; /* NULL: not read yet */
    int64_t target_id;              /* of a promotion, or 0 */
};

struct findings_cache *findings_cache_new(struct meta_reader *r, struct arena *a)
{
    const struct findings_cache cache = { .reader = r,
                                          .arena = a,
                                          .component_by_id = json_in(a, json_object()),
                                          .identity_by_name = json_in(a, json_object()),
                                          .is_covered = json_in(a, json_object()),
                                          .has_old_advisories = json_in(a, json_object()) };

    return arena_memdup(a, &cache, sizeof cache);
}

void findings_cache_set_target(struct findings_cache *cache, int64_t repo_id)
{
    cache->target_id = repo_id;
}

/* --- namesakes --- */

struct namesake {
    struct meta_reader *reader;
    const char *version; /* "*": unknown */
    bool is_hosted, is_proxied;
};

static void namesake_stored(const struct package_stored *stored, void *arg)
{
    struct namesake *n = arg;

    if (repository_is_third_party(n->reader, stored->repo_id, stored->type))
        n->is_proxied = true;
    else if (strcmp(n->version, "*") == 0 || (stored->version && strcmp(stored->version, n->version) == 0))
        n->is_hosted = true;
}

static bool proxy_has_sent(struct meta_reader *r, const struct finding *f, const char *version)
{
    if (strcmp(version, "*") != 0)
        return download_used_since(r, f->family, f->key, version) != 0;
    return sql_exists(r, "SELECT 1 FROM downloaded_version WHERE family = ? AND key = ? AND proxied",
                      f->family, f->key);
}

bool finding_is_namesake(struct meta_reader *r, struct arena *a, const struct finding *f, const char *version)
{
    struct namesake n = { .reader = r, .version = version };

    if (!f->is_malware || strcmp(f->versions, "*") != 0)
        return false;
    package_find(r, a, f->family, f->key, namesake_stored, &n);
    return n.is_hosted && !n.is_proxied && !proxy_has_sent(r, f, version);
}

/* --- the findings of one component --- */

static size_t identity_of(struct findings_cache *cache, const struct component_finding *found)
{
    const struct finding *f = &found->finding;
    const char **names = (const char **)arena_alloc(cache->arena, f->id_count * sizeof *names);
    size_t identity = cache->identity_count;

    for (unsigned i = 0; i < f->id_count; i++) {
        names[i] = arena_printf(cache->arena, "%s %s %s %s", f->ids[i], f->family, f->key, found->version);
        const json_t *known = json_object_get(cache->identity_by_name, names[i]);
        if (known)
            identity = (size_t)json_integer_value(known);
    }
    for (unsigned i = 0; i < f->id_count; i++)
        json_object_set_new(cache->identity_by_name, names[i], json_integer((json_int_t)identity));
    if (identity == cache->identity_count) {
        cache->identities = arena_grow(cache->arena, cache->identities, identity, sizeof *cache->identities);
        cache->identities[cache->identity_count++] = (struct identity){ 0 };
    }
    return identity;
}

static void component_add(struct component *c, struct component_finding found, const char *exempt)
{
    const struct cached_finding cached = { found, exempt, identity_of(c->cache, &found), c->findings };

    c->findings = arena_memdup(c->cache->arena, &cached, sizeof cached);
}

/* A finding that has no record behind it. */
static struct finding finding_named(struct arena *a, const char *family, const char *package)
{
    return (struct finding){ .family = family,
                             .key = package_key(a, family, package),
                             .package = package,
                             .fixes = "",
                             .registry = "",
                             .link = "",
                             .vector = "",
                             .score = -1 };
}

static void finding_id_add(struct arena *a, struct finding *f, const char *id)
{
    if (!id || finding_has_id(f, id))
        return;
    f->ids = (const char **)arena_grow(a, (void *)f->ids, f->id_count, sizeof *f->ids);
    f->ids[f->id_count++] = arena_strdup(a, id);
    f->id = f->ids[0];
}

static void vulnerability_add(struct component *c)
{
    struct arena *a = c->cache->arena;
    json_t *reported = json_read(c->version, strlen(c->version), 0, NULL), *id;
    struct finding f = finding_named(a, arena_strdup(a, json_get_text(reported, "format")),
                                     arena_strdup(a, json_get_text(reported, "package")));
    size_t i;

    json_array_foreach (json_object_get(reported, "ids"), i, id)
        finding_id_add(a, &f, json_string_value(id));
    finding_id_add(a, &f, c->key);
    f.versions = arena_strdup(a, json_get_text(reported, "version"));
    f.fixes = arena_strdup(a, json_get_text(reported, "fixed"));
    f.summary = arena_strdup(a, json_get_text(reported, "summary"));
    f.source = "scan";
    if (!severity_read(json_get_text(reported, "severity"), &f.severity))
        f.severity = SEVERITY_UNKNOWN;
    struct component_finding found = { f, f.versions, .is_from_scan = true };
    found.is_fix_unknown = json_is_null(json_object_get(reported, "fixed"));
    json_decref(reported);
    component_add(c, found, NULL);
}

/* A component without a version has only the findings that hold for every version. */
static bool needs_version(const struct component *c, const char *range)
{
    return c->is_unversioned && strcmp(range, "*") != 0;
}

/* Skips the blocks that came from feeds, because their advisories already give the same findings. */
static void block_add(const struct block *b, void *arg)
{
    struct component *c = arg;
    struct arena *a = c->cache->arena;

    if (block_is_from_feed(b) || b->until_ms <= clock_wall_ms() || needs_version(c, b->versions) ||
        !range_has_component(package_rules(a, c->family, c->key), b->versions, c->version))
        return;
    struct finding f = finding_named(a, c->family, arena_strdup(a, b->package));
    finding_id_add(a, &f, arena_printf(a, "BLOCK-%lld", (long long)b->id));
    f.versions = arena_strdup(a, b->versions);
    f.summary = arena_strdup(a, b->reason);
    f.source = "block";
    f.severity = SEVERITY_CRITICAL;
    component_add(c, (struct component_finding){ f, c->version, .block_id = b->id },
                  arena_strdup(a, b->exempt));
}

/* Malware copies the name of a known artifact into another group. No waiver lifts it or a block, so both
 * need the whole name. */
static void spelling_evaluate(struct component *c, const char *key)
{
    struct meta_reader *r = c->cache->reader;
    struct arena *a = c->cache->arena;
    struct findings all = findings_of_version(r, a, c->family, key, c->version);
    bool is_whole_name = strcasecmp(key, c->key) == 0;

    for (unsigned i = 0; i < all.count; i++) {
        if ((all.items[i].is_malware && !is_whole_name) || needs_version(c, all.items[i].versions))
            continue;
        if (!finding_is_namesake(r, a, &all.items[i], c->version))
            component_add(c, (struct component_finding){ .finding = all.items[i], .version = c->version },
                          NULL);
    }
    if (is_whole_name)
        blocks_of(r, c->family, key, block_add, c);
}

/* The case of a component's name does not count, but that of an advisory's key does. */
static void package_evaluate(struct component *c)
{
    const char *lower_key = text_lower(c->cache->arena, c->key);

    spelling_evaluate(c, c->key);
    if (strcmp(lower_key, c->key) != 0)
        spelling_evaluate(c, lower_key);
    struct sql *q = sql_query(c->cache->reader,
                              "SELECT key FROM advisory_spelling "
                              "WHERE family = ? AND lower_key = ? AND key <> ?",
                              c->family, lower_key, c->key);
    while (sql_row(q))
        spelling_evaluate(c, sql_str(q, 0, NULL));
    sql_end(q);
}

static const struct component *component_get(struct findings_cache *cache, const char *id)
{
    const json_t *known = json_object_get(cache->component_by_id, id);
    size_t position = json_object_size(cache->component_by_id);
    struct component c = { .cache = cache };

    if (known)
        return &cache->components[json_integer_value(known)];
    struct sql *q =
        sql_query(cache->reader, "SELECT family, key, versions, exact FROM content_package WHERE id = ?", id);
    if (sql_row(q)) {
        c.family = sql_str(q, 0, cache->arena);
        c.key = sql_str(q, 1, cache->arena);
        c.version = sql_str(q, 2, cache->arena);
        c.is_unversioned = sql_int(q, 3) == 0;
        if (strcmp(c.family, CONTENT_VULNERABILITY) != 0)
            package_evaluate(&c);
        else if (!c.is_unversioned)
            vulnerability_add(&c);
    }
    sql_end(q);
    cache->components = arena_grow(cache->arena, cache->components, position, sizeof c);
    cache->components[position] = c;
    json_object_set_new(cache->component_by_id, id, json_integer((json_int_t)position));
    return &cache->components[position];
}

/* --- coverage --- */

static bool family_is_covered(struct findings_cache *cache, const char *family)
{
    if (!json_object_get(cache->is_covered, family))
        json_object_set_new(cache->is_covered, family, json_boolean(advisories_cover(cache->reader, family)));
    return json_flag_at(cache->is_covered, family);
}

static bool family_has_old_advisories(struct findings_cache *cache, const char *family)
{
    if (!json_object_get(cache->has_old_advisories, family))
        json_object_set_new(cache->has_old_advisories, family,
                            json_boolean(advisories_age_warning(cache->reader, family) != NULL));
    return json_flag_at(cache->has_old_advisories, family);
}

static bool has_outdated_source(struct findings_cache *cache)
{
    if (!cache->outdated_sources)
        cache->outdated_sources = advisory_sources_outdated(cache->reader, cache->arena);
    return json_array_size(cache->outdated_sources) > 0;
}

static bool part_is_scanned(struct arena *a, const struct contents_part *part, const char *family)
{
    for (const struct contents_document *d = part->documents; d; d = d->next)
        if (document_checks(a, d, family))
            return true;
    return false;
}

/* The packages that an index itself lists can be in each of its platforms. */
static bool family_is_scanned(const struct contents_holder *h, unsigned part, const char *family)
{
    if (part > 0 || h->part_count == 1)
        return part_is_scanned(h->arena, &h->parts[part], family);
    for (unsigned p = 1; p < h->part_count; p++)
        if (!part_is_scanned(h->arena, &h->parts[p], family))
            return false;
    return true;
}

void contents_uncovered(struct findings_cache *cache, const struct contents_holder *holder, json_t *scanned,
                        json_t *unchecked)
{
    for (unsigned p = 0; p < holder->part_count; p++)
        for (const struct contents_document *d = holder->parts[p].documents; d; d = d->next)
            for (char *rest = arena_strdup(holder->arena, d->families); rest && *rest;) {
                const char *family = strsep(&rest, " ");
                if (!family_is_covered(cache, family))
                    json_object_set_new(family_is_scanned(holder, p, family) ? scanned : unchecked, family,
                                        json_null());
            }
}

static bool part_is_covered(struct findings_cache *cache, struct arena *a, const struct contents_part *part)
{
    for (const struct contents_document *d = part->documents; d; d = d->next) {
        if (d->dropped)
            return false;
        for (char *rest = arena_strdup(a, d->families); rest && *rest;)
            if (!family_is_covered(cache, strsep(&rest, " ")))
                return false;
    }
    return true;
}

bool contents_part_is_checked(struct findings_cache *cache, const struct contents_holder *holder,
                              const struct contents_part *part)
{
    const struct contents_part *whole = &holder->parts[0]; /* its packages can be in each platform */

    for (const struct contents_document *d = part->documents; d; d = d->next)
        if (d->has_vulnerabilities)
            return true;
    return part_is_covered(cache, holder->arena, part) && part_is_covered(cache, holder->arena, whole);
}

/* --- reports --- */

struct report_draft {
    struct findings_cache *cache;
    struct arena *arena;
    struct contents_report report;
    int64_t dropped, unversioned;
    int64_t oldest_scan_ms;  /* for vulnerabilities, or 0 */
    json_t *scan_doubts;     /* as keys */
    json_t *frozen_families; /* as keys: their sources have brought no recent record */
    bool lacks_base;
};

static int finding_compare(const void *left, const void *right)
{
    const struct component_finding *a = *(const struct component_finding *const *)left;
    const struct component_finding *b = *(const struct component_finding *const *)right;
    bool is_a_banned = a->finding.is_malware || a->block_id,
         is_b_banned = b->finding.is_malware || b->block_id;

    if (is_a_banned != is_b_banned)
        return is_b_banned - is_a_banned;
    if (a->finding.severity != b->finding.severity)
        return (int)b->finding.severity - (int)a->finding.severity;
    if (a->finding.score != b->finding.score)
        return b->finding.score - a->finding.score;
    if (a->is_from_scan != b->is_from_scan)
        return a->is_from_scan - b->is_from_scan;
    int order = strcmp(a->finding.id, b->finding.id);
    return order ? order : strcmp(a->finding.package, b->finding.package);
}

/* Of two findings with one identity, the report keeps the more severe, with the fix that either one knows. */
static const struct component_finding *findings_merge(struct arena *a, const struct component_finding *first,
                                                      const struct component_finding *second)
{
    const struct component_finding *kept = first, *other = second;

    if (finding_compare(&second, &first) < 0) {
        kept = second;
        other = first;
    }
    if (*kept->finding.fixes || !*other->finding.fixes)
        return kept;
    struct component_finding *merged = arena_memdup(a, kept, sizeof *kept);
    merged->finding.fixes = other->finding.fixes;
    merged->is_fix_unknown = false;
    return merged;
}

static void draft_add(struct report_draft *d, const struct cached_finding *cached)
{
    struct identity *identity = &d->cache->identities[cached->identity];
    struct contents_report *report = &d->report;
    const struct component_finding *found = &cached->found;

    if (!report->findings || identity->report != d->cache->reports) {
        *identity = (struct identity){ d->cache->reports, report->count };
        report->findings =
            arena_grow(d->arena, report->findings, report->count, sizeof(const struct component_finding *));
        report->findings[report->count++] = found;
    } else {
        report->findings[identity->position] =
            findings_merge(d->arena, report->findings[identity->position], found);
    }
}

/* `reported` has the families of the scan's findings as keys. */
static void draft_note_scan(struct report_draft *d, const struct contents_document *scan,
                            const json_t *reported)
{
    const char *doubt = scan_doubt(d->arena, scan, reported);

    if (doubt)
        json_object_set_new(d->scan_doubts, doubt, json_null());
    if (!d->oldest_scan_ms || scan->scanned_ms < d->oldest_scan_ms)
        d->oldest_scan_ms = scan->scanned_ms;
}

static void draft_read(struct report_draft *d, int64_t repo_id, const struct contents_document *document)
{
    if (!document->is_sbom && !document->scanned_ms)
        return; /* declared dependencies are not inside the package */
    d->report.has_sbom |= document->is_sbom;
    d->dropped += document->dropped;
    if (document->scanned_ms && (!d->report.tool || document->scanned_ms < d->report.scanned_ms)) {
        d->report.tool = document->tool;
        d->report.scanned_ms = document->scanned_ms;
    }
    json_t *reported = json_in(d->arena, json_object());
    struct sql *q =
        sql_query(d->cache->reader, "SELECT package_id FROM content_item WHERE file_id = ?", document->id);
    while (sql_row(q)) {
        const struct component *c = component_get(d->cache, sql_str(q, 0, NULL));
        d->unversioned += c->is_unversioned;
        if (c->findings && c->findings->found.is_from_scan)
            json_object_set_new(reported, c->findings->found.finding.family, json_null());
        for (const struct cached_finding *f = c->findings; f; f = f->next)
            if (!f->exempt || !block_exempts(&(struct block){ .exempt = f->exempt }, repo_id))
                draft_add(d, f);
    }
    sql_end(q);
    if (document->has_vulnerabilities)
        draft_note_scan(d, document, reported);
    for (char *rest = arena_strdup(d->arena, document->families); rest && *rest;) {
        const char *family = strsep(&rest, " ");
        if (family_has_old_advisories(d->cache, family))
            json_object_set_new(d->frozen_families, family, json_null());
    }
}

/* `scanned` has the families that only scans cover. */
static void scan_gaps_add(const struct report_draft *d, json_t *scanned, json_t *gaps)
{
    enum { DAY_S = 24 * 3600 };
    long long age_s = (clock_wall_ms() - d->oldest_scan_ms) / 1000;
    const json_t *unused;
    const char *doubt;

    if (d->lacks_base)
        json_array_append_new(gaps, json_string(CONTENTS_NO_BASE "; run " VULNERABILITY_SCAN_COMMAND));
    json_object_foreach (d->scan_doubts, doubt, unused)
        json_array_append_new(gaps, json_string(doubt));
    if (json_object_size(scanned) && age_s > SCAN_MAX_AGE_S)
        json_array_append_new(
            gaps,
            json_sprintf("the scan is %lld days old, and no advisory source covers these package types: %s",
                         age_s / DAY_S, json_keys_text(d->arena, scanned, SIZE_MAX)));
}

static json_t *draft_gaps(const struct report_draft *d, json_t *uncovered)
{
    json_t *gaps = json_in(d->arena, json_array());

    if (d->report.problem)
        json_array_append_new(gaps, json_sprintf("the contents are unknown: %s", d->report.problem));
    if (d->report.unscannable)
        json_array_append_new(gaps,
                              json_sprintf("no scanner can read the contents: %s", d->report.unscannable));
    if (json_object_size(uncovered))
        json_array_append_new(gaps, json_sprintf("not covered by any advisory source or scan: %s",
                                                 json_keys_text(d->arena, uncovered, SIZE_MAX)));
    if ((d->report.has_sbom || d->report.tool) && has_outdated_source(d->cache))
        json_array_append_new(gaps, json_string("an advisory source is out of date"));
    else if (json_object_size(d->frozen_families))
        json_array_append_new(
            gaps, json_sprintf("no recent advisories were found for %s; the sources may no longer be updated",
                               json_keys_text(d->arena, d->frozen_families, SIZE_MAX)));
    if (d->dropped)
        json_array_append_new(gaps,
                              json_sprintf("components without a package URL: %lld", (long long)d->dropped));
    if (d->unversioned)
        json_array_append_new(gaps,
                              json_sprintf("components without a version: %lld", (long long)d->unversioned));
    return gaps;
}

struct contents_report contents_report(struct findings_cache *cache, struct arena *a,
                                       const struct contents_holder *holders, unsigned count)
{
    struct report_draft d = { .cache = cache,
                              .arena = a,
                              .scan_doubts = json_in(a, json_object()),
                              .frozen_families = json_in(a, json_object()) };
    json_t *uncovered = json_in(a, json_object()), *scanned = json_in(a, json_object());

    cache->reports++;
    for (const struct contents_holder *h = holders; h < holders + count; h++) {
        int64_t repo_id = cache->target_id ? cache->target_id : h->repo_id;
        if (h->problem)
            d.report.problem = h->problem;
        d.report.unscannable = h->unscannable;
        d.lacks_base |= contents_lack_base(h);
        contents_uncovered(cache, h, scanned, uncovered);
        for (unsigned p = 0; p < h->part_count; p++)
            for (const struct contents_document *next = h->parts[p].documents; next; next = next->next)
                draft_read(&d, repo_id, next);
    }
    if (d.report.count)
        qsort(d.report.findings, d.report.count, sizeof(const struct component_finding *), finding_compare);
    d.report.unchecked = draft_gaps(&d, uncovered);
    scan_gaps_add(&d, scanned, d.report.unchecked);
    return d.report;
}

struct contents_report contents_report_files(struct findings_cache *cache, struct arena *a, int64_t repo_id,
                                             const char *type, const json_t *paths)
{
    struct contents_holder *holders = arena_alloc(a, (json_array_size(paths) + 1) * sizeof *holders);
    unsigned count = 0;
    const json_t *path;
    size_t i;

    json_array_foreach (paths, i, path)
        count += contents_of_file(cache->reader, a, repo_id, type, json_string_value(path), &holders[count]);
    return contents_report(cache, a, holders, count);
}
