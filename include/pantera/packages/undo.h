/* SPDX-License-Identifier: Apache-2.0 */
/* Undoes a deletion of files (pantera/meta/artifacts/deletion.h), some versions at a time.
 * What:    each version or image comes back whole or not at all. One that cannot come back is skipped, and
 *          stays in the deletion. Only the undo of an overwrite replaces files, which makes another
 *          overwrite. A step can be repeated, on any node.
 * Not:     the deletion of a repository, which the operation repo.restore undoes.
 * Threads: the worker's loop. */
#ifndef PANTERA_PACKAGES_UNDO_H
#define PANTERA_PACKAGES_UNDO_H

#include "pantera/meta/artifacts/deletion.h"
#include "pantera/registry/restore.h"

/* Where a step begins. All zero: at the start. */
struct undo_position {
    unsigned pass;
    int64_t after_id;
};

struct undo_order {
    int64_t deletion_id;
    struct undo_position from;
    bool is_dry_run;
    restore_fn *restore; /* format.restore */
};

/* A version, an image, or a file without a version. */
struct undone_version {
    const char *title; /* deletion_file_title */
    int64_t files, bytes;
    const char *obstacle; /* why it was skipped; NULL: it is back, or in a dry run, it would be */
};

struct undo_result {
    struct undone_version *versions;
    unsigned count;
    bool more;
    struct undo_position next;
};

/* An error, such as a full quota, ends the step. What has come back until then stays restored. */
typedef void undo_done_cb(struct http_request *req, enum err e, const struct why *why,
                          const struct undo_result *result);
/* Calls `done` once, unless the client disconnects. The request owns the result. */
void deletion_undo(struct http_request *req, const struct repo *repo, const struct undo_order *order,
                   undo_done_cb *done);

#endif
