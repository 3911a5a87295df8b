/* SPDX-License-Identifier: Apache-2.0 */
/* Reads advisories, and merges the records that are aliases of each other into findings. A *record* is one
 * OSV document. A *finding* is what a record and its aliases say about one package.
 *
 * All lookups end in findings_append, which reads the rows of one package. The first row of a finding begins
 * a *draft*, to which aliases_merge adds the texts and the highest rating. draft_extend then adds the
 * versions and fixes of each row. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/release.h"
#include "pantera/base/text.h"
#include "pantera/base/json.h"
#include "pantera/base/clock.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"
#include "pantera/base/url_token.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/policy/third_party.h"
#include "storage/meta/advisories/aliases.h"
#include "storage/meta/sealed_url.h"
#include "storage/meta/sql.h"

static const char *const severity_names[] = { "unknown", "low", "medium", "high", "critical" };

const char *severity_name(enum severity severity)
{
    return severity_names[severity <= SEVERITY_CRITICAL ? severity : SEVERITY_UNKNOWN];
}

enum severity severity_of_score(int score)
{
    if (score >= 90)
        return SEVERITY_CRITICAL;
    if (score >= 70)
        return SEVERITY_HIGH;
    return score >= 40 ? SEVERITY_MEDIUM : SEVERITY_LOW;
}

bool severity_read(const char *name, enum severity *ret)
{
    if (strcasecmp(name, "moderate") == 0)
        name = "medium";
    for (unsigned i = 0; i <= SEVERITY_CRITICAL; i++)
        if (strcasecmp(name, severity_names[i]) == 0) {
            *ret = (enum severity)i;
            return true;
        }
    return false;
}

/* --- one finding --- */

bool finding_has_id(const struct finding *f, const char *id)
{
    for (unsigned i = 0; i < f->id_count; i++)
        if (strcasecmp(f->ids[i], id) == 0)
            return true;
    return false;
}

bool finding_covers(struct arena *a, const struct finding *f, const char *version)
{
    return range_contains(package_rules(a, f->family, f->key), f->versions, version);
}

const char *finding_first_fix(struct arena *a, const struct finding *f, const char *version)
{
    const struct meta_format *rules = package_rules(a, f->family, f->key);
    char *rest = arena_strdup(a, f->fixes);
    const char *best = NULL;

    while (rest && rules->version_compare) {
        const char *fix = strsep(&rest, " ");
        if (!*fix || (version && rules->version_compare(fix, version) <= 0))
            continue;
        bool is_lower = best && rules->version_compare(fix, best) < 0;
        bool is_better = version ? is_lower : !is_lower; /* Without a version, the highest fix wins. */
        if ((!best || is_better) && !range_contains(rules, f->versions, fix))
            best = fix;
    }
    return best;
}

bool finding_applies(struct meta_reader *r, const struct finding *f, int64_t repo_id, const char *type)
{
    return repository_is_third_party(r, repo_id, type) && finding_fits_proxy(r, f, repo_id);
}

bool finding_fits_proxy(struct meta_reader *r, const struct finding *f, int64_t proxy_id)
{
    struct arena a;

    if (!*f->registry)
        return true;
    arena_init(&a);
    const char *host = url_parts(&a, f->registry).authority;
    bool fits = !*host || sql_exists(r,
                                     "SELECT 1 FROM repository r, json_each(r.config, '$.repo.remotes') j "
                                     "WHERE r.id = ? AND instr(lower(j.value), lower('//' || ?))",
                                     proxy_id, host);
    arena_release(&a);
    return fits;
}

json_t *finding_json(struct arena *a, const struct finding *f, const char *version)
{
    json_t *aliases = json_array(), *score = f->score < 0 ? json_null() : json_real(f->score / 10.0);
    char date[32];
    const char *modified = f->modified_ms ? clock_rfc3339(f->modified_ms, date) : NULL;

    for (unsigned i = 1; i < f->id_count; i++)
        json_array_append_new(aliases, json_string(f->ids[i]));
    return json_pack("{s:s, s:o, s:s, s:s, s:s, s:s?, s:s, s:o, s:s, s:b, s:b, s:s, s:s, s:s, s:s?}", "id",
                     f->id, "aliases", aliases, "format", f->family, "package", f->package, "versions",
                     f->versions, "fixed", finding_first_fix(a, f, version), "severity",
                     severity_name(f->severity), "score", score, "vector", f->vector, "malware",
                     f->is_malware, "informational", f->is_informational, "summary", f->summary, "link",
                     f->link, "source", f->source, "modified", modified);
}

