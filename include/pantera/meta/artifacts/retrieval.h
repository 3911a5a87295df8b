/* SPDX-License-Identifier: Apache-2.0 */
/* Carries files from a backup's metadata into a deletion (deletion.h), whose undo then restores them.
 * Not:  which files, and their objects (src/jobs/backup/retrieval).
 * Ops:  retrieval.begin {repo_id, request_id, actor} → {id}: begins an incomplete deletion, which nobody can
 *         see or undo. It purges the deletion of an earlier attempt, which has the same request ID.
 *       retrieval.add {id, store, backup_ms, files} → {added}: takes the first `added` files. Each is a
 *         retrieval_file_json with the reserved `key` of its object. An index precedes the files it lists.
 *       retrieval.end {id, is_complete}: the deletion is kept from now on, or else purged. */
#ifndef PANTERA_META_RETRIEVAL_H
#define PANTERA_META_RETRIEVAL_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* Finds a repository in a backup under the name that it had then. NULL: it did not exist. */
const char *retrieval_former_name(struct meta_reader *backup, struct arena *a, int64_t id,
                                  int64_t created_ms);
/* The paths of at most `limit` visible files that begin with `prefix`, as an array in the arena. */
json_t *retrieval_paths(struct meta_reader *backup, struct arena *a, int64_t repo_id, const char *prefix,
                        unsigned limit);
/* All that a deletion would keep of an existing file, as text in the arena. */
const char *retrieval_file_json(struct meta_reader *backup, struct arena *a, int64_t repo_id,
                                const char *path);

#endif
