/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the sentence with which an explanation begins: the verdict, until when it holds, and whom to ask.
 * It names no member of a group, and says only what the refusal of a download would say too. */
#include "api/repository_port/explain_summary.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/pins.h"
#include "pantera/reply/explain.h"

static const char *contact_of(struct http_request *req)
{
    const char *contact = cooldown_contact(setting_now(worker_of(req)->reader, COOLDOWN_SETTING));

    return contact ? contact : "an administrator";
}

/* The cooldown has codes. Any other reason is the text of a block or of an advisory. */
static const char *reason_text(const char *reason)
{
    if (strcmp(reason, "TOO_YOUNG") == 0)
        return "it is still in cooldown";
    if (strcmp(reason, "UNKNOWN_AGE") == 0)
        return "its release date is unknown, so the cooldown applies";
    if (strcmp(reason, "FROZEN") == 0)
        return "it was published after the freeze date";
    return reason;
}

static const char *version_summary(struct http_request *req, const struct policy_outcome *o)
{
    struct arena *a = &req->arena;
    const char *subject = arena_printf(a, "%s %s", o->asked.name, o->asked.versions);
    char date[32];

    if (o->reason && strcmp(o->reason, REASON_PIN) == 0)
        return arena_printf(a,
                            "%s is left out of the index until %s, because it needs a version that is still "
                            "in cooldown; contact %s.",
                            subject, o->until_ms ? clock_rfc3339(o->until_ms, date) : "someone allows that",
                            contact_of(req));
    if (o->is_stored && o->blocked_files)
        return arena_printf(a, "%s is stored in this registry, but %u of its files %s blocked; contact %s.",
                            subject, o->blocked_files, o->blocked_files == 1 ? "is" : "are", contact_of(req));
    if (o->is_stored)
        return arena_printf(a, "%s is stored in this registry, and policy allows it.", subject);
    if (o->reason)
        return arena_printf(
            a, "%s is blocked until %s (%s)%s; contact %s.", subject,
            o->until_ms ? clock_rfc3339(o->until_ms, date) : "someone allows it", reason_text(o->reason),
            o->may_be_fetched ? ", unless another upstream has the same file" : "", contact_of(req));
    if (o->has_unknown_age)
        return arena_printf(
            a, "%s may be in cooldown; to check, run `pantera explain` with its download URL, or contact %s.",
            subject, contact_of(req));
    if (o->may_be_fetched)
        return arena_printf(a, "Policy allows %s, so it is available if the upstream has it.", subject);
    return arena_printf(a, "%s has not been published to this repository; contact its publisher.", subject);
}

static bool has_step(const struct explanation *e, const char *name, enum explain_verdict verdict)
{
    for (size_t i = 0; i < e->count; i++)
        if (e->steps[i].verdict == verdict && strcmp(e->steps[i].name, name) == 0)
            return true;
    return false;
}

static const char *error_summary(struct http_request *req, int status, const char *error)
{
    struct arena *a = &req->arena;

    if (status == 403 && has_step(req->explanation, "policy", EXPLAIN_REFUSED))
        return arena_printf(a, "The request is rejected: %s.", error); /* it has the end and the contact */
    if (status == 404)
        return arena_printf(a, "Not found (%s); check the name, or ask an administrator.", error);
    if (status == 429 || status >= 500)
        return arena_printf(a, "The request is currently failing (%s); try again, or ask an administrator.",
                            error);
    return arena_printf(a, "The request is rejected (%s); ask an administrator.", error);
}

const char *explain_summary(struct http_request *req, int status, const char *error, bool lacks_index,
                            const struct policy_outcome *policy)
{
    bool is_blocked = policy->refusals && !policy->is_stored;

    const struct waiting_target *waiting = req->explanation->waiting;
    if (waiting && (!policy->asked.versions || strcmp(policy->asked.versions, waiting->name) == 0))
        return arena_printf(
            &req->arena,
            "The request succeeds: '%s' resolves to %s until the newer %s is allowed and available.",
            waiting->name, waiting->served, waiting->newest);
    if (policy->asked.versions && (status < 400 || is_blocked))
        return version_summary(req, policy);
    if (lacks_index)
        return arena_printf(&req->arena,
                            "The default index is missing (%s); if your client uses another folder, run "
                            "`pantera explain` with the package's download URL.",
                            error);
    if (status >= 400)
        return error_summary(req, status, error);
    if (is_blocked)
        return arena_printf(&req->arena,
                            "Policy blocks some versions of %s; specify a version to see how long it is "
                            "blocked, or contact %s.",
                            policy->asked.name, contact_of(req));
    if (status)
        return "The request succeeds.";
    if (has_step(req->explanation, "permission", EXPLAIN_SKIPPED))
        return "The user's roles allow this change only for some packages, and the URL does not identify the "
               "package.";
    return "The user has permission to make this change. Whether it succeeds depends on the request's "
           "content.";
}
