/* SPDX-License-Identifier: Apache-2.0 */
/* How many files each store holds. Indexes, cached files and deleted files that can be restored count too,
 * and files with the same bytes count separately. A deleted repository counts while it can be restored. */
#ifndef PANTERA_META_STORE_USAGE_H
#define PANTERA_META_STORE_USAGE_H

#include "pantera/meta.h"

struct store_usage {
    int64_t files, bytes;
    int64_t deleted_files, deleted_bytes; /* of deletions that can be undone; in a store, part of the above */
};

struct store_usage store_usage_get(struct meta_reader *r, const char *store);
/* The files that would leave the store if the deletions that only the default period keeps gave way. */
struct store_usage store_spare_get(struct meta_reader *r, const char *store);
bool store_is_spare(struct meta_reader *r, const char *store); /* it has such files, and no others */
/* True if the repository has a file in any store. */
bool repository_has_files(struct meta_reader *r, int64_t repo_id);
int64_t repository_file_count(struct meta_reader *r, int64_t repo_id); /* with indexes and hidden parts */
/* As the dashboard counts them: without indexes and restorable files. */
struct store_usage repository_usage_get(struct meta_reader *r, int64_t repo_id);
int64_t repository_quota(struct meta_reader *r, int64_t repo_id); /* in bytes; 0: it has none */
int64_t deleted_repositories_size(struct meta_reader *r);         /* of those that can be restored */

#endif
