/* SPDX-License-Identifier: Apache-2.0 */
/* Keys of packages before migrations 33 and 35 have rewritten them (meta_format.package_key_since).
 * Until then, operations store a name as it was written, because nodes of 0.2.0 look for that. Readers
 * translate each stored key, so their callers see the rows as they will be after the migrations. */
#ifndef STORAGE_META_OLD_KEYS_H
#define STORAGE_META_OLD_KEYS_H

#include "pantera/meta.h"
#include "pantera/meta/policy/block.h"

/* The key under which an operation stores a row about this package. */
const char *package_key_to_store(struct txn *t, const char *type, const char *package);
void block_subject_to_store(struct txn *t, struct block_subject *subject); /* gives it that key */

struct key_reader {
    const struct meta_format *old; /* the format if its keys are old, or NULL */
    struct arena arena;
};
/* Selects at least the rows whose old key means the key ?2. It visits all rows of the repository or the
 * kind. */
#define MAY_BE_OLD_KEY(column) " AND " column " LIKE '%' || ?2"

void key_reader_for_type(struct key_reader *keys, struct meta_reader *r, const char *type);
void key_reader_for_repo(struct key_reader *keys, struct meta_reader *r, int64_t repo_id);
/* The present form of a stored key. NULL: it is not `wanted`. An empty `wanted`, or NULL, takes all. */
const char *key_reader_match(struct key_reader *keys, const char *stored, const char *wanted);
void key_reader_release(struct key_reader *keys);

#endif
