/* SPDX-License-Identifier: Apache-2.0 */
/* How many files each store holds. Indexes, cached files and deleted files that can be restored count too,
 * and files with the same bytes count separately. The files of deleted repositories do not count. */
#ifndef PANTERA_META_STORE_USAGE_H
#define PANTERA_META_STORE_USAGE_H

#include "pantera/meta.h"

struct store_usage {
    int64_t files, bytes;
};

/* Returns false until an upgrade has counted the existing files. */
bool store_usage_get(struct meta_reader *r, const char *store, struct store_usage *ret);
/* True if the repository has a file in any store. */
bool repository_has_files(struct meta_reader *r, int64_t repo_id);
/* As the dashboard counts them: without indexes and restorable files. */
struct store_usage repository_usage_get(struct meta_reader *r, int64_t repo_id);

#endif
