/* SPDX-License-Identifier: Apache-2.0 */
/* The checks that an entry passes before an index lists it, in their order (pantera/registry/admit.h). */
#include "pantera/registry/admit.h"

#include "pantera/registry/denied.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/recall.h"
#include "pantera/registry/undated.h"
#include "src/registry/index/owners.h"
#include "src/registry/policy/policy_view.h"

const struct admission ADMISSION_BY_POLICY = { 0 };

static const struct policy_verdict_of ALLOWED = { .allowed = true }, LEFT_OUT = { .allowed = false };

/* A request for the index of one package has passed these checks as a whole. */
static bool name_is_allowed(const struct admission *to, const struct document_source *s, const char *package)
{
    if (!package)
        return true;
    if (!reach_has(s->reach, NULL, package))
        return false;
    return !to->name_rules ||
           name_rules_allow(to->name_rules, s, package, json_object_get(to->hosted, package) != NULL);
}

/* `subject` is "PACKAGE VERSION", which is how a catalog's policy and dates name a version. */
static struct policy_verdict_of catalog_verdict(const struct document_source *s, const struct index_entry *e,
                                                const char *subject)
{
    /* A rebuilt file has a date of its own, which is listed under its path. */
    const struct document_date *rebuilt = s->recall && e->path ? document_date_find(s, e->path) : NULL;
    const struct document_date *date = rebuilt ? rebuilt : document_date_find(s, subject);

    if (!date && e->released_ms > 0)
        return policy_judge(s->policy, subject, e->released_ms, e->digests);
    /* An update of a stored package waits until its date is known, and the stored version stays listed. */
    if (date && date->released_ms < 0 && recall_has_package(s->recall, e->package))
        return (struct policy_verdict_of){ .is_in_cooldown = true };
    if (date && date->released_ms > 0) {
        const struct policy_verdict_of by_date =
            policy_judge(s->policy, subject, date->released_ms, e->digests);
        if (!by_date.allowed)
            return by_date;
    }
    /* The version can have a younger file than the one that was dated. Its download was then rejected. */
    return policy_known(s->policy, subject, e->digests);
}

static struct policy_verdict_of entry_verdict(const struct document_source *s, const struct index_entry *e)
{
    struct arena scratch;

    if (!e->package && e->check == CHECK_KNOWN_VERDICTS)
        return policy_known(s->policy, e->version, e->digests);
    if (!e->package)
        return policy_judge_entry(s, e->version, e->released_ms, e->digests, s->proxied ? e->path : NULL);
    arena_init(&scratch);
    const char *subject = arena_printf(&scratch, "%s %s", e->package, e->version);
    struct policy_verdict_of verdict = policy_judge_source(s->policy, subject, e->source);
    if (verdict.allowed)
        verdict = catalog_verdict(s, e, subject);
    arena_release(&scratch);
    return verdict;
}

struct policy_verdict_of index_admit(const struct admission *to, const struct document_source *source,
                                     const struct index_entry *entry)
{
    if (!name_is_allowed(to, source, entry->package))
        return LEFT_OUT;
    if (entry->is_listed) {
        recall_note(source->recall, entry->package, entry->version, ALLOWED);
        return LEFT_OUT;
    }
    /* Before the policy, because a member also owns the versions that it rejects. */
    bool is_owner = owners_claim(to->owners, source, entry);
    if (!source->policy || entry->check == CHECK_NO_POLICY)
        return is_owner ? ALLOWED : LEFT_OUT;
    /* A version that another member owns still decides whether this member's older files stay listed. */
    if (!is_owner && !source->recall)
        return LEFT_OUT;
    const struct policy_verdict_of verdict = entry_verdict(source, entry);
    recall_note(source->recall, entry->package, entry->version, verdict);
    return is_owner ? verdict : LEFT_OUT;
}
