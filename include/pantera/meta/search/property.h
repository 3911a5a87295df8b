/* SPDX-License-Identifier: Apache-2.0 */
/* Properties of files in hosted repositories: keys, each with a set of values.
 * Lifetime: properties describe bytes. They are copied, moved, deleted and restored with their file, and
 *           they end when other bytes replace the file.
 * Threads:  the reader's.
 * Op:       property.change {repo_id, path, recursive?, set?: {key: [value]}, remove?: [key]} → {files}.
 *           Each key in `set` gets exactly these values, and other keys stay. `path` is a file, or with
 *           `recursive` also a folder ("" is the root). NOT_FOUND, BAD_REQUEST, FORBIDDEN (read-only).
 *           The caller has checked the permission to write. */
#ifndef PANTERA_META_PROPERTY_H
#define PANTERA_META_PROPERTY_H

#include <jansson.h>

#include "pantera/meta.h"

enum {
    PROPERTY_KEY_BYTES = 255,
    PROPERTY_VALUE_BYTES = 2400,
    PROPERTY_VALUES = 256,           /* of all keys of one file */
    PROPERTY_CHANGE_BYTES = 2 << 20, /* of the rows that one operation writes or deletes */
};

/* Returns a new object {key: [value]} with sorted keys and values. It is empty if there is no such file. */
json_t *properties_get(struct meta_reader *r, int64_t repo_id, const char *path);

#endif
