/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the files of a repository to another store, while it serves requests.
 * What:  each blob knows its store, so a repository can have files in two stores. New files go to the store
 *        of its configuration. The job `relocate` (src/jobs) copies the others there.
 * Ops:   repo.storage {name, storage}: new files go to this storage
 *        blob.move {repo_id, store, items: [{from, sha256, key?}]} → {files}: the repository's files with
 *          these bytes in the store `from` use the object in `store` instead. `key`: reserved, holds a copy.
 *          Without it, the bytes must be in `store` already. What is not needed becomes garbage. */
#ifndef PANTERA_META_RELOCATE_H
#define PANTERA_META_RELOCATE_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { RELOCATE_ITEMS = 500 };

struct stray { /* an object outside of the repository's store */
    const char *store, *key;
    const char *path; /* the last file that has these bytes */
    int64_t size;
    unsigned char sha256[32];
    bool there; /* `store` of strays_list has the same bytes */
};
/* The objects of the first files after `after` ("") that are not in `store`, also of deleted files that can
 * be restored. Returns their number, at most RELOCATE_ITEMS. *ret_after: where to continue. */
unsigned strays_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *store,
                     const char *after, struct stray **ret, const char **ret_after);
int64_t strays_count(struct meta_reader *r, int64_t repo_id, const char *store); /* files */

#endif
