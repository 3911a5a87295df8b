/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a storage location's folder from an empty mount point or another volume at the same path (ADR 0028).
 * What:    the test, and the repair after a lost disk. An `fs` store runs the test before each write, listing
 *          and deletion, and before it calls an object missing. If the test fails, the store is STORE_DOWN.
 * Not:     buckets. Their names are global, and a missing bucket is an error of its own.
 * Threads: any. The functions named folder_* block. */
#ifndef PANTERA_BLOB_IDENTITY_H
#define PANTERA_BLOB_IDENTITY_H

#include "pantera/blob.h"

#define MARKER_FOLDER "owners"
enum { CLAIM_ID_SIZE = 12, IDENTITY_CLAIMS = 2, IDENTITY_KEYS = 4 };

/* What the metadata expects to find in a location. If it expects nothing, any folder will do. */
struct blob_identity {
    char claims[IDENTITY_CLAIMS][CLAIM_ID_SIZE]; /* The names of the location's markers contain one. */
    bool has_marker;                             /* A marker has been written. */
    unsigned key_count;
    char keys[IDENTITY_KEYS][48]; /* some of the location's objects */
};
bool blob_identity_is_blank(const struct blob_identity *identity);

/* Makes the store test its folder. `read` runs on the store's loop. */
typedef void blob_identity_fn(const char *name, struct blob_identity *ret, void *arg);
void blob_identity_require(struct blob_store *s, blob_identity_fn *read, void *arg);

/* STORE_DOWN: `root` is not the folder of the location `name`. Records the result in its health. */
MUST_USE enum err folder_verify(const char *name, const char *root, const struct blob_identity *identity,
                                struct why *why);
/* The same, as a probe of a watched location (blob_watch). Run one probe of a location at a time. */
void folder_probe(const char *name, const char *root, const struct blob_identity *identity);
/* Makes `root` pass the test from now on. Writes nothing if it has a marker already. */
MUST_USE enum err folder_adopt(const char *root, const struct blob_identity *identity, struct why *why);

#endif
