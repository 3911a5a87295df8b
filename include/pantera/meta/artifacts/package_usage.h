/* SPDX-License-Identifier: Apache-2.0 */
/* The sizes of packages, under the names of package_list. An image's size includes each of its manifests and
 * layers once. Bytes that two packages share count for both. */
#ifndef PANTERA_META_PACKAGE_USAGE_H
#define PANTERA_META_PACKAGE_USAGE_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

int64_t package_size(struct meta_reader *r, int64_t repo_id, const char *name);

enum package_walk { WALK_LARGEST_FIRST, WALK_SMALLEST_FIRST, WALK_NEWEST_FIRST, WALK_OLDEST_FIRST };
/* Returns false to end the walk. `value` is the size or the date. `name` is valid until it returns. */
typedef bool package_visit_fn(const char *name, int64_t value, void *arg);
/* Visits the packages whose names begin with `prefix`, and the generic files whose file names do. Unlike
 * package_list, it also finds an image of which only layers are stored. */
void packages_walk(struct meta_reader *r, int64_t repo_id, const char *prefix, enum package_walk walk,
                   package_visit_fn *visit, void *arg);
/* The first name after `after` (or NULL) that matches in this way and contains `part`, in a repository whose
 * packages are counted. NULL: no further name matches. */
const char *package_name_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                              const char *part, const char *after);
/* Ignores case, and the difference between ':' and '.', either of which can follow a Maven group. */
bool package_name_contains(const char *name, const char *part);

struct folder_usage { /* valid until the visit returns */
    const char *path;
    int64_t bytes, modified_ms;
    bool is_partial; /* the folder has more files than were added up */
};
typedef void folder_visit_fn(const struct folder_usage *folder, void *arg);
/* Adds up the files below each folder in `parent`, which is "" for the top. Lowers *budget by the rows read,
 * and ends when it is spent. */
void folders_walk(struct meta_reader *r, int64_t repo_id, const char *parent, int64_t *budget,
                  folder_visit_fn *visit, void *arg);

#endif
