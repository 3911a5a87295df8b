/* SPDX-License-Identifier: Apache-2.0 */
/* Where the checks of a file get their rules. A download reads them through its worker's caches. Jobs and the
 * pool have only a reader, and run the same checks with it. */
#ifndef REGISTRY_POLICY_SOURCE_H
#define REGISTRY_POLICY_SOURCE_H

#include "src/registry/policy/policy_view.h"

struct policy_source {
    struct meta_reader *reader;
    struct registry *registry; /* NULL: the fields below take the place of its caches */
    uint64_t all_digests, all_upstreams;
    struct policy_view *last_views[POLICY_FILES + 1]; /* by scope; the owner releases them */
};

/* Returns a reference. A source without a registry serves only one repository. */
struct policy_view *policy_source_view(struct policy_source *source, const struct repo *repo,
                                       const char *package, enum policy_scope scope);
/* file_judge for any source. */
enum err file_blocks_check(struct policy_source *source, const struct repo *repo,
                           const struct judged_file *file, struct why *why, int64_t *ret_until_ms,
                           bool *ret_lasts);

/* Reads a repository without a worker, into the arena. The result is no repo_entry. False: it is missing. */
bool policy_repo_read(struct meta_reader *r, struct arena *a, const char *name, struct repo *ret);

#endif
