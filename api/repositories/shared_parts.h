/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the layers of a deletion that other images need, whether these are deleted or not.
 * Why:     a shared layer belongs to the deletion that removed its last image. Purging that deletion must
 *          not make the earlier ones unrecoverable.
 * Threads: the worker's loop. */
#ifndef API_REPOSITORIES_SHARED_PARTS_H
#define API_REPOSITORIES_SHARED_PARTS_H

#include "pantera/format.h"

enum { PARTS_MANIFESTS_MAX = 100 }; /* that one search reads */
enum { MANIFEST_BYTES_MAX = MIB(8) };

/* For a pool thread. A manifest that cannot be parsed has no parts. */
enum err manifest_parts_read(int fd, const struct format *format, const char *path, struct arena *a,
                             struct format_needs *ret, struct why *why);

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
/* The same for all parts of these deleted manifests, wherever they are now. It reads all of them at once. */
void manifest_parts_find(struct http_request *req, const int64_t *manifest_ids, unsigned count,
                         const struct format *format, shared_parts_cb *done);

#endif
