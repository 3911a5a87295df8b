/* SPDX-License-Identifier: Apache-2.0 */
/* A hosted repository whose files can be built again, and are evicted at its quota (eviction.h).
 * Entries:  its files are hidden, as the layers of images are. So they have no document for search, no
 *           package, no download history, and leave no retired name. Uploads get no audit entry, and
 *           nothing is kept for an undo.
 * Mistakes: the setting changes only while the repository is empty. So a file that was stored to stay is
 *           never evicted, and no ordinary repository has hidden entries.
 * Threads:  the reader's. */
#ifndef PANTERA_META_BUILD_CACHE_H
#define PANTERA_META_BUILD_CACHE_H

#include <jansson.h>

#include "pantera/meta.h"

/* A condition on a row of `repository`. */
#define IS_BUILD_CACHE(row) "(" row ".config ->> '$.repo.build_cache' IS 1)"
/* The files of the repository `r` can be fetched or built again. */
#define IS_CACHE "(r.type LIKE '%-proxy' OR " IS_BUILD_CACHE("r") ")"

bool repository_is_build_cache(struct meta_reader *r, int64_t repo_id);
/* The rules between the keys of a repository, {"type": ...}. */
enum err build_cache_check(const json_t *keys, struct why *why);
/* TOO_BIG: the file is larger than the whole quota. Any thread. */
enum err build_cache_entry_refuses(int64_t size, int64_t quota, struct why *why);
/* For repo.put. CONFLICT: the new configuration changes the setting of a repository that has files. */
struct txn;
enum err build_cache_change_refuses(struct txn *t, int64_t repo_id, const json_t *config, struct why *why);

#endif
