/* SPDX-License-Identifier: Apache-2.0 */
/* What a group's rows say about who may supply a name. Anybody can publish upstream, so a name belongs to the
 * first private member that has it, and stays ours when that member leaves (ADR 0042).
 * Not here: names of present hosted members, and asking a private upstream whether it has a name
 *           (src/registry/policy/ownership.c and name_search.c).
 * Ops:      name.record {repo_id, name, member_id}: the group has served the name from this private proxy, or
 *           the scope from a public one if member_id is 0.
 *           owner.forget {repo_id, member} gives up the names of a former member.
 *           owner.adopt {} makes records for files that were served without one. Repeat it while it changes
 *           rows.
 * Threads:  the reader's. */
#ifndef PANTERA_META_NAME_SOURCE_H
#define PANTERA_META_NAME_SOURCE_H

#include "pantera/meta/repositories/group.h"

/* --- what a group remembers about its members --- */

/* Fills `id`, `formers` and `is_adopting` of a resolved group. */
void group_recall(struct meta_reader *r, struct arena *a, int64_t id, struct group *group);
/* False if no name of the group can have a claim, which saves reading rows. */
bool group_has_claims(const struct group *group, const char *type);
/* Whether a former member would keep any name from the group's proxies. */
bool member_has_names(struct meta_reader *r, const struct group_member *member);
bool adoption_is_due(struct meta_reader *r);

/* --- one name --- */

enum claim_kind {
    CLAIM_OPEN,         /* Any proxy may supply it, so their versions are merged. */
    CLAIM_NONE_YET,     /* It belongs to the first private proxy that turns out to have it. */
    CLAIM_PROXY,        /* A private proxy has supplied it. */
    CLAIM_SHARED,       /* A private proxy has it, and another had supplied it before the upgrade. */
    CLAIM_SCOPE,        /* A hosted member has published to its scope. */
    CLAIM_FORMER_PROXY, /* A private proxy that replaces it may take the name over. */
    CLAIM_FORMER_HOSTED,
};

enum { CLAIM_SOURCES_MAX = 8 };

struct name_claim { /* a plain value */
    enum claim_kind kind;
    int64_t holder_id;    /* the member that the claim comes from; 0 for the first two kinds */
    bool is_scope_public; /* A public proxy has supplied a package of its scope. */
    unsigned source_count;
    int64_t sources[CLAIM_SOURCES_MAX]; /* the proxies that have supplied the name, or else its scope */
};

/* For a package that neither deny_upstream nor allow_upstream matches, and no present hosted member has. */
struct name_claim name_claim_of(struct meta_reader *r, struct arena *a, const struct group *group,
                                const char *type, const char *package);
bool claim_has_source(const struct name_claim *claim, int64_t member_id);
/* True if it applies only in the suites or folders that its holder has. */
bool claim_is_per_suite(const struct name_claim *claim, const char *type);
/* Whether a claimant that has the name makes a stand-in of a later proxy. */
bool claimant_displaces(const struct group_member *claimant, const struct group_member *later,
                        bool is_distribution);
/* The standing of a member whose own only_upstream and deny_upstream allow the name. */
enum name_standing claim_standing(const struct name_claim *claim, const struct group *group,
                                  const struct group_member *member);

/* "@corp/" and a star for "@corp/ui". NULL: the package has no scope, or its format claims none. */
const char *package_scope(struct arena *a, const char *type, const char *package);
/* The name by which a group decides about a stored file. `name` is that of its row, or NULL. */
const char *stored_file_package(struct arena *a, const char *type, const char *path, const char *name);
/* Whether a repository has the package, or had it while it was hosted. */
bool repository_holds_name(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                           const char *package);
bool name_source_exists(struct meta_reader *r, int64_t group_id, const char *name, int64_t member_id);

/* --- all names --- */

typedef void name_cb(const char *name, void *arg);
/* Each name that can have another claim than CLAIM_NONE_YET, perhaps more than once. Too slow for a loop. */
void claimed_names_each(struct meta_reader *r, const struct group *group, name_cb *each, void *arg);
/* Lists at most `limit` names with CLAIM_SHARED that the group's patterns leave open, in byte order. */
unsigned shared_names_list(struct meta_reader *r, struct arena *a, const struct group *group,
                           const char *type, unsigned limit, const char **ret);

#endif
