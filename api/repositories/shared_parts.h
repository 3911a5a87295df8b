/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the layers of a deletion that the images of other deletions need.
 * Why:     a shared layer belongs to the deletion that removed its last image. Purging that deletion must
 *          not make the earlier ones unrecoverable.
 * Threads: the worker's loop. */
#ifndef API_REPOSITORIES_SHARED_PARTS_H
#define API_REPOSITORIES_SHARED_PARTS_H

#include "pantera/format.h"

/* Both are arguments of deletion.purge (pantera/meta/artifacts/deletion.h). */
struct shared_parts {
    json_t *needs;
    int64_t checked_id; /* 0: all manifests have been read */
};

/* `found` lives until the callback returns. */
typedef void shared_parts_cb(struct http_request *req, enum err e, const struct why *why,
                             const struct shared_parts *found);
/* Reads the next few manifests. Calls `done` once, unless the client disconnects. */
void shared_parts_find(struct http_request *req, int64_t deletion_id, const struct format *format,
                       shared_parts_cb *done);

#endif
