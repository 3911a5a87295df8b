/* SPDX-License-Identifier: Apache-2.0 */
/* The files that a purge would remove, and the other things that may have their content. Strings and arrays
 * are the arena's. */
#ifndef PANTERA_META_ARTIFACTS_PURGE_SCOPE_H
#define PANTERA_META_ARTIFACTS_PURGE_SCOPE_H

#include "pantera/meta/artifacts/same_content.h"

#include "pantera/base/arena.h"

enum purge_kind { PURGE_DELETION, PURGE_FOLDER, PURGE_REPOSITORY };

struct purge_scope {
    enum purge_kind kind;
    int64_t repo_id;
    int64_t deletion_id; /* 0 for a folder */
    const char *path;    /* for a folder: the deleted files at and below it; "": all */
};

struct scoped_file {
    const char *path;
    unsigned char sha256[32];
    int64_t size, created_ms; /* -1 and 0 if the file has been purged already */
    bool is_hidden;           /* a layer, or an index */
};

/* Calls `each` until it returns false. The path is valid during the callback. If the scope has no files left,
 * it gets those that have been purged there, because people repeat a purge to check it. */
void purge_scope_each(struct meta_reader *r, struct arena *a, const struct purge_scope *scope,
                      bool (*each)(const struct scoped_file *file, void *arg), void *arg);
/* Writes the ids of up to `limit` deleted manifests to `ret`, and returns their number. */
unsigned purge_scope_manifests(struct meta_reader *r, struct arena *a, const struct purge_scope *scope,
                               unsigned limit, int64_t *ret);
bool purge_scope_has(const struct purge_scope *scope, const struct content_copy *copy);

/* The paths of the scope's manifests whose layers have not been collected yet. */
json_t *purge_scope_uncollected(struct meta_reader *r, struct arena *a, const struct purge_scope *scope);
/* The ids of the deletions that stay, and that keep a copy of an index from the time when it listed one of
 * the scope's files. */
json_t *purge_scope_indexes(struct meta_reader *r, struct arena *a, const struct purge_scope *scope);
/* The names of the storage locations that may have a backup from `since_ms` or later. */
json_t *backup_locations_since(struct meta_reader *r, struct arena *a, int64_t since_ms);

#endif
