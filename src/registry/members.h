/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/members.h: the repositories that answer for a repository: the members of a group in
 * their order, or the repository itself. */
#ifndef REGISTRY_MEMBERS_H
#define REGISTRY_MEMBERS_H

#include "pantera/meta/repositories/name_source.h"
#include "src/registry/internal.h"
#include "src/registry/proxy/outcome.h"

struct members {
    struct group_member *list;
    unsigned count;
    bool ours; /* the proxies of the group were left out, because the package is ours (ownership.c) */
    struct name_claim claim;
    bool withholds; /* Some proxy may not answer, because the name is ours or a private proxy's. */
    /* from policy/name_search.c */
    unsigned asked;         /* The claimants before this position have answered. */
    int64_t failed_id;      /* the first one that could not; or 0 */
    struct outcome failure; /* its error */
};
/* All members, also those of inner groups, each once, in the group's order. It leaves out the proxies that
 * may not answer for `package` (NULL: any), as far as rows can tell. `a` owns the result. */
void members_of(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                package_owns *owns, struct members *ret);
/* The same, but with the stand-ins. */
void members_with_stand_ins(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                            package_owns *owns, struct members *ret);
void members_drop_stand_ins(struct members *m);
struct members members_copy(struct arena *a, const struct members *m);

/* policy/ownership.c */
struct name_decision {
    bool is_ours; /* No third party may supply it. */
    struct name_claim claim;
};
/* It is open, unless `repo` is a group and `package` is not NULL. */
struct name_decision name_decide(struct registry *r, struct arena *a, const struct repo *repo,
                                 const char *package, package_owns *owns);
enum name_standing decision_standing(const struct name_decision *d, const struct group *group,
                                     const struct group_member *member);

/* Whether `repo` takes a refusal that may conceal an unknown name (upstream_request.concealed) for
 * NOT_FOUND. Every group does, and a proxy with `refuses_unknown` or of a format with `conceals_names`. */
bool members_may_conceal(const struct repo *repo);
/* While such a proxy fails, no other member supplies a file of its own in its place. */
static inline bool member_may_have_name(const struct group_member *m)
{
    return m->proxy && m->is_private && !m->lacks_name && m->standing != STANDING_STAND_IN;
}

unsigned members_position(const struct members *m, int64_t id); /* m->count: it is not among them */
bool member_denies(struct registry *r, struct arena *a, const struct group_member *m, const char *package);
bool member_has_file(struct registry *r, const struct group_member *m, const char *path);
/* Valid until control returns to the loop. NULL: deleted, or another repository has its name
 * now. */
const struct repo *member_repo(struct registry *r, const struct group_member *m);

/* --- members_text.c; `repo` may be NULL --- */

/* For a package that was not found: if some proxy was not asked, `why` gets the reason and the remedy. */
void members_note_absence(struct registry *r, struct arena *a, const struct repo *repo,
                          const struct members *m, const char *package, struct why *why);
/* For an upstream's 401 or 403: if it may keep other proxies from answering, `why` gets the remedy. */
void members_note_rejection(const struct members *m, struct why *why);
/* Notes for an explained request which members are asked. */
void members_explain(struct http_request *req, const struct repo *repo, const struct members *m,
                     const char *package);
/* Only the step that says whom the name belongs to. */
void members_explain_name(struct http_request *req, const struct repo *repo, const struct members *m,
                          const char *package);

#endif
