/* SPDX-License-Identifier: Apache-2.0 */
/* The label of a path: the name, version and dates that the headers of an import gave it.
 * Not:     an identity. Nobody has checked a label, so only GET /search and the description of a file read
 *          it. Indexes, rights, blocks and retention use the name in the artifact's row.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_IMPORT_LABEL_H
#define PANTERA_META_IMPORT_LABEL_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct import_label {
    const char *name, *version;
    const char *owner; /* or NULL */
    int64_t created_ms;
    int64_t released_ms; /* -1: unknown */
    int64_t size;
    struct digest_values digests;
    bool metadata_only; /* no file has arrived at the path */
};

/* Also finds the label of a deleted file that can still be restored. NOT_FOUND. */
enum err import_label_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                          struct import_label *ret);
/* Finds the labels without a file at `path`, and with `tree` below it. Returns the path of the first one
 * behind `after` (""), or NULL. */
const char *import_label_next_bare(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                   bool tree, const char *after);
bool import_path_is_receipt(const char *path); /* see pantera/base/export_names.h */

#endif
