/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the rows of many files in the order of their paths.
 * Threads: the reader's. A walk through a large repository takes seconds, so run it on the thread pool
 *          (registry/search_job.h). */
#ifndef PANTERA_META_WALK_H
#define PANTERA_META_WALK_H

#include "pantera/meta/artifacts/artifact.h"

/* Appended to a path, this text sorts after every path that begins with that one. */
#define WALK_PAST "\xf5"

/* Calls `each` for the files, also hidden ones, whose paths begin with `start` and sort after `after` ("":
 * all), until it returns false. The texts are valid during the call; the row has no `store` and `key`. `each`
 * must not begin another walk. */
typedef bool artifact_walk_cb(const char *path, const struct artifact_row *row, void *arg);
void artifact_walk(struct meta_reader *r, int64_t repo_id, const char *start, const char *after,
                   artifact_walk_cb *each, void *arg);

#endif
