/* SPDX-License-Identifier: Apache-2.0 */
/* The errors for missing permissions, the same for every port and format:
 *
 *   no credentials              401, whatever the request is: with credentials it may be allowed
 *   no right on the repository  404, the same as if the repository did not exist
 *   another right is missing    403, which names the right */
#include "pantera/auth/patterns.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"

static enum err unknown(struct why *why)
{
    return fail(why, ERR_UNAUTHORIZED, "Authentication required");
}

enum err refusal(const struct principal *p, enum permission need, struct why *why)
{
    if (!p || p->anonymous)
        return unknown(why);
    if (scope_names_repositories(p))
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: this token can only access files in specific repositories");
    if (p->scope)
        return fail(why, ERR_FORBIDDEN, "permission denied: this token is limited to container images");
    if (*p->name == ':')
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: a subscription key can only be used to download the component that "
                    "it was issued for");
    if (p->only)
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: a signed URL is only valid for the request that it was created for");
    if (p->is_for_packages)
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: this token comes from a package client's login, so it only works for "
                    "packages. Create another one with `pantera token create`");
    if (need == PERM_READER || need == PERM_MEMBER)
        return fail(why, ERR_FORBIDDEN, "permission denied: your roles don't grant 'read' on any repository");
    return fail(why, ERR_FORBIDDEN, "permission denied: your roles don't grant '%s' in '%s'",
                permission_action_of(need), permission_domain_of(need));
}

enum err refusal_repo(const struct principal *p, const char *repo, bool exists, enum repo_action action,
                      struct why *why)
{
    static const char *const words[][2] = { [REPO_READ] = { "read", "read" },
                                            [REPO_WRITE] = { "write to", "write" },
                                            [REPO_DELETE] = { "delete from", "delete" },
                                            [REPO_YANK] = { "yank in", "write" } };
    if (!p || p->anonymous)
        return unknown(why);
    if (!exists || !may_see(p, repo))
        return fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", repo);
    if (may_part(p, repo, action))
        return fail(
            why, ERR_FORBIDDEN,
            "no permission to %s all of repository '%.100s': your roles grant '%s' only on some names",
            words[action][0], repo, words[action][1]);
    return fail(why, ERR_FORBIDDEN, "no permission to %s repository '%.100s': %s '%s' on it",
                words[action][0], repo, p->scope ? "this token does not allow" : "your roles don't grant",
                words[action][1]);
}
