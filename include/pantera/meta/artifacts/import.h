/* SPDX-License-Identifier: Apache-2.0 */
/* Finished imports, by idempotency key.
 * Not:     running imports. The row of an import and its artifact appear in the same transaction.
 * Threads: the reader's. */
#ifndef PANTERA_META_IMPORT_H
#define PANTERA_META_IMPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

#define IMPORT_KEY_MOST 1000
#define IMPORT_KEEP_MS (30ll * 24 * 3600 * 1000)

struct import_session {
    int64_t size;
    const char *path;
    struct digest_values digests; /* if `told`, sha1 and md5 are the client's, unchecked */
    bool told, metadata_only;
    bool present;  /* the path still has the imported bytes */
    bool replaced; /* the path has other bytes now */
};

/* NOT_FOUND: the key was never used in this repository, or longer ago than IMPORT_KEEP_MS. */
enum err import_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *key,
                    struct import_session *ret);
/* Where the present bytes of a file were imported from, or NULL. */
const char *import_origin(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path);
/* True if an import wrote the file without its publication date. */
bool import_is_undated(struct meta_reader *r, int64_t repo_id, const char *path);
bool import_sweep_due(struct meta_reader *r, int64_t before_ms);

#endif
