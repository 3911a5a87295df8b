/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the rules for promotions and pulls to findings: pantera/meta/contents/refusal.h.
 *
 * pull_verdict_of judges a pull by each rule that covers the image's repository. First findings_refused looks
 * for a finding that the rule refuses and no waiver allows. Then scans_check refuses an unscanned image, if
 * the rule asks for that. The verdict holds until the first of the waivers that it used ends. */
#include "pantera/meta/contents/refusal.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "storage/meta/contents/internal.h"

static int64_t earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static int64_t later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

/* --- findings --- */

static int64_t id_waived_until(struct meta_reader *r, const char *id, int64_t repo_id)
{
    return finding_waived_until(r, &(struct finding){ .ids = &id, .id_count = 1 }, repo_id);
}

int64_t component_waived_until(struct meta_reader *r, const struct component_finding *found, int64_t repo_id)
{
    const struct finding *f = &found->finding;
    int64_t advisory_ms = 0, all_cves_ms = INT64_MAX;
    bool has_cve = false;

    if (!found->is_from_scan)
        return finding_waived_until(r, f, repo_id);
    for (unsigned i = 0; i < f->id_count; i++) {
        int64_t until_ms = id_waived_until(r, f->ids[i], repo_id);
        if (strncmp(f->ids[i], "CVE-", strlen("CVE-")) == 0) {
            all_cves_ms = earlier(all_cves_ms, until_ms);
            has_cve = true;
        } else {
            advisory_ms = later(advisory_ms, until_ms);
        }
    }
    return has_cve ? later(advisory_ms, all_cves_ms) : advisory_ms;
}

/* Lowers *waiver_end_ms if a waiver lets the finding pass. */
static bool finding_is_refused(struct meta_reader *r, struct advisory_rule rule, int64_t member_id,
                               const struct component_finding *found, int64_t *waiver_end_ms)
{
    if (found->finding.is_malware || found->block_id)
        return advisory_rule_refuses(&rule);
    if (found->is_fix_unknown)
        rule.only_fixed = false;
    if (!advisory_rule_matches(&rule, &found->finding))
        return false;
    int64_t waived_ms = component_waived_until(r, found, rule.repo_id);
    if (member_id && member_id != rule.repo_id)
        waived_ms = later(waived_ms, component_waived_until(r, found, member_id));
    if (waived_ms)
        *waiver_end_ms = earlier(*waiver_end_ms, waived_ms);
    return !waived_ms;
}

struct refused_findings findings_refused(struct meta_reader *r, struct arena *a,
                                         const struct advisory_rule *rule, int64_t member_id,
                                         const struct contents_report *report)
{
    struct refused_findings refused = { .waiver_end_ms = INT64_MAX };
    const struct component_finding *first = NULL;
    unsigned count = 0;

    for (unsigned i = 0; i < report->count; i++)
        if (finding_is_refused(r, *rule, member_id, report->findings[i], &refused.waiver_end_ms) &&
            count++ == 0)
            first = report->findings[i];
    if (!first)
        return refused;
    const char *fix = finding_first_fix(a, &first->finding, first->version);
    refused.text =
        arena_printf(a, "%u finding%s, first %.40s (%s) in %.70s %.30s%s%.30s", count, count == 1 ? "" : "s",
                     first->finding.id, severity_name(first->finding.severity), first->finding.package,
                     first->version, fix ? ", fixed in " : "", fix ? fix : "");
    return refused;
}

/* --- the rules for pulls --- */

struct rules_reading {
    struct meta_reader *reader;
    struct arena *arena;
    struct pull_rules rules;
    struct group group; /* of the last repository */
};

static void own_rule_add(const char *name, const char *unused_type, void *arg)
{
    struct rules_reading *reading = arg;
    struct pull_rules *rules = &reading->rules;
    struct arena *a = reading->arena;
    struct repository_row row;

    if (repository_get(reading->reader, a, name, &row) != OK || !type_has_images(row.type))
        return;
    const json_t *config = json_in(a, json_loads(row.config, 0, NULL));
    const struct repo_settings *settings = repo_settings_of(a, config);
    const struct repo_settings of_pulls = { .refuse_from = settings->pulls_refuse_from,
                                            .only_fixed = settings->pulls_only_fixed };
    struct pull_rule rule = { .findings = advisory_rule_read(row.id, row.type, &of_pulls),
                              .refuses_unscanned = settings->pulls_refuse_unscanned };
    struct group_member self = { .id = row.id, .name = name, .proxy = type_is_proxy(row.type) };
    struct group group = { .members = &self, .member_count = 1 };
    bool is_group = !self.proxy && row.type[type_format_length(row.type)];
    if (is_group)
        group = reading->group = group_resolve(reading->reader, a, row.type, config);
    if (!advisory_rule_refuses(&rule.findings) && !rule.refuses_unscanned)
        return;
    for (unsigned i = 0; i < group.member_count; i++) {
        rule.member_id = group.members[i].id;
        rule.member_is_proxy = group.members[i].proxy;
        rules->items = arena_grow(a, rules->items, rules->count, sizeof *rules->items);
        rules->items[rules->count++] = rule;
    }
}

