/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of `repo_key`, the keys that sign a repository's indexes (sign.h).
 * Ops:     repo_key.add {repo_id, id, issuer, private (sealed, aad from repo_key_aad), certificate,
 *            by?, first?: bool} → {id}: with `first`, an existing key stays and its id is the result.
 *            CONFLICT: the key exists, or there are REPO_KEYS.
 *          repo_key.delete {repo_id, id}. NOT_FOUND; CONFLICT: the only key.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_REPO_KEY_H
#define PANTERA_META_REPO_KEY_H

#include "pantera/meta.h"

enum { REPO_KEYS = 4 };
struct repo_key_row {
    const char *id, *issuer, *private_sealed, *certificate, *by; /* `by` may be NULL */
    int64_t created_ms;
};
/* The newest first. */
void repo_key_list(struct meta_reader *r, struct arena *a, int64_t repo_id, struct repo_key_row **ret,
                   unsigned *ret_count);
const char *repo_key_aad(struct arena *a, int64_t repo_id, const char *id);

#endif
