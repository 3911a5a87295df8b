/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of storage aliases: names for the configuration of a blob store.
 * Names: an alias is global (`repo` is "") or belongs to a repository (`repo` is its id in
 *        decimal). The name of its store, as in blob.store, is "alias" or "id/alias". If a deleted
 *        alias still has objects in its store, the row stays, but only alias_of_store finds it.
 * Ops:   alias.put {repo_id (0: global), name, config} → {created}
 *        alias.delete {repo_id, name, by?}: CONFLICT while repositories name it, or hosted ones have files
 *        in it. */
#ifndef PANTERA_META_ALIAS_H
#define PANTERA_META_ALIAS_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct alias_row {
    const char *repo, *name;
    const char *config; /* JSON, secrets sealed with alias_aad */
    int64_t created_ms, updated_ms;
    bool is_deleted;
};

const char *alias_store(struct arena *a, int64_t repo_id, const char *name);
const char *alias_aad(struct arena *a, const char *store);

/* NOT_FOUND. repo_id 0: global. */
enum err alias_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                   struct alias_row *ret);
enum err alias_of_store(struct meta_reader *r, struct arena *a, const char *store, struct alias_row *ret);
/* The configuration of that store with its secrets in the clear, as a new reference. NULL: there is no such
 * store, or `key` does not open its secrets. */
json_t *alias_config_open(struct meta_reader *r, const struct seal_key *key, const char *store);
/* In order of names; the array is the arena's. */
void alias_list(struct meta_reader *r, struct arena *a, int64_t repo_id, struct alias_row **ret,
                unsigned *ret_count);
/* The stores of all aliases, also of deleted ones that still have objects. */
void alias_stores(struct meta_reader *r, struct arena *a, const char ***ret, unsigned *ret_count);
/* Finds "default", or else the oldest global store that a repository uses. With `must_be_shared`, a folder
 * counts only if all nodes have it. */
enum { ALIAS_NAME_BYTES = 256 };
bool alias_first_usable(struct meta_reader *r, bool must_be_shared, char ret[ALIAS_NAME_BYTES]);
/* Finds the global stores of the type s3 that matter most: "default", then those with the most repositories.
 * Returns how many names it has put into `ret`. */
unsigned alias_main_buckets(struct meta_reader *r, struct arena *a, const char **ret, unsigned limit);

#endif
