/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces files that the server wrote itself, after their objects were lost.
 * What:      an object is lost if its store does not have it, or has other bytes than its row names.
 *            These functions detect that, list the rows that remain, and store the new bytes.
 * Not here:  how an index is computed from files (rebuild.h); good copies in other stores (src/jobs).
 * Threads:   the worker's loop, unless a comment says otherwise. Callbacks run later, once. */
#ifndef PANTERA_MEND_H
#define PANTERA_MEND_H

#include "pantera/registry/stage.h"

/* --- detecting --- */

/* As registry_load and registry_fd, but a lost object gives DIGEST_MISMATCH, which no other failure does.
 * `digests` are then those of the row. */
void registry_load_intact(struct worker *w, const struct repo *repo, const char *path, size_t limit,
                          registry_load_cb *done, void *arg);
void registry_fd_intact(struct worker *w, const struct repo *repo, const char *path, registry_fd_cb *done,
                        void *arg);

/* --- the rows that remain --- */

struct stored_file {
    const char *path;
    const char *content_type, *owner; /* or NULL */
    const char *name, *version;       /* as search knows them */
    int64_t size, created_ms, modified_ms;
    struct digest_values digests;
    bool hidden;
};
/* Strings are the arena's. NOT_FOUND. */
enum err stored_file_get(struct worker *w, struct arena *a, int64_t repo_id, const char *path,
                         struct stored_file *ret);
/* Calls `each` for the file `path` and for all files below it ("": the whole repository), in several turns of
 * the loop. A file's strings are valid until `each` returns. */
void stored_files_each(struct worker *w, int64_t repo_id, const char *path,
                       void (*each)(const struct stored_file *file, void *arg), void (*done)(void *arg),
                       void *arg);

/* --- replacing --- */

/* Gives the row `lost` new bytes and keeps its owner, type and name. Equal bytes only replace the object, so
 * the row does not change at all. `data` NULL deletes the row. `queue`: as for commit_queue, or NULL. Works
 * in read-only and full repositories. PRECONDITION: the row has other bytes by now. Copies `data`; borrows
 * `lost` and `queue` until `done`. A `lost->size` of -1 expects that there is no row, and creates one. */
void registry_repair(struct worker *w, const struct repo *repo, const struct stored_file *lost,
                     const char *data, size_t size, const char *queue, commit_cb *done, void *arg);

/* As commit_queue, for each package that has a document at `before`PACKAGE`after`. */
void commit_queue_all(struct commit *c, const char *before, const char *after);

/* A rebuild that may have lost something leaves an empty hidden file in this folder, until a repair has
 * reported it. The row's name is the package and its version is the note, so no object is needed. */
#define REBUILD_NOTES ".rebuilt"
/* It leaves another one here for each file that it could not list because the file's object was lost too,
 * until a repair finds the file listed or deleted. The row's name is the index's path, and its version is the
 * file's path. */
#define REBUILD_UNLISTED ".unlisted"

typedef void registry_rebuild_fn(struct worker *w, const struct repo *repo, const char *path,
                                 const unsigned char lost_sha256[32], commit_cb *done, void *arg);
/* Computes the file `path` of a hosted repository again, if it still has the lost bytes; otherwise it
 * succeeds and does nothing. NOT_IMPLEMENTED: a client sent the file, so no other file can replace it. */
registry_rebuild_fn registry_rebuild;

struct relisting {
    const char *index, *file; /* paths */
    bool is_dry_run;
};
typedef void registry_relist_fn(struct worker *w, const struct repo *repo, const struct relisting *order,
                                commit_cb *done, void *arg);
/* Lists a file that a rebuild has left out. The rest of the index stays as it is. OK: the file is listed now,
 * or was deleted. DIGEST_MISMATCH: the object of the file or of the index is still lost. AGAIN: the index has
 * changed meanwhile, or a dry run would have changed it. */
registry_relist_fn registry_relist;

/* The formats know how (rebuild.h). Call it once, before the workers start. */
void registry_set_rebuild(registry_rebuild_fn *rebuild, registry_relist_fn *relist);

#endif
