/* SPDX-License-Identifier: Apache-2.0 */
/* What a job needs to delete many releases with one change of their document.
 * Threads: package_at is for the owner of the reader, the other functions for a worker's loop. */
#ifndef PANTERA_PACKAGES_REMOVAL_H
#define PANTERA_PACKAGES_REMOVAL_H

#include "pantera/meta.h"
#include "pantera/packages/model.h"

/* The package whose document can list the file `path`, in the arena. NULL: there is no such document. */
const char *package_at(struct meta_reader *r, struct arena *a, int64_t repo_id,
                       const struct package_model *model, const char *path);
/* As package_change, but the commits yield to the writes of users, and `done` does not wait for the indexes
 * of the whole repository. The edit fills the borrowed array `deletions`, which the commit of the document
 * takes along (commit_deletions). PRECONDITION: the leader has refused one, and nothing has changed. */
struct upload *package_change_in_background(struct http_request *req, const struct repo *repo,
                                            const json_t *deletions, registry_done_cb *done);
/* Waits until those indexes show the changes of the document. They are written once for all that wait. */
void package_indexes_wait(struct http_request *req, const struct repo *repo, const char *document,
                          commit_cb *done, void *arg);

#endif
