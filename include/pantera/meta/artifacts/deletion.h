/* SPDX-License-Identifier: Apache-2.0 */
/* The record of a deletion: what one request or one retention run has deleted in one hosted repository.
 * What:  who deleted what, when and why, and what has become of each file. Requests of one user that have the
 *        same request ID share a record. The deletion of a repository is a record without files. Content that
 *        was replaced has a record of its own, an *overwrite*.
 * Not:   the kept files themselves (deleted.h), and how they are put back (pantera/packages/undo.h).
 *
 *                ┌─ its last file is restored ──────────────────────▶ undone  ─┐  the sweep removes what is
 *        kept ───┼─ keep_deleted is over, or its storage is full ───▶ expired ─┼─ left of its files, and the
 *                └─ deletion.purge, or its last file is purged ─────▶ purged  ─┘  record a day later
 *
 * Ops:   deletion.purge {id, needs?: [{manifest_id, path}], checked_id?} → {files, freed_bytes, more}:
 *          first the layers in `needs` move to their manifests' deletions. With `checked_id`, it stops there.
 *        deletion.give_way {store} → {deletions, more}: ends the deletions that only the default keeps.
 *          With `chosen`: [{id, bytes}], it ends only these, and notes the bytes as released (shortage.h).
 *        repo.restore {deletion_id, name, by, joins_groups} → {groups, left_groups}
 * Files that were deleted before 0.8.0 have no record. */
#ifndef PANTERA_META_DELETION_H
#define PANTERA_META_DELETION_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

#define DELETION_KEPT "kept"
#define DELETION_UNDONE "undone"
#define DELETION_EXPIRED "expired"
#define DELETION_PURGED "purged"
#define DELETION_INCOMPLETE "incomplete" /* before `kept`, while files arrive from a backup (retrieval.h) */

/* The `reason` of a record whose files were replaced with other content. */
#define DELETION_OVERWRITE "overwrite"
#define DELETION_RETRIEVAL "backup" /* and of one whose files come from a backup */

struct deletion {
    int64_t id, repo_id;
    const char *repository; /* its present name, or the last one */
    const char *type;       /* of the repository when the files were deleted */
    bool has_repository;    /* the repository exists */
    bool is_of_repository;  /* the repository itself was deleted */
    const char *request_id, *actor, *reason, *state;
    int64_t deleted_ms, until_ms;
    int64_t files, bytes, kept_files;
    int64_t subject_id; /* the first visible file, or 0 */
};

/* The numbers are stored. */
enum deletion_role {
    DELETION_VISIBLE, /* a file that users see */
    DELETION_PART,    /* a hidden file that is content, such as a layer */
    DELETION_INDEX,   /* a hidden file of the server, such as a package's index before the deletion */
};
enum deletion_file_state { DELETION_FILE_KEPT, DELETION_FILE_RESTORED, DELETION_FILE_PURGED };

struct deletion_file {
    int64_t id; /* of its deleted_row */
    const char *unit, *path, *name, *version;
    int64_t size;
    enum deletion_role role;
    enum deletion_file_state state;
};

struct deletion_query {
    int64_t repo_id;        /* 0: any */
    const char *request_id; /* NULL: any */
    int64_t before_id;
    unsigned limit;
};

/* NOT_FOUND. */
enum err deletion_get(struct meta_reader *r, struct arena *a, int64_t id, struct deletion *ret);
bool deletion_is_overwrite(struct meta_reader *r, int64_t id);
/* Newest first. `ret` has room for the limit. */
unsigned deletion_list(struct meta_reader *r, struct arena *a, const struct deletion_query *query,
                       struct deletion *ret);
/* The files in the order of their deletion, or in the reverse order. `after_id` 0: from the start. */
unsigned deletion_files(struct meta_reader *r, struct arena *a, int64_t id, int64_t after_id,
                        bool is_reversed, unsigned limit, struct deletion_file *ret);
/* All files of a version, in the order of their deletion. The arena owns *ret. */
unsigned deletion_unit_files(struct meta_reader *r, struct arena *a, int64_t id, const char *unit,
                             struct deletion_file **ret);
bool deletion_unit_ends_with(struct meta_reader *r, int64_t id, const struct deletion_file *file);
/* False: the deletion keeps no layer or manifest with this path. */
bool deletion_kept_part(struct meta_reader *r, struct arena *a, int64_t id, const char *path,
                        struct deletion_file *ret);
/* The kept manifests of other deletions that may need a layer of this one, newest first. It leaves out those
 * that a purge has read already. `ret` gets the ids of their deleted_rows. */
unsigned deletion_other_manifests(struct meta_reader *r, int64_t id, unsigned limit, int64_t *ret);
/* The copy of the index at `path` that was made last before the file `file_id` was deleted. NOT_FOUND. */
enum err deletion_index_before(struct meta_reader *r, struct arena *a, int64_t id, const char *path,
                               int64_t file_id, struct deletion_file *ret);
/* The text that all files of a version have as their `unit`. */
const char *deletion_unit(struct arena *a, const char *type, const struct deletion_file *file);
/* "lib 1.0", "app:prod", or the path of a file without a version. */
const char *deletion_file_title(struct arena *a, const char *type, const struct deletion_file *file);

/* --- deleted repositories that are still kept --- */

/* Their deletions, newest first. `ret` has room for the limit. */
unsigned deleted_repositories_named(struct meta_reader *r, struct arena *a, const char *name, unsigned limit,
                                    struct deletion *ret);
int64_t deleted_repository_deletion(struct meta_reader *r, int64_t repo_id); /* 0: it is not kept */
int64_t deleted_repository_group_count(struct meta_reader *r, int64_t repo_id);
/* CONFLICT: a storage location that it needs has been deleted. */
enum err deleted_repository_storage_check(struct meta_reader *r, int64_t repo_id, struct why *why);
/* How many of them need this global storage location, apart from those that are purged along with it. */
int64_t deleted_repositories_in_storage(struct meta_reader *r, const char *name);

#endif
