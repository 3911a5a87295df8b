/* SPDX-License-Identifier: Apache-2.0 */
/* The proxy's pure decisions (outcome.h, decide.h). tests/unit/registry/test_proxy_decisions.c has every
 * combination. */
#include "src/registry/proxy/decide.h"

#include "pantera/registry/document.h"

bool err_is_outage(enum err e)
{
    return e == ERR_UPSTREAM || e == ERR_UPSTREAM_TIMEOUT || e == ERR_UPSTREAM_REFUSED ||
           e == ERR_UNAVAILABLE || e == ERR_TOO_MANY;
}

enum outcome_kind outcome_kind(const struct outcome *o)
{
    if (o->denied_with)
        return OUTCOME_DENIED;
    switch (o->err) {
    case OK: return OUTCOME_FOUND;
    case ERR_NOT_FOUND: return OUTCOME_ABSENT;
    case ERR_UPSTREAM_REFUSED: return OUTCOME_REJECTED;
    case ERR_FORBIDDEN: return OUTCOME_BLOCKED;
    default: return OUTCOME_FAILED;
    }
}

struct outcome outcome_of(enum err e, const struct why *why)
{
    return (struct outcome){ .err = e, .why = why ? *why : (struct why){ "" } };
}

struct outcome outcome_not_found(const char *name)
{
    struct why why;

    return outcome_of(fail(&why, ERR_NOT_FOUND, "'%.200s' not found", name), &why);
}

void outcome_merge(struct outcome *worst, struct outcome next)
{
    if (outcome_kind(&next) > outcome_kind(worst))
        *worst = next;
}

void outcome_accept_denial(struct outcome *o, const char *name, const char *member)
{
    const struct why denial = o->why;

    if (o->denied_with)
        o->err =
            fail_because(&o->why, ERR_NOT_FOUND, CAUSE_MEMBER_SILENT,
                         "'%.100s' not found; '%.40s' could not be checked: %s", name, member, denial.text);
}

bool time_is_within(int64_t since_ms, int64_t period_ms, int64_t now_ms)
{
    return since_ms > 0 && since_ms <= now_ms && now_ms - since_ms < period_ms;
}

enum plan proxy_plan(const struct path_record *record, const struct path_rules *rules, int64_t now_ms)
{
    int64_t fresh_ms = record->is_stale && rules->ttl_ms > STALE_PAUSE_MS ? STALE_PAUSE_MS : rules->ttl_ms;

    if (record->has_copy &&
        (rules->ttl_ms == TTL_FOREVER || time_is_within(record->checked_ms, fresh_ms, now_ms)))
        return PLAN_SERVE;
    if (time_is_within(record->absent_ms, rules->absence_ttl_ms, now_ms))
        return record->has_copy && rules->keeps_vanished ? PLAN_SERVE : PLAN_NOT_FOUND;
    if (record->has_copy && time_is_within(record->checked_ms, fresh_ms + rules->grace_ms, now_ms))
        return PLAN_SERVE_AND_REFRESH;
    return PLAN_ASK;
}

enum answer proxy_settle(const struct path_record *record, const struct path_rules *rules,
                         const struct outcome *outcome)
{
    enum outcome_kind kind = outcome_kind(outcome);

    if (kind == OUTCOME_FOUND)
        return ANSWER_COPY;
    if (kind == OUTCOME_ABSENT)
        return record->has_copy && rules->keeps_vanished ? ANSWER_COPY : ANSWER_OUTCOME;
    if (record->has_copy) /* An outage must not bring back what upstream has removed. */
        return record->absence && !rules->keeps_vanished ? ANSWER_STALE_ABSENCE : ANSWER_STALE_COPY;
    /* From an upstream that used to say 404, a denial is a firewall's, and counts as an outage. */
    if (kind == OUTCOME_DENIED && absence_is_denial(record->absence))
        return ANSWER_OUTCOME;
    /* If upstream was never asked, going on without it could install a stranger's package. */
    return record->absence && err_is_outage(outcome->err) ? ANSWER_STALE_ABSENCE : ANSWER_OUTCOME;
}