/* --- merging --- */

/* Reads severity, score and vector from `column` on, and keeps them if they are higher. */
static void rating_merge(struct arena *a, struct finding *f, struct sql *q, int column)
{
    enum severity severity = (enum severity)sql_int(q, column);
    int score = (int)sql_int(q, column + 1);

    if (severity > f->severity)
        f->severity = severity;
    if (score > f->score) {
        f->score = score;
        f->vector = sql_str(q, column + 2, a);
    }
}

static void text_fill(struct arena *a, const char **text, struct sql *q, int column)
{
    if (!**text)
        *text = sql_str(q, column, a);
}

/* Adds what the record f->id and its aliases say about all of their packages. */
static void aliases_merge(struct meta_reader *r, struct arena *a, struct finding *f)
{
    enum { ID, SUMMARY, LINK, SOURCE, MALWARE, INFORMATIONAL, PUBLISHED, MODIFIED, RATING };
    struct sql *q =
        sql_read(r, WITH_ALIAS_SET
                 "SELECT s.id, summary, link, source, malware, informational, published_ms, modified_ms, "
                 "severity, score, vector FROM alias_set s LEFT JOIN advisory v ON v.id = s.id AND "
                 "NOT withdrawn ORDER BY s.id <> ?1, s.id");

    f->summary = f->link = f->source = f->vector = "";
    f->score = -1;
    f->is_informational = true;
    sql_with(q, f->id);
    while (sql_row(q)) {
        f->ids = arena_grow(a, f->ids, f->id_count, sizeof *f->ids);
        f->ids[f->id_count++] = sql_str(q, ID, a);
        if (sql_null(q, SOURCE))
            continue;
        text_fill(a, &f->summary, q, SUMMARY);
        text_fill(a, &f->link, q, LINK);
        text_fill(a, &f->source, q, SOURCE);
        f->is_malware = f->is_malware || sql_int(q, MALWARE);
        f->is_informational = f->is_informational && sql_int(q, INFORMATIONAL);
        if (!f->published_ms)
            f->published_ms = sql_int(q, PUBLISHED);
        if (sql_int(q, MODIFIED) > f->modified_ms)
            f->modified_ms = sql_int(q, MODIFIED);
        rating_merge(a, f, q, RATING);
    }
    sql_end(q);
}

/* A finding whose ranges are still being collected. */
struct draft {
    struct finding finding;
    struct strbuf versions, fixes;
    bool covers_all;
};

static void draft_extend(struct draft *d, const char *versions, const char *fixes)
{
    d->covers_all = d->covers_all || strcmp(versions, "*") == 0;
    if (strcmp(d->versions.text, versions) != 0)
        strbuf_printf(&d->versions, "%s%s", d->versions.length ? " || " : "", versions);
    if (*fixes && strcmp(d->fixes.text, fixes) != 0)
        strbuf_printf(&d->fixes, "%s%s", d->fixes.length ? " " : "", fixes);
    d->finding.versions = d->covers_all ? "*" : d->versions.text;
    d->finding.fixes = d->fixes.text;
}

/* Published records list every version beside their intervals, and aliases repeat each other. */
static const char *range_shorten(struct arena *a, const struct meta_format *rules, const char *range)
{
    if (!strchr(range, '|'))
        return range;
    json_t *alternatives = json_object(), *unused;
    struct strbuf text = strbuf_in(a);
    const char *one;

    for (char *rest = arena_strdup(a, text_replace(a, range, " || ", "|")); rest;)
        json_object_set_new(alternatives, strsep(&rest, "|"), json_null());
    struct strbuf valid = strbuf_in(a); /* audits leave out the other intervals, and need their versions */
    json_object_foreach (alternatives, one, unused)
        if (strpbrk(one, "<>") && range_check(a, rules, one, NULL) == OK)
            strbuf_printf(&valid, "%s%s", valid.length ? " || " : "", one);
    json_object_foreach (alternatives, one, unused)
        if (strpbrk(one, "<>") || !valid.length || !range_contains(rules, valid.text, one))
            strbuf_printf(&text, "%s%s", text.length ? " || " : "", one);
    json_decref(alternatives);
    return text.text;
}

