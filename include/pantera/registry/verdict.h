/* SPDX-License-Identifier: Apache-2.0 */
/* Says whether a stored version can be downloaded, by running a download's own checks on its files. Pages,
 * lists, searches and retention all ask here.
 * Threads:   the reader's. On a loop, check the lease afterwards.
 * Ownership: the arena's. A policy remembers the rules that it has read, so use it for one request, or for
 *            one package of a job. */
#ifndef PANTERA_REGISTRY_VERDICT_H
#define PANTERA_REGISTRY_VERDICT_H

#include "pantera/meta/artifacts/package.h"
#include "pantera/registry.h"

/* The rules of one hosted repository or proxy. */
struct stored_policy;
/* For jobs and the pool. `through` is the repository that clients pull from, because a group can add pull
 * rules. If it is NULL, the pull rules of every group apply. A deleted repository rejects nothing. */
struct stored_policy *stored_policy_open(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                         const char *through);
/* For a worker's loop, until control returns to it. It uses the worker's caches, and skips the pull rules,
 * which take too long for a loop. */
struct stored_policy *stored_policy_on_loop(struct registry *r, struct arena *a, const struct repo *member);

struct stored_version {
    const char *package, *version; /* version "": the files that have none */
    int64_t released_ms;           /* 0: the date of the stored files */
    /* Files of other versions are skipped. Only `path` and `version` must be set. Images need no files. */
    const struct package_file_row *files;
    unsigned file_count;
    bool skips_cooldown, skips_pull_rules;
};
struct version_verdict {
    struct cooldown_verdict verdict; /* A version is allowed if clients can install one of its files. */
    unsigned blocked_files;
};
struct version_verdict stored_version_verdict(struct stored_policy *p, const struct stored_version *asked);

/* One file's part of that verdict: the blocks of its version, path, digest and upstream. */
struct cooldown_verdict stored_file_verdict(struct stored_policy *p, const char *package,
                                            const struct package_file_row *file);

/* The part of registry_allowed about the cooldown of a download site's copy, which may be hidden. */
enum err registry_edition_allowed(struct registry *r, const struct repo *repo, const char *path,
                                  struct why *why);

/* Lets a list skip the versions of most packages. The cooldown and the pull rules do not count. */
enum { BLOCKS_POSSIBLE_FILES = 20 };
enum block_chance {
    BLOCKS_NONE,
    BLOCKS_POSSIBLE, /* A block of an upstream or a path could match its newest BLOCKS_POSSIBLE_FILES. */
    BLOCKS_NAMED,    /* A block or an advisory names the package, or may name one of its digests. */
};
enum block_chance stored_package_block_chance(struct stored_policy *p, const char *package);

#endif
