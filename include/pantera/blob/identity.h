/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a storage location's folder or bucket from an empty or another one at the same address (ADR 0028).
 * What:    the test, and the repair after a lost disk. While the test fails, the store is STORE_DOWN for
 *          writes, listings, deletions and missing objects. A folder is tested before each of those. A bucket
 *          is tested when an object or the markers are missing, or a listing is empty.
 * Threads: any, but the store's loop for functions that take a store. The functions named folder_* block. */
#ifndef PANTERA_BLOB_IDENTITY_H
#define PANTERA_BLOB_IDENTITY_H

#include "pantera/blob.h"

#define MARKER_FOLDER "owners"
#define ADOPTION_KEY_PREFIX MARKER_FOLDER "/adopted-" /* With a claim, it counts as a marker. */
enum { CLAIM_ID_SIZE = 12, IDENTITY_CLAIMS = 2, IDENTITY_KEYS = 4 };

/* What the metadata expects to find in a location. If it expects nothing, any place will do. */
struct blob_identity {
    char claims[IDENTITY_CLAIMS][CLAIM_ID_SIZE]; /* The names of the location's markers contain one. */
    bool has_marker;                             /* A marker has been written. */
    int64_t marked_ms;  /* A folder's marker proves nothing if it is older than this. */
    bool is_disposable; /* A folder that only caches use may be emptied at any time. */
    unsigned key_count;
    char keys[IDENTITY_KEYS][48]; /* some of the location's objects */
};
bool blob_identity_is_blank(const struct blob_identity *identity);
bool blob_identity_has_marker(const struct blob_identity *identity, const char *name);

/* Makes the store test its folder or bucket. `read` runs on the store's loop. */
typedef void blob_identity_fn(const char *name, struct blob_identity *ret, void *arg);
void blob_identity_require(struct blob_store *s, blob_identity_fn *read, void *arg);

/* STORE_DOWN: `root` is not the folder of the location `name`. Records the result in its health. */
MUST_USE enum err folder_verify(const char *name, const char *root, const struct blob_identity *identity,
                                struct why *why);
/* The same, as a probe of a watched location (blob_watch). Run one probe of a location at a time. */
void folder_probe(const char *name, const char *root, const struct blob_identity *identity);
/* Makes `root` pass the test from now on. Writes nothing if it has a marker already. */
MUST_USE enum err folder_adopt(const char *root, const struct blob_identity *identity, struct why *why);

/* OK: the bucket has passed. STORE_DOWN: it is *foreign*, which means that it provably has none of the
 * location's data. AGAIN: the test has proved nothing. */
typedef void bucket_verified_fn(void *arg, enum err e, const struct why *why);
/* Records the result for all stores of this node. Without `is_patient`, no request is retried. If nothing is
 * expected of the bucket, `done` runs before the call returns. */
void bucket_verify(struct blob_store *s, bool is_patient, bucket_verified_fn *done, void *arg);
/* True while the location's bucket is foreign. Also true some seconds after its last test, if this node has
 * written to it since then, or if the caller has doubts. */
bool bucket_test_is_due(const char *name, bool has_doubts);

#endif
