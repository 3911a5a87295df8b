/* SPDX-License-Identifier: Apache-2.0 */
/* Evaluates the conditions of retention rules for one version, build or part, and words the result
 * (pantera/meta/artifacts/retention.h).
 *
 * rule_miss finds a *miss*: the first reason why one rule does not delete it. selection_miss checks the
 * rule's patterns, and limit_miss its ages and counts. MISS_NONE means that the rule applies. The public
 * functions choose the rule that deletes (retention_rule_for), or turn the misses into text. */
#include <fnmatch.h>

#include "pantera/base/strbuf.h"
#include "pantera/meta/artifacts/immutable.h"
#include "storage/meta/artifacts/retention_internal.h"

/* Why a rule does not delete something, in the order of the checks. */
enum miss {
    MISS_NONE,
    MISS_SCOPE,
    MISS_EXCEPTED,
    MISS_MATURITY,
    MISS_AMONG_NEWEST,
    MISS_CHANGED,
    MISS_UNTAGGED_RECENTLY,
    MISS_USED,
    /* The rule's author probably expects a deletion in these cases, so a preview always shows them. */
    MISS_IMPORTED,
    MISS_ORDER_UNKNOWN,
    MISS_OTHER_FILES,
};

/* True if it could be a release or a prerelease. A tag without a version number, like "pr-5", is neither, and
 * the parts of a hosted image follow its tags. */
static bool is_maturity_in_doubt(const char *type, const struct retention_facts *f)
{
    if (f->maturity != MATURITY_NONE)
        return false;
    if (!type_has_parts(type))
        return true;
    return !f->is_untagged && f->version_count > 0 && fnmatch("*[0-9].[0-9]*", f->versions[0], 0) == 0;
}

static enum miss selection_miss(const struct retention_rule *rule, const struct retention_facts *f)
{
    if (!retention_is_in_scope(rule, f))
        return MISS_SCOPE;
    if (retention_is_excepted(rule, f))
        return MISS_EXCEPTED;
    if (rule->maturity != MATURITY_NONE && rule->maturity != f->maturity)
        return rule->protects && is_maturity_in_doubt(rule->type, f) ? MISS_NONE : MISS_MATURITY;
    return MISS_NONE;
}

/* An import counts as a use, because the downloads at its source are not known. */
static bool is_unused_since(const struct retention *t, const struct retention_facts *f, int64_t since_ms)
{
    int64_t download_day_end_ms = f->downloaded_ms + DAY_MS;

    return t->noted_ms && t->noted_ms < since_ms && f->changed_ms < since_ms &&
           download_day_end_ms < since_ms;
}

static bool has_original_date(const struct retention_facts *f)
{
    for (unsigned i = 0; i < f->file_count; i++)
        if (f->files[i]->original_ms)
            return true;
    return f->original_ms && f->original_ms != f->changed_ms;
}

static enum miss limit_miss(const struct retention *t, const struct retention_rule *rule,
                            const struct retention_facts *f, int64_t now_ms)
{
    int64_t old_before_ms = rule->older_ms ? now_ms - rule->older_ms : INT64_MAX;
    int64_t original_ms = f->original_ms ? f->original_ms : f->changed_ms;

    if (f->newer && f->newer[rule - t->rules] < rule->keep_versions)
        return MISS_AMONG_NEWEST;
    if (original_ms >= old_before_ms)
        return MISS_CHANGED;
    if (rule->tagging == TAGGING_UNTAGGED && rule->older_ms && f->untagged_ms >= old_before_ms)
        return MISS_UNTAGGED_RECENTLY;
    if (rule->unused_ms && !is_unused_since(t, f, now_ms - rule->unused_ms))
        return MISS_USED;
    if (!rule->includes_imported && has_original_date(f))
        return MISS_IMPORTED;
    if (f->surely_newer && f->surely_newer[rule - t->rules] < rule->keep_versions)
        return MISS_ORDER_UNKNOWN;
    return MISS_NONE;
}

