/* SPDX-License-Identifier: Apache-2.0 */
/* Puts deleted files back, while the repository keeps them (meta/artifacts/deleted.h).
 * What:    if no document of the format lists the files, their rows come back in one commit. Otherwise the
 *          format imports each file again, which also writes its indexes. No bytes are copied.
 * Threads: the worker's loop. */
#ifndef PANTERA_RESTORE_H
#define PANTERA_RESTORE_H

#include "pantera/meta/artifacts/deleted.h"
#include "pantera/registry/stage.h"

struct restore_way;
/* Restores these files with all that they need, each of them whole or not at all. CONFLICT: one of them
 * cannot be made whole. `way` and `rows` live as long as the request.
 * `done` is not called if the request has ended. */
typedef void restore_fn(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                        const struct deleted_row *rows, unsigned count, commit_cb *done, void *arg);

struct restore_way {  /* of a format; must outlive the request */
    unsigned digests; /* that `import` needs */
    enum err (*importable)(const struct repo *repo, const char *path, struct why *why); /* NULL: all are */
    void (*import)(struct imported *m); /* NULL: the rows are enough */
    restore_fn *restore;                /* format.restore; NULL: one commit gives the files their rows back */
    struct deleted_choice choice;
    bool swaps;        /* choice.deletion_id is an overwrite, so its files replace the present ones */
    bool is_dry_run;   /* only with choice.deletion_id: checks the files, and changes nothing */
    bool defers_suite; /* The caller waits for the indexes of the whole repository, after several restores. */
};
struct restored {
    const struct restore_way *way;
    unsigned files;
    bool more; /* there is more to restore: repeat the call */
};
typedef void registry_restored_cb(struct http_request *req, enum err e, const struct why *why,
                                  const struct restored *ret);
/* Restores the file `path` and everything below it. NOT_FOUND: nothing is kept there. Uses req->context. If
 * the client disconnects, the file at hand is still restored. */
void registry_restore(struct http_request *req, const struct repo *repo, const char *path,
                      const struct restore_way *way, registry_restored_cb *done);
/* The same for these files, without an import. `rows` must live as long as the request, which can
 * have several such calls under way. */
void registry_restore_rows(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                           const struct deleted_row *rows, unsigned count, registry_restored_cb *done);

/* As deleted_serves_pushes. */
bool registry_deleted_serves_pushes(struct worker *w, const struct repo *repo, const char *path);
/* The paths of the tags that were deleted together with this manifest, as an array in the arena. */
json_t *registry_deleted_tags(struct worker *w, struct arena *a, const struct repo *repo,
                              const char *manifest);
/* In a commit (stage.h): gives a deleted file its row back, if the path does not exist. */
void commit_restore(struct commit *c, const char *path);
/* Chooses the copies that the commit's restores take. */
void commit_restore_from(struct commit *c, struct deleted_choice choice);
/* As stage_look, for the bytes of a deleted file. DIGEST_MISMATCH: they are lost. */
void registry_look_deleted(struct worker *w, const struct deleted_row *row, stage_look_fn *look,
                           stage_looked_cb *done, void *arg);
/* The same for the newest copy of a path. False: no copy is kept, and nothing is called. */
bool registry_look_deleted_at(struct worker *w, struct arena *a, const struct repo *repo, const char *path,
                              stage_look_fn *look, stage_looked_cb *done, void *arg);

#endif
