/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the cooldown to the files of a download site, which have no versions. For the policy, the path is
 * the package, and each edition (pantera/meta/artifacts/site.h) is a version. */
#ifndef REGISTRY_EDITION_H
#define REGISTRY_EDITION_H

#include "src/registry/policy/policy_view.h"

struct edition {
    const char *package, *version;
    int64_t released_ms; /* upstream's date, or 0 */
    int64_t seen_ms;
};

bool repo_has_editions(const struct repo *repo);
/* False: the repository's files are not editions with a cooldown. This needs no policy view. */
bool editions_may_wait(const struct repo *repo);
const char *edition_version(struct arena *a, const struct digest_values *digests);
/* The edition that `row` describes, which is a proxy's copy at `path`. The texts are the arena's. */
struct edition edition_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                          const struct artifact_row *row);
struct edition edition_of_entry(struct registry *r, struct arena *a, const struct warm_entry *entry);
/* `v` is the view of the edition's package. Blocks are not checked. */
struct cooldown_verdict edition_verdict(const struct policy_view *v, const struct edition *e, int64_t now_ms);
/* A proxy keeps a release that the site has removed, but not one that was removed during its cooldown. */
bool edition_is_withdrawn(struct registry *r, const struct repo *proxy, const struct policy_view *v,
                          const struct edition *e, const struct warm_entry *entry);
bool edition_blocks_may_exist(const struct policy_view *v); /* those that name single editions */

#endif