static int draft_compare(const void *left, const void *right)
{
    const struct finding *a = &((const struct draft *)left)->finding,
                         *b = &((const struct draft *)right)->finding;

    if (a->severity != b->severity)
        return (int)b->severity - (int)a->severity;
    return a->score != b->score ? b->score - a->score : strcmp(a->id, b->id);
}

#define PACKAGE_ROWS                                                                                         \
    "SELECT id, family, key, package, registry, versions, fixes, severity, score, vector FROM "              \
    "advisory_package "

/* Appends the findings in PACKAGE_ROWS of one package, and ends `q`. */
static void findings_append(struct meta_reader *r, struct arena *a, struct sql *q, struct findings *all)
{
    enum { ID, FAMILY, KEY, PACKAGE, REGISTRY, VERSIONS, FIXES, RATING };
    struct draft *drafts = NULL;
    unsigned count = 0;

    while (sql_row(q)) {
        const char *id = sql_str(q, ID, a), *registry = sql_str(q, REGISTRY, a);
        unsigned i = 0;
        while (i < count &&
               !(finding_has_id(&drafts[i].finding, id) && strcmp(drafts[i].finding.registry, registry) == 0))
            i++;
        if (i == count) {
            drafts = arena_grow(a, drafts, count++, sizeof *drafts);
            drafts[i] = (struct draft){ .versions = strbuf_in(a), .fixes = strbuf_in(a) };
            drafts[i].finding = (struct finding){ .id = id,
                                                  .family = sql_str(q, FAMILY, a),
                                                  .key = sql_str(q, KEY, a),
                                                  .package = sql_str(q, PACKAGE, a),
                                                  .registry = registry };
            aliases_merge(r, a, &drafts[i].finding);
        }
        draft_extend(&drafts[i], sql_str(q, VERSIONS, NULL), sql_str(q, FIXES, NULL));
        rating_merge(a, &drafts[i].finding, q, RATING);
    }
    sql_end(q);
    if (count)
        qsort(drafts, count, sizeof *drafts, draft_compare);
    for (unsigned i = 0; i < count; i++) {
        struct finding *f = &drafts[i].finding;
        f->versions = range_shorten(a, package_rules(a, f->family, f->key), f->versions);
        all->items = arena_grow(a, all->items, all->count, sizeof *all->items);
        all->items[all->count++] = drafts[i].finding;
    }
}

static void package_append(struct meta_reader *r, struct arena *a, const char *family, const char *key,
                           struct findings *all)
{
    struct sql *q = sql_query(r, PACKAGE_ROWS "WHERE family = ? AND key = ? ORDER BY id, part", family, key);

    findings_append(r, a, q, all);
}

static struct findings only_covering(struct arena *a, struct findings all, const char *version)
{
    struct findings kept = { all.items, 0 };

    for (unsigned i = 0; i < all.count; i++)
        if (finding_covers(a, &all.items[i], version))
            kept.items[kept.count++] = all.items[i];
    return kept;
}

/* --- lookups --- */

struct findings findings_of_package(struct meta_reader *r, struct arena *a, const char *type, const char *key)
{
    struct written stem = package_stem(a, type, key);
    struct findings all = { 0 };

    package_append(r, a, type_family(a, type), stem.name ? stem.name : key, &all);
    if (!stem.name)
        return all;
    all = only_covering(a, all, stem.versions);
    for (unsigned i = 0; i < all.count; i++)
        all.items[i].versions = "*";
    return all;
}

struct findings findings_of_version(struct meta_reader *r, struct arena *a, const char *type, const char *key,
                                    const char *version)
{
    return only_covering(a, findings_of_package(r, a, type, key), version);
}

static void advisory_append(struct meta_reader *r, struct arena *a, const char *id, struct findings *all)
{
    struct sql *packages =
        sql_query(r,
                  WITH_ALIAS_SET "SELECT DISTINCT family, key FROM advisory_package "
                                 "INDEXED BY advisory_package_by_id WHERE id IN alias_set ORDER BY 1, 2",
                  id);
    while (sql_row(packages)) {
        struct sql *q = sql_query(r,
                                  WITH_ALIAS_SET PACKAGE_ROWS
                                  "WHERE family = ?2 AND key = ?3 AND id IN alias_set ORDER BY id, part",
                                  id, sql_str(packages, 0, NULL), sql_str(packages, 1, NULL));
        findings_append(r, a, q, all);
    }
    sql_end(packages);
}

