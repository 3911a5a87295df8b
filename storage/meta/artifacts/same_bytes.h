/* SPDX-License-Identifier: Apache-2.0 */
/* Finds files with equal bytes. Each store has its own blob for them, and a repository can have files in
 * several stores, so equal bytes do not mean an equal blob_id. */
#ifndef STORAGE_META_SAME_BYTES_H
#define STORAGE_META_SAME_BYTES_H

/* A subquery for the ids of all blobs with this digest. The index begins with the store, so the subquery
 * steps from store to store. */
#define BLOBS_WITH(sha256)                                                                                   \
    "(WITH RECURSIVE stores(name) AS (SELECT min(store) FROM blob UNION ALL "                                \
    "SELECT (SELECT min(store) FROM blob WHERE store > name) FROM stores WHERE name IS NOT NULL) "           \
    "SELECT same.id FROM stores CROSS JOIN blob same ON same.store = stores.name AND same.sha256 = " sha256  \
    ")"

#endif
