/* SPDX-License-Identifier: Apache-2.0 */
/* Applies a repository's rules to the findings of an image or a version: `advisories` to a promotion, and
 * `pulls` to the pull of an image.
 * Ownership: results belong to the arena.
 * Threads:   the reader's; use a pool thread for findings. */
#ifndef PANTERA_META_CONTENTS_REFUSAL_H
#define PANTERA_META_CONTENTS_REFUSAL_H

#include "pantera/meta/contents/findings.h"
#include "pantera/meta/policy/advisory_rule.h"

/* As finding_waived_until. A scanner's finding with several CVEs needs a waiver for each of them, or one for
 * the vendor's advisory. */
int64_t component_waived_until(struct meta_reader *r, const struct component_finding *found, int64_t repo_id);

struct refused_findings {
    const char *text;      /* "2 findings, first CVE-… (high) in …"; NULL: the rule refuses none */
    int64_t waiver_end_ms; /* when the first waiver that lets a finding pass ends; INT64_MAX: never */
};
/* The waivers of the rule's repository apply, and those of `member_id` unless it is 0. */
struct refused_findings findings_refused(struct meta_reader *r, struct arena *a,
                                         const struct advisory_rule *rule, int64_t member_id,
                                         const struct contents_report *report);

/* A group's rule applies to what all its members serve through it, so it appears once for each member. */
struct pull_rule {
    struct advisory_rule findings; /* `repo_id` is the repository that has the rule */
    bool refuses_unscanned;
    int64_t member_id;
    bool member_is_proxy;
};
struct pull_rules {
    struct pull_rule *items;
    unsigned count;
};
/* The rules for pulls from a repository: its own, and those of the repositories below it. `repo` NULL: the
 * rules of all repositories. */
struct pull_rules pull_rules_read(struct meta_reader *r, struct arena *a, const char *repo);
/* True if one of the rules rejects this part of an image as unscanned, unless it is waived. */
bool pull_rules_need_scan(struct findings_cache *cache, const struct pull_rules *rules,
                          const struct contents_holder *h, const struct contents_part *part);

struct pull_verdict {
    const char *refusal; /* for the client; NULL: the pull is allowed */
    bool is_provisional; /* the leader has not read the manifest yet, which may turn out to need no scan */
    int64_t until_ms;    /* when a waiver ends; INT64_MAX: never */
};
struct pulled_image {
    int64_t member_id;       /* the hosted repository or proxy that serves it */
    const char *type, *path; /* of that repository; of a tag or a manifest */
    bool is_disguised; /* its layers make it an image, although the leader may have stored another kind */
};
struct pull_verdict pull_verdict_of(struct meta_reader *r, struct findings_cache *cache, struct arena *a,
                                    const struct pull_rules *rules, const struct pulled_image *image);

#endif