struct findings findings_of_advisory(struct meta_reader *r, struct arena *a, const char *id)
{
    struct findings all = { 0 };

    advisory_append(r, a, id, &all);
    return all;
}

struct findings findings_of_family(struct meta_reader *r, struct arena *a, const char *type,
                                   const char *after_key, unsigned packages)
{
    const char *family = type_family(a, type);
    struct findings all = { 0 };

    struct sql *q = sql_query(
        r, "SELECT DISTINCT key FROM advisory_package WHERE family = ? AND key > ? ORDER BY key LIMIT ?",
        family, after_key, (int64_t)packages);
    while (sql_row(q))
        package_append(r, a, family, sql_str(q, 0, NULL), &all);
    sql_end(q);
    return all;
}

struct findings findings_latest(struct meta_reader *r, struct arena *a, unsigned records)
{
    struct findings all = { 0 };

    struct sql *q = sql_query(r, "SELECT id FROM advisory WHERE NOT withdrawn ORDER BY revision DESC LIMIT ?",
                              (int64_t)records);
    while (sql_row(q)) {
        const char *id = sql_str(q, 0, NULL);
        bool is_listed = false;
        for (unsigned i = 0; i < all.count; i++)
            is_listed = is_listed || finding_has_id(&all.items[i], id);
        if (!is_listed)
            advisory_append(r, a, id, &all);
    }
    sql_end(q);
    return all;
}

bool advisories_exceed(struct meta_reader *r, unsigned records)
{
    return sql_exists(r, "SELECT 1 FROM advisory WHERE NOT withdrawn LIMIT 1 OFFSET ?", (int64_t)records);
}

bool record_is_misdated(int64_t modified_ms, int64_t now_ms)
{
    enum { DAY_MS = 24 * 3600 * 1000 };

    return modified_ms > now_ms + DAY_MS;
}

int64_t advisory_modified_ms(struct meta_reader *r, const char *id)
{
    int64_t modified_ms = sql_number(r, "SELECT modified_ms FROM advisory WHERE id = ?", id);
    return record_is_misdated(modified_ms, clock_wall_ms()) ? 0 : modified_ms;
}

const char *advisory_record(struct meta_reader *r, struct arena *a, const char *id)
{
    return sql_text(r, a, "SELECT record FROM advisory WHERE id = ? AND NOT withdrawn", id);
}

unsigned advisory_sources(struct meta_reader *r, struct arena *a, struct advisory_source **ret)
{
    unsigned count = 0;

    *ret = NULL;
    struct sql *q = sql_query(r, "SELECT name, records, newest_ms, updated_ms, tried_ms, problem, position "
                                 "FROM advisory_source ORDER BY updated_ms DESC, name");
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct advisory_source){
            .name = sql_str(q, 0, a),
            .records = sql_int(q, 1),
            .newest_ms = sql_int(q, 2),
            .updated_ms = sql_int(q, 3),
            .tried_ms = sql_int(q, 4),
            .problem = sql_str(q, 5, a),
            .position = sql_str(q, 6, a),
        };
    }
    sql_end(q);
    return count;
}

struct advisory_source advisory_source_get(struct meta_reader *r, struct arena *a, const char *name)
{
    struct advisory_source *all;
    unsigned count = advisory_sources(r, a, &all);

    for (unsigned i = 0; i < count; i++)
        if (strcmp(all[i].name, name) == 0)
            return all[i];
    return (struct advisory_source){ .name = name, .problem = "", .position = "" };
}

json_t *advisory_feed_urls(struct meta_reader *r, struct arena *a)
{
    json_t *setting = json_in(a, json_deep_copy(setting_now(r, ADVISORIES_SETTING)));

    config_urls_unseal(setting);
    return json_object_get(setting, "sources");
}

/* Until the upgrade is finalized, the rows have the whole URL. */
const char *advisory_source_name(struct meta_reader *r, struct arena *a, const char *url)
{
    return meta_reader_schema(r) > SCHEMA_FLOOR ? url_tokens_hide(a, url, url) : url;
}

const json_t *advisory_sources_followed(struct meta_reader *r, struct arena *a)
{
    json_t *names = advisory_feed_urls(r, a), *name;
    size_t i;

    json_array_foreach (names, i, name)
        json_string_set(name, advisory_source_name(r, a, json_string_value(name)));
    return names;
}
