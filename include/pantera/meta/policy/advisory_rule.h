/* SPDX-License-Identifier: Apache-2.0 */
/* The rule by which a proxy refuses vulnerable versions.
 * What:      turns findings into ranges, which the policy applies like blocks (src/registry/policy).
 * Not here:  malware, which has blocks.
 * Ownership: results belong to the arena.
 * Threads:   the reader's. */
#ifndef PANTERA_META_ADVISORY_RULE_H
#define PANTERA_META_ADVISORY_RULE_H

#include "pantera/meta/advisories/advisory.h"

#define REASON_VULNERABLE "VULNERABLE: " /* begins the reason of each refusal */

struct advisory_rule {
    int64_t repo_id;
    const char *type;
    enum severity from; /* SEVERITY_UNKNOWN: the proxy only reports */
    bool refuses_unknown, only_fixed, only_unused;
};
struct repo_settings;
struct advisory_rule advisory_rule_read(int64_t repo_id, const char *type,
                                        const struct repo_settings *settings);
bool advisory_rule_refuses(const struct advisory_rule *rule); /* false: it refuses nothing at all */
/* Looks only at the finding, and not at waivers and downloads. The target of a promotion asks this too. */
bool advisory_rule_matches(const struct advisory_rule *rule, const struct finding *f);

struct advisory_refusal {
    const char *id, *key, *reason;
    const char *fixes;             /* as in struct finding */
    const char *versions, *spared; /* plain ranges; `spared` may be NULL */
};
struct advisory_refusals {
    struct advisory_refusal *items;
    unsigned count;
    int64_t ends_ms; /* when the next waiver ends; 0: never */
};
/* `key` "": of all packages. */
struct advisory_refusals advisory_refusals_of(struct meta_reader *r, struct arena *a,
                                              const struct advisory_rule *rule, const char *key);
/* The next key after `after` of which the proxy has sent a version, or NULL. */
const char *advisory_rule_next_used(struct meta_reader *r, struct arena *a, const struct advisory_rule *rule,
                                    const char *after);

/* Counts a finding in the members finding_count, severity and fixed of `item`. Begin with the most severe. */
void finding_summarize(struct arena *a, const struct finding *f, const char *version, json_t *item);

/* Until when any id of the finding is waived. 0: it is not waived; INT64_MAX: there is no end. */
int64_t finding_waived_until(struct meta_reader *r, const struct finding *f, int64_t repo_id);

#endif