static enum miss folder_miss(const struct retention *t, const struct retention_rule *rule,
                             const struct retention_facts *f, int64_t now_ms)
{
    const struct retention_folder *folder = f->folders ? f->folders[rule - t->rules] : NULL;

    if (!folder)
        return MISS_SCOPE;
    return folder->is_excepted ? MISS_EXCEPTED : limit_miss(t, rule, &folder->facts, now_ms);
}

static enum miss rule_miss(const struct retention *t, const struct retention_rule *rule,
                           const struct retention_facts *f, int64_t now_ms)
{
    if (rule->protects)
        return MISS_SCOPE;
    if (rule->folders)
        return folder_miss(t, rule, f, now_ms);
    enum miss miss = selection_miss(rule, f);
    if (miss == MISS_NONE)
        miss = limit_miss(t, rule, f, now_ms);
    /* Such versions do not count for keep_versions, so all of them can seem to be the newest. */
    if ((miss == MISS_NONE || miss == MISS_AMONG_NEWEST) && retention_unmatched_file(rule, f))
        return MISS_OTHER_FILES;
    return miss;
}

bool retention_rule_matches(const struct retention_rule *rule, const struct retention_facts *f)
{
    return selection_miss(rule, f) == MISS_NONE && !retention_unmatched_file(rule, f);
}

const struct retention_rule *retention_protector(const struct retention *t, const struct retention_facts *f)
{
    for (const struct retention_rule *rule = t->rules; rule < t->rules + t->count; rule++)
        if (rule->protects && selection_miss(rule, f) == MISS_NONE)
            return rule;
    return NULL;
}

static bool is_immutable(const struct retention *t, const struct retention_facts *f)
{
    struct arena a;

    arena_init(&a);
    bool found = tag_is_protected(&a, t->settings, f->path);
    arena_release(&a);
    return found;
}

const struct retention_rule *retention_rule_for(const struct retention *t, const struct retention_facts *f,
                                                int64_t now_ms)
{
    for (unsigned i = 0; now_ms && i < t->count; i++)
        if (rule_miss(t, &t->rules[i], f, now_ms) == MISS_NONE)
            return is_immutable(t, f) || retention_protector(t, f) ? NULL : &t->rules[i];
    return NULL;
}

/* --- why something is kept --- */

static const char *among_newest_text(struct arena *a, const struct retention_rule *rule,
                                     const struct retention_facts *f)
{
    if (rule->folders)
        return arena_printf(a, "its folder is among the newest %lld", (long long)rule->keep_versions);
    if (f->version_count == 0)
        return "it has no version for keep_versions to count";
    return arena_printf(a, "among the newest %lld", (long long)rule->keep_versions);
}

/* NULL: the rule has nothing to say about it. */
static const char *miss_text(struct arena *a, const struct retention *t, enum miss miss,
                             const struct retention_rule *rule, const struct retention_facts *f)
{
    switch (miss) {
    case MISS_NONE:
    case MISS_SCOPE: break;
    case MISS_EXCEPTED:
        return rule->folders ? "its folder has an excepted or protected file" : "excepted from the rule";
    case MISS_MATURITY: return rule->maturity == MATURITY_RELEASE ? "not a release" : "not a prerelease";
    case MISS_AMONG_NEWEST: return among_newest_text(a, rule, f);
    case MISS_CHANGED:
        return arena_printf(a, "%schanged within %s", rule->folders ? "its folder " : "", rule->older_than);
    case MISS_UNTAGGED_RECENTLY: return arena_printf(a, "had a tag within %s", rule->older_than);
    case MISS_USED: return arena_printf(a, "may have been used within %s", rule->unused_for);
    case MISS_IMPORTED:
        return arena_printf(
            a,
            "it was imported. To delete imported versions too, add \"include_imported\": true to the rule%s",
            t->key_condition);
    case MISS_ORDER_UNKNOWN:
        return arena_printf(a,
                            "may be among the newest %lld: the order is unknown, because publication dates "
                            "are missing or equal",
                            (long long)rule->keep_versions);
    case MISS_OTHER_FILES:
        return arena_printf(a, "versions are deleted whole, and \"%s\" does not match its file %s",
                            rule->match, retention_unmatched_file(rule, f));
    }
    return NULL;
}

