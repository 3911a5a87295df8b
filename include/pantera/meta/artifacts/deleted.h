/* SPDX-License-Identifier: Apache-2.0 */
/* Deleted files that can be restored for a while.
 * What:  a deletion in a hosted repository keeps the file's row here for the time of `keep_deleted`, and with
 *        it the object. It does not count for the quota. The parts of an image that an unfinished push
 *        relies on are kept for a day in any repository. deletion.h has the record of who deleted it.
 * Use:   restore.h puts files back, which removes their rows here.
 * Ops:   deleted.sweep {} → {more}: forgets files whose time is over. artifact.commit has the item
 *        "restore" {path}, whose copy the commit's `deleted_id` and `deletion_id` choose, and "put" accepts
 *        the key of a file that is kept here.
 *        deleted.purge {repo_id, path} → {files, freed_bytes, more}: forgets a file or a folder ("": all).
 *        deleted.lose {store, key} → {more}: forgets the files of an object that is lost for good. */
#ifndef PANTERA_META_DELETED_H
#define PANTERA_META_DELETED_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct deleted_row {
    int64_t id, size, created_ms, deleted_ms, until_ms;
    int64_t blob_id;
    const char *path, *content_type, *owner, *name, *version; /* or NULL */
    const char *store, *key;
    struct digest_values digests;
    bool hidden;
};

/* Which copy of a path a restore takes. By default, the newest. */
struct deleted_choice {
    int64_t deleted_id; /* Copies with a higher id are ignored. 0: none is. */
    /* The copy of this deletion. A present file with other bytes is then a CONFLICT, unless the deletion is
     * an overwrite. Images share their parts, so a part that the deletion lacks can come from another one. */
    int64_t deletion_id;
};

/* The files at and below `path` ("": all) that no longer exist, in the order of their paths. Each is the
 * newest copy whose id is at most `last_id`; 0: the newest of all. */
unsigned deleted_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                      int64_t last_id, unsigned limit, struct deleted_row *ret);
/* All visible copies at and below `path`, by path and then newest first, starting after the path and id
 * of `after`. It leaves out a copy if the present file or a newer copy has the same bytes. */
unsigned deleted_copies(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                        const struct deleted_row *after, unsigned limit, struct deleted_row *ret);
/* The visible copy with this id. NOT_FOUND. */
enum err deleted_find(struct meta_reader *r, struct arena *a, int64_t repo_id, int64_t id,
                      struct deleted_row *ret);
/* The copy with this id, also a hidden one. NOT_FOUND. */
enum err deleted_get_row(struct meta_reader *r, struct arena *a, int64_t id, struct deleted_row *ret);
/* The highest id among the copies that were deleted together with `row`. */
int64_t deleted_last_of_commit(struct meta_reader *r, const struct deleted_row *row);
/* The file `path` as it was deleted, or a document as it was before a deletion, last before the row `id`.
 * NOT_FOUND. */
enum err deleted_before(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path, int64_t id,
                        struct deleted_row *ret);
enum err deleted_chosen(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                        struct deleted_choice choice, struct deleted_row *ret); /* NOT_FOUND */
int64_t deleted_deletion_id(struct meta_reader *r, int64_t id);                 /* 0: it has no record */
/* True if a manifest that is pushed may get this part back. The default period is not enough for that, or a
 * push could revive what someone else has deleted. */
bool deleted_serves_pushes(struct meta_reader *r, int64_t repo_id, const char *path);

struct deleted_sum {
    int64_t files, bytes;
    bool is_partial; /* there are more than could be counted in time */
};
/* Adds up the kept files at and below `path` ("": all) that were deleted before `before_ms`. */
struct deleted_sum deleted_add_up(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                  int64_t before_ms);
/* The period for a value of `keep_deleted`, which is NULL if the repository does not set it. */
int64_t keeping_period_ms(const char *keep_deleted);

/* The paths of the tags that were deleted together with this manifest, as an array in the arena. */
json_t *deleted_tags_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *manifest);
bool deleted_sweep_due(struct meta_reader *r, int64_t now_ms);

#endif