struct pull_rules pull_rules_read(struct meta_reader *r, struct arena *a, const char *repo)
{
    struct rules_reading reading = { .reader = r, .arena = a };

    if (!repo) {
        repository_each(r, NULL, NULL, own_rule_add, &reading);
        return reading.rules;
    }
    own_rule_add(repo, NULL, &reading);
    const struct group_texts below = reading.group.names;
    for (unsigned i = 0; i < below.count; i++)
        own_rule_add(below.list[i], NULL, &reading);
    return reading.rules;
}

/* --- which images count as scanned --- */

/* An attached SBOM is no scan, because the publisher of the image has written it. */
static bool part_has_scan(const struct contents_part *part)
{
    for (const struct contents_document *d = part->documents; d; d = d->next)
        if (d->scanned_ms)
            return true;
    return false;
}

/* A list of packages is not a vulnerability check, so a rule with a severity needs more than any scan. */
static bool rule_needs_scan(struct findings_cache *cache, const struct pull_rule *rule,
                            const struct contents_holder *h, const struct contents_part *part)
{
    if (!part_has_scan(part))
        return true;
    return advisory_rule_refuses(&rule->findings) && !contents_part_is_checked(cache, h, part);
}

bool pull_rules_need_scan(struct findings_cache *cache, const struct pull_rules *rules,
                          const struct contents_holder *h, const struct contents_part *part)
{
    for (unsigned i = 0; i < rules->count; i++) {
        const struct pull_rule *rule = &rules->items[i];
        if (rule->member_id == h->repo_id && rule->refuses_unscanned && rule_needs_scan(cache, rule, h, part))
            return true;
    }
    return false;
}

/* --- the verdict on a pull --- */

static bool part_can_run(const struct contents_part *part)
{
    return !part->unscannable || contents_are_foreign(part->unscannable);
}

static const char *unscanned_refusal(struct arena *a, const struct contents_part *part)
{
    const char *advice = "Try again after the next run of " VULNERABILITY_SCAN_COMMAND ", or";

    if (part->unscannable)
        advice = "It has layers on another server, so";
    return arena_printf(a,
                        "UNSCANNED: this image has not been scanned for vulnerabilities. "
                        "%s ask an administrator to allow the finding %.80s",
                        advice, part->digest);
}

/* A proxy fetches each platform when a client asks for it. So one scanned platform is enough for its index,
 * or the first pull of another one would stop all users. That platform is still refused by its digest. */
static void scans_check(struct meta_reader *r, struct findings_cache *cache, const struct pull_rule *rule,
                        const struct contents_holder *h, struct pull_verdict *verdict)
{
    const struct contents_part *unscanned = NULL;
    bool has_scanned = false;

    for (unsigned p = h->part_count > 1 ? 1 : 0; p < h->part_count; p++) {
        const struct contents_part *part = &h->parts[p];
        if (!part_can_run(part) || !part->digest || (!part->is_stored && !rule->member_is_proxy))
            continue;
        int64_t passes_ms = INT64_MAX;
        if (rule_needs_scan(cache, rule, h, part))
            passes_ms = later(id_waived_until(r, part->digest, rule->findings.repo_id),
                              id_waived_until(r, part->digest, rule->member_id));
        if (passes_ms) {
            verdict->until_ms = earlier(verdict->until_ms, passes_ms);
            has_scanned = true;
        } else if (!unscanned) {
            unscanned = part;
        }
    }
    if (!unscanned || (has_scanned && rule->member_is_proxy))
        return;
    verdict->is_provisional = unscanned->problem && strcmp(unscanned->problem, NOT_READ_YET) == 0;
    verdict->refusal = unscanned_refusal(h->arena, unscanned);
}

struct pull_verdict pull_verdict_of(struct meta_reader *r, struct findings_cache *cache, struct arena *a,
                                    const struct pull_rules *rules, const struct pulled_image *image)
{
    struct pull_verdict verdict = { .until_ms = INT64_MAX };
    struct contents_report report = { 0 };

    if (!rules->count)
        return verdict;
    struct contents_holder h = image_holder_at(r, a, image->member_id, image->type, image->path);
    if (!image_describe_served(r, &h, image->is_disguised) ||
        (!part_can_run(&h.parts[0]) && !part_has_scan(&h.parts[0])))
        return verdict;
    for (unsigned i = 0; i < rules->count && !verdict.refusal; i++) {
        const struct pull_rule *rule = &rules->items[i];
        if (rule->member_id != image->member_id)
            continue;
        bool has_report = report.unchecked != NULL; /* it is made once, for the first rule that needs it */
        if (!has_report && advisory_rule_refuses(&rule->findings))
            report = contents_report(cache, a, &h, 1);
        struct refused_findings refused = findings_refused(r, a, &rule->findings, rule->member_id, &report);
        verdict.until_ms = earlier(verdict.until_ms, refused.waiver_end_ms);
        if (refused.text)
            verdict.refusal = arena_printf(
                a, REASON_VULNERABLE "the image has %.175s. Update it, or ask an administrator to allow it",
                refused.text);
        else if (rule->refuses_unscanned)
            scans_check(r, cache, rule, &h, &verdict);
    }
    return verdict;
}