static const char *protection_text(struct arena *a, const struct retention *t,
                                   const struct retention_facts *f)
{
    const struct retention_rule *protector = retention_protector(t, f);

    if (!protector)
        return NULL;
    if (protector->maturity != MATURITY_NONE && f->maturity == MATURITY_NONE)
        return arena_printf(a, "protected by rule %u, because it may be a %s", protector->number,
                            protector->maturity == MATURITY_RELEASE ? "release" : "prerelease");
    return arena_printf(a, "protected by rule %u", protector->number);
}

const char *retention_reprieve(struct arena *a, const struct retention *t, const struct retention_facts *f,
                               int64_t now_ms)
{
    for (unsigned i = 0; now_ms && i < t->count; i++) {
        enum miss miss = rule_miss(t, &t->rules[i], f, now_ms);
        if (miss != MISS_NONE && miss < MISS_IMPORTED)
            continue;
        const char *protection = protection_text(a, t, f);
        return protection ? protection : miss_text(a, t, miss, &t->rules[i], f);
    }
    return NULL;
}

const char *retention_objection(struct arena *a, const struct retention *t, const struct retention_facts *f,
                                int64_t now_ms)
{
    const char *protection = protection_text(a, t, f);
    struct strbuf text = strbuf_in(a);

    if (!now_ms)
        return "retention has not started yet, because the cluster has not recorded the current time";
    if (!t->count)
        return t->text ? "all rules are suspended" : "the repository has no rules";
    if (is_immutable(t, f))
        return "the tag is immutable and protected from deletion";
    if (protection)
        return protection;
    for (const struct retention_rule *rule = t->rules; rule < t->rules + t->count; rule++) {
        const char *objection = miss_text(a, t, rule_miss(t, rule, f, now_ms), rule, f);
        if (objection)
            strbuf_printf(&text, "%s%s", text.length ? ", " : "", objection);
    }
    if (text.length)
        return text.text;
    if (f->is_untagged)
        return "no rule matches it";
    return *t->folder ? "no rule matches its tag" : "no rule matches its name or path";
}

/* --- why something is deleted --- */

const char *retention_reason(struct arena *a, const struct retention_rule *rule)
{
    const char *text = rule->maturity == MATURITY_PRERELEASE ? "a prerelease" : "";

    if (rule->older_than)
        text = arena_printf(a, "%s%solder than %s", text, *text ? ", " : "", rule->older_than);
    if (rule->unused_for)
        text = arena_printf(a, "%s%snot downloaded for %s", text, *text ? ", " : "", rule->unused_for);
    if (rule->keep_versions)
        text = arena_printf(a, "%s%snot among the newest %lld", text, *text ? ", " : "",
                            (long long)rule->keep_versions);
    return rule->folders ? arena_printf(a, "its folder is %s", text) : text;
}

/* Only the builds of a tag have a rank, so `keep_versions` is no reason for other parts. */
const char *retention_part_reason(struct arena *a, const struct retention_part *part)
{
    struct retention_rule rule = *part->rule;
    struct strbuf text = strbuf_in(a);

    rule.keep_versions = 0;
    const char *age = retention_reason(a, &rule);
    strbuf_printf(&text, "no version needs it%s%s", *age ? ", " : "", age);
    if (part->build_of && part->rule->keep_versions)
        strbuf_printf(&text, ", not among the newest %lld builds of '%s'",
                      (long long)part->rule->keep_versions, part->build_of);
    else if (part->build_of)
        strbuf_printf(&text, ", an earlier build of '%s'", part->build_of);
    return text.text;
}
