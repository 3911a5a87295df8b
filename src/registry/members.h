/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/members.h: the repositories that answer for a repository: the members of a group in
 * their order, or the repository itself. */
#ifndef REGISTRY_MEMBERS_H
#define REGISTRY_MEMBERS_H

#include "src/registry/internal.h"

struct members {
    struct group_member *list;
    unsigned count;
    bool ours; /* the proxies of the group were left out, because the package is ours (ownership.c) */
};
/* All members, also those of inner groups, each once, in the group's order. Without proxies if
 * `package` (NULL: any) is ours (ownership.c), and without each proxy that denies it. `a` owns the result. */
void members_of(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                package_owns *owns, struct members *ret);
/* Whether `repo` takes a refusal that may conceal an unknown name (upstream_request.concealed) for
 * NOT_FOUND. Every group does, and a proxy with `refuses_unknown` or of a format with `conceals_names`. */
bool members_may_conceal(const struct repo *repo);
/* True if the proxy's only_upstream has the package. No later member may then stand in for the proxy. */
bool member_is_responsible(struct arena *a, const struct repo *proxy, const char *package);
/* For a package that was not found: if a proxy's only_upstream excludes it, `why` says so. */
void members_note_unapproved(struct registry *r, struct arena *a, const struct repo *repo,
                             const char *package, struct why *why);
/* Notes for an explained request which members are asked. */
void members_explain(struct http_request *req, const struct repo *repo, const struct members *m,
                     const char *package);
unsigned members_position(const struct members *m, int64_t id); /* m->count: it is not among them */
bool member_denies(struct registry *r, struct arena *a, const struct group_member *m, const char *package);
bool member_has_file(struct registry *r, const struct group_member *m, const char *path);
/* Valid until control returns to the loop. NULL: deleted, or another repository has its name
 * now. */
const struct repo *member_repo(struct registry *r, const struct group_member *m);

#endif
