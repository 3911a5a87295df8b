/* SPDX-License-Identifier: Apache-2.0 */
/* The states of an object's key: reserved for an upload → blob → garbage →
 * deleted.
 * Rule: until its object is deleted, a key is in exactly one of the tables upload, upload_chunk,
 *       blob and garbage.
 * Ops:  node.started {node, incarnation, version}: keys that earlier starts of the node had
 *         reserved become garbage.
 *       upload.reserve {node, incarnation, store, keys[]}. CONFLICT: the node has started again
 *         since.
 *       upload.abandon {keys[]}: keys that are still reserved become garbage; others do not change.
 *       garbage.done {keys[]}: the objects of these keys are deleted.
 *       garbage.hold {keys[]}: downloads still read these objects, so their grace period begins again.
 *       garbage.adopt {store, keys[]} → {adopted}: objects that no row names become garbage.
 *       blob.replace {store, sha256, key, replaces}: if the blob's object is still `replaces`,
 *         which is missing from the store, the blob gets the reserved `key` with the same bytes.
 *         Otherwise `key` becomes garbage. */
#ifndef PANTERA_META_BLOB_H
#define PANTERA_META_BLOB_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct garbage_row {
    const char *key, *store;
    int64_t since_ms;
};
/* Lists garbage from before `before_ms`, oldest first, behind the row `after`, which may be NULL. */
void garbage_list(struct meta_reader *r, struct arena *a, int64_t before_ms, const struct garbage_row *after,
                  unsigned limit, struct garbage_row **ret, unsigned *ret_count);
/* Finds the object in that store whose bytes have that SHA-256. NOT_FOUND. */
enum err blob_find(struct meta_reader *r, struct arena *a, const char *store, const unsigned char sha256[32],
                   const char **ret_key, int64_t *ret_size);
/* The rows about the objects of a folder ("blobs/ab"), in the order of their keys. */
struct object_fact {
    const char *name, *store; /* name: the key without the folder */
    bool named;               /* a blob; otherwise the object is pending or garbage, and has no size */
    int64_t size;
    unsigned char sha256[32];
};
void object_facts(struct meta_reader *r, struct arena *a, const char *folder, struct object_fact **ret,
                  size_t *ret_count);
/* The artifacts that consist of an object: at most `limit`, those of caches last. */
struct blob_user {
    int64_t repo_id;
    const char *repo, *type, *path;
    bool is_cache; /* a proxy or a build cache */
};
unsigned blob_users(struct meta_reader *r, struct arena *a, const char *store, const unsigned char sha256[32],
                    unsigned limit, struct blob_user *ret);
/* The number of objects that wait to be deleted, at most 100,000. */
/* True if the object belongs to a file or an upload, and so is neither garbage nor deleted. */
bool object_is_named(struct meta_reader *r, const char *key);
unsigned garbage_count(struct meta_reader *r);
/* True if repo.sweep has more to delete of a deleted repository or alias. */
bool sweep_pending(struct meta_reader *r);

#endif
