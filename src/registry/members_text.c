/* SPDX-License-Identifier: Apache-2.0 */
/* Tells people why some members of a group do not answer for a name: in a 404, and in `explain`. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/reply/explain.h"
#include "src/registry/members.h"

static bool is_beyond_limit(struct arena *a, const struct repo *proxy, const char *package)
{
    const struct group *names = registry_group(proxy);

    return names->only.count > 0 && !proxy_limit_includes(names, package_key(a, proxy->type, package));
}

/* --- a name that is ours --- */

/* Why other upstreams are not asked, and the command that changes it. NULL: no command can. */
static const char *withholding_text(struct arena *a, const struct repo *repo, const struct members *m,
                                    const char *package)
{
    const struct group *group = registry_group(repo);
    const struct group_member *holder = group_member_find(group, m->claim.holder_id);
    const struct former_member *former = group_former_find(group, m->claim.holder_id);
    const char *scope = m->claim.kind == CLAIM_SCOPE ? package_scope(a, repo->type, package) : NULL;
    const char *allow =
        arena_printf(a, "`pantera repo edit %s --allow-upstream %s`", repo->name, shell_quote(a, package));

    if (group_name_rule(group, package_key(a, repo->type, package)) == NAME_OURS)
        return NULL;
    if (former)
        return arena_printf(
            a,
            "the name stays with the former member '%s'. Add it to allow_upstream, or give up "
            "all of that member's names: `pantera repo free %s %s`",
            former->name, former->group_name, former->name);
    if (scope)
        return arena_printf(a, "%s belongs to your organization. To add the name to allow_upstream, run %s",
                            scope, allow);
    if (!holder)
        return arena_printf(a, "the name belongs to your organization. To add it to allow_upstream, run %s",
                            allow);
    return arena_printf(a,
                        "the name belongs to '%s'. For a mirror, run `pantera repo edit %s --set "
                        "private=false`. Or extend allow_upstream: %s",
                        holder->name, holder->name, allow);
}

static void withholding_note(struct arena *a, const struct repo *repo, const struct members *m,
                             const char *package, struct why *why)
{
    const char *text = withholding_text(a, repo, m, package);

    if (!text)
        return;
    if (strlen(text) + sizeof "not found; " > sizeof why->text) /* A command must not be cut off. */
        text = "the name belongs to a private member. To mix sources, add it to the group's allow_upstream";
    fail_because(why, ERR_NOT_FOUND, CAUSE_PRIVATE_NAME, "not found; %s", text);
}

/* --- a name that is not approved --- */

/* The proxy that is listed last is the public one. An earlier one with a limit has private names, and no
 * allowlist. */
static const struct repo *public_proxy(struct registry *r, const struct repo *repo)
{
    const struct group_texts *names = &registry_group(repo)->names;

    for (unsigned i = names->count; i-- > 0;) {
        const struct repo *member = registry_repo(r, names->list[i]);
        if (member && repository_kind(member) == REPO_PROXY)
            return member;
    }
    return repository_kind(repo) == REPO_PROXY ? repo : NULL;
}

void members_note_absence(struct registry *r, struct arena *a, const struct repo *repo,
                          const struct members *m, const char *package, struct why *why)
{
    if (!repo || !package)
        return;
    if (m->withholds) {
        withholding_note(a, repo, m, package, why);
        return;
    }
    const struct repo *last = m->ours || why_cause(why) ? NULL : public_proxy(r, repo);
    if (last && is_beyond_limit(a, last, package))
        fail_because(why, ERR_NOT_FOUND, CAUSE_NOT_APPROVED,
                     "'%.100s' not found. The proxy '%s' serves only approved names; an administrator can "
                     "add this one to its only_upstream",
                     package, last->name);
}

/* --- a private upstream that rejects requests --- */

void members_note_rejection(const struct members *m, struct why *why)
{
    const struct why cause = *why;
    const struct group_member *claimant = NULL;

    for (unsigned i = 0; i < m->count; i++) {
        const struct group_member *member = &m->list[i];
        if (claimant && member->proxy && member->standing != STANDING_STAND_IN) {
            fail(why, ERR_UPSTREAM_REFUSED,
                 "%.110s. The private proxy '%s' is asked first: check its credentials, or set its "
                 "refuses_unknown or private=false",
                 cause.text, claimant->name);
            return;
        }
        if (!claimant && member_may_have_name(member))
            claimant = member;
    }
}

/* --- explain --- */

static void limits_explain(struct http_request *req, const struct group *group, const char *package)
{
    struct registry *r = worker_of(req)->registry;

    for (unsigned i = 0; i < group->member_count; i++) {
        const struct group_member *member = &group->members[i];
        if (!member_denies(r, &req->arena, member, package))
            continue;
        if (is_beyond_limit(&req->arena, member_repo(r, member), package))
            explain(req, "ownership", member->name, EXPLAIN_SKIPPED,
                    "the name '%.100s' is not in this proxy's only_upstream", package);
        else
            explain(req, "ownership", member->name, EXPLAIN_SKIPPED,
                    "the name '%.100s' matches this proxy's deny_upstream", package);
    }
}

void members_explain_name(struct http_request *req, const struct repo *repo, const struct members *m,
                          const char *package)
{
    if (!req->explanation || !repo || !package || repository_kind(repo) != REPO_GROUP)
        return;
    const char *withholding = m->withholds ? withholding_text(&req->arena, repo, m, package) : NULL;
    if (m->ours)
        explain(req, "ownership", repo->name, EXPLAIN_PASSED,
                "the name '%.100s' belongs to your organization, so it is never requested from an upstream%s",
                package, withholding ? ", unless you add it to allow_upstream" : "");
    else if (withholding)
        explain(req, "ownership", repo->name, EXPLAIN_PASSED, "%s", withholding);
    else if (m->failed_id)
        explain(req, "ownership", m->list[members_position(m, m->failed_id)].name, EXPLAIN_REFUSED,
                "is private and cannot say whether it has the name, so no other proxy may supply it");
    else
        explain(req, "ownership", repo->name, EXPLAIN_PASSED,
                "no hosted member owns the name '%.100s', so the group's proxies can be queried", package);
}

void members_explain(struct http_request *req, const struct repo *repo, const struct members *m,
                     const char *package)
{
    if (!req->explanation || !repo)
        return;
    limits_explain(req, registry_group(repo), package);
    if (repository_kind(repo) != REPO_GROUP)
        return;
    members_explain_name(req, repo, m, package);
    for (unsigned i = 0; i < m->count; i++)
        explain(req, "member", m->list[i].name, EXPLAIN_PASSED, "position %u in the lookup order%s", i + 1,
                m->list[i].standing == STANDING_STAND_IN ? ", but only for the same file in an outage" : "");
}
