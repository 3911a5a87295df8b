/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the versions that a proxy refuses because of advisories.
 *
 * A *refusal* is the range of one finding that the proxy's rule matches. Its *spared* versions are served
 * anyway: those without a later fix (`only_fixed`), and those that were downloaded before (`only_unused`). A
 * finding is *waived* while there is an exception for its advisory (exception.h). */
#include "pantera/meta/policy/advisory_rule.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/settings.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

enum { PAGE_PACKAGES = 200 };

struct advisory_rule advisory_rule_read(int64_t repo_id, const char *type,
                                        const struct repo_settings *settings)
{
    struct advisory_rule rule = { .repo_id = repo_id, .type = type };

    if (!severity_read(settings->refuse_from, &rule.from))
        rule.from = SEVERITY_UNKNOWN;
    rule.refuses_unknown = settings->refuse_unknown;
    rule.only_fixed = settings->only_fixed;
    rule.only_unused = settings->only_unused;
    return rule;
}

bool advisory_rule_refuses(const struct advisory_rule *rule)
{
    return rule->from != SEVERITY_UNKNOWN || rule->refuses_unknown;
}

bool advisory_rule_matches(const struct advisory_rule *rule, const struct finding *f)
{
    if (f->is_malware || f->is_informational || (rule->only_fixed && !*f->fixes))
        return false;
    if (f->severity == SEVERITY_UNKNOWN)
        return rule->refuses_unknown;
    return rule->from != SEVERITY_UNKNOWN && f->severity >= rule->from;
}

/* Only this proxy's downloads count: a proxy without a rule must not open the others. */
static void used_versions_add(struct meta_reader *r, int64_t repo_id, const char *family, const char *key,
                              struct strbuf *range)
{
    struct sql *q =
        sql_query(r, "SELECT version FROM downloaded_version WHERE family = ? AND key = ? AND repo_id = ?",
                  family, key, repo_id);

    while (sql_row(q)) {
        const char *version = sql_str(q, 0, NULL);
        if (*version && !strpbrk(version, " |<>=*"))
            strbuf_printf(range, "%s%s", range->length ? " || " : "", version);
    }
    sql_end(q);
}

static int fix_compare(const void *left, const void *right, void *rules)
{
    const struct meta_format *const *format = rules;

    return (*format)->version_compare(*(const char *const *)left, *(const char *const *)right);
}

/* Names each fix once, from the lowest on. */
static const char *refusal_reason(struct arena *a, const struct finding *f)
{
    const struct meta_format *rules = package_rules(a, f->family, f->key);
    struct strbuf reason = strbuf_in(a);
    const char **fixes = NULL;
    unsigned count = 0;

    for (char *rest = arena_strdup(a, f->fixes); rest && *rest;) {
        fixes = arena_grow(a, fixes, count, sizeof *fixes);
        fixes[count++] = strsep(&rest, " ");
    }
    if (count && rules->version_compare)
        qsort_r(fixes, count, sizeof *fixes, fix_compare, &rules);
    strbuf_printf(&reason, REASON_VULNERABLE "%s (%s)", f->id, severity_name(f->severity));
    for (unsigned i = 0; i < count; i++)
        if (i == 0 || strcmp(fixes[i], fixes[i - 1]) != 0)
            strbuf_printf(&reason, "%s%s", i ? ", " : ", fixed in ", fixes[i]);
    return reason.text;
}

static void refusal_add(struct meta_reader *r, struct arena *a, const struct advisory_rule *rule,
                        const struct finding *f, const char *key, struct advisory_refusals *all)
{
    if (!advisory_rule_matches(rule, f) || !finding_applies(r, f, rule->repo_id, rule->type))
        return;
    int64_t waived_ms = finding_waived_until(r, f, rule->repo_id);
    if (waived_ms) {
        if (waived_ms != INT64_MAX && (!all->ends_ms || waived_ms < all->ends_ms))
            all->ends_ms = waived_ms;
        return;
    }
    struct strbuf spared = strbuf_in(a);
    /* If the name contains the version, as in conan, the package's "versions" are revisions, which cannot
     * be compared with a fixed version. */
    if (rule->only_fixed && !package_stem(a, rule->type, key).name) {
        const char *last_fix = finding_first_fix(a, f, NULL);
        if (!last_fix)
            return;
        strbuf_printf(&spared, ">=%s", last_fix);
    }
    if (rule->only_unused)
        used_versions_add(r, rule->repo_id, f->family, key, &spared);
    all->items = arena_grow(a, all->items, all->count, sizeof *all->items);
    all->items[all->count++] = (struct advisory_refusal){
        .id = f->id,
        .key = key,
        .reason = refusal_reason(a, f),
        .fixes = f->fixes,
        .versions = f->versions,
        .spared = spared.length ? spared.text : NULL,
    };
}

struct advisory_refusals advisory_refusals_of(struct meta_reader *r, struct arena *a,
                                              const struct advisory_rule *rule, const char *key)
{
    struct advisory_refusals all = { 0 };

    if (!advisory_rule_refuses(rule))
        return all;
    if (*key) {
        struct findings found = findings_of_package(r, a, rule->type, key);
        for (unsigned i = 0; i < found.count; i++)
            refusal_add(r, a, rule, &found.items[i], key, &all);
        return all;
    }
    for (;;) {
        struct findings page = findings_of_family(r, a, rule->type, key, PAGE_PACKAGES);
        if (!page.count)
            return all;
        for (unsigned i = 0; i < page.count; i++) {
            key = page.items[i].key;
            refusal_add(r, a, rule, &page.items[i], key, &all);
        }
    }
}

const char *advisory_rule_next_used(struct meta_reader *r, struct arena *a, const struct advisory_rule *rule,
                                    const char *after)
{
    return sql_text(r, a,
                    "SELECT key FROM downloaded_version "
                    "WHERE family = ? AND key > ? AND repo_id = ? ORDER BY key LIMIT 1",
                    type_family(a, rule->type), after, rule->repo_id);
}

void finding_summarize(struct arena *a, const struct finding *f, const char *version, json_t *item)
{
    json_int_t count = json_integer_value(json_object_get(item, "finding_count"));
    const char *fix = finding_first_fix(a, f, version), *so_far = arg_text(item, "fixed");

    json_object_set_new(item, "finding_count", json_integer(count + 1));
    if (!count)
        json_object_set_new(item, "severity", json_string(severity_name(f->severity)));
    if (so_far)
        fix = finding_covers(a, f, so_far) ? finding_first_fix(a, f, so_far) : so_far;
    if (fix && (so_far || !count))
        json_object_set_new(item, "fixed", json_string(fix));
    else
        json_object_del(item, "fixed");
}

int64_t finding_waived_until(struct meta_reader *r, const struct finding *f, int64_t repo_id)
{
    int64_t latest = 0;

    for (unsigned i = 0; i < f->id_count; i++) {
        struct sql *q = sql_query(r,
                                  "SELECT until_ms FROM exception WHERE kind = 'advisory' "
                                  "AND subject = ? COLLATE NOCASE AND repo_id IN (0, ?)",
                                  f->ids[i], repo_id);
        while (sql_row(q)) {
            int64_t until = sql_int(q, 0) ? sql_int(q, 0) : INT64_MAX;
            if (until > latest)
                latest = until;
        }
        sql_end(q);
    }
    return latest > clock_wall_ms() ? latest : 0;
}
