/* SPDX-License-Identifier: Apache-2.0 */
/* The lasting record of what users have purged (ADR 0045).
 * What:  a purge records the repository, path and digest of each file. Restores and imports do not bring such
 *        a file back, unless the operator includes it. The record ends when the path gets the same content
 *        again. It says nothing about other files with that content; purge_remains.h finds those.
 * Not:   deleted files that expire or give way, which leave no record (deleted.h).
 * Ops:   deletion.purge and deleted.purge write the records.
 *        purge.unlisted {repo_id, paths}: the indexes no longer list these files (purged_listing_next).
 * Strings are the arena's. */
#ifndef PANTERA_META_ARTIFACTS_PURGE_H
#define PANTERA_META_ARTIFACTS_PURGE_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct purged_file {
    const char *path, *name, *version; /* the last two can be NULL */
    unsigned char sha256[32];
    int64_t purged_ms;
};

/* These two also read the records of deleted repositories that had this repository's name. */
bool file_was_purged(struct meta_reader *r, int64_t repo_id, const char *path,
                     const unsigned char sha256[32]);
/* The visible files at and below `path` ("": all), in the order of path and digest, starting behind `after`.
 * `ret` has room for the limit. */
unsigned purged_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                      const struct purged_file *after, unsigned limit, struct purged_file *ret);

/* False until the upgrade from 0.8.0 is finalized. */
bool purges_are_recorded(struct meta_reader *r);

/* Purged files of one repository that its indexes may still list after a restore, or describe because 0.8.0
 * deleted them. */
struct purged_listing {
    int64_t repo_id;
    const char *repository;
    json_t *paths; /* the arena's */
};
bool purged_listing_exists(struct meta_reader *r, int64_t repo_id);
/* Finds some in the next repository after `after_repo_id`. False: there are none. */
bool purged_listing_next(struct meta_reader *r, struct arena *a, int64_t after_repo_id,
                         struct purged_listing *ret);

#endif
