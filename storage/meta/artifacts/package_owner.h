/* SPDX-License-Identifier: Apache-2.0 */
/* The commit's part of pantera/meta/artifacts/package_owner.h. */
#ifndef STORAGE_META_PACKAGE_OWNER_H
#define STORAGE_META_PACKAGE_OWNER_H

#include "pantera/meta/artifacts/package_owner.h"

struct owned_write {
    int64_t repo_id;
    const char *path;
    const char *publisher; /* the name that the file's row will have, or NULL */
    bool is_restored;
};
/* Call it before a file's row is written. It checks the operation's caller, and records the owner. */
enum err package_owner_admit(struct txn *t, const struct owned_write *file, struct why *why);
/* The same check for changes inside a package's index, such as a deprecation (commit_edits). */
enum err package_owner_admit_edits(struct txn *t, int64_t repo_id, const json_t *edits, struct why *why);
/* `path` has been copied. If it is its package's first file in `repo_id`, the owner comes along. */
void package_owner_copy(struct txn *t, int64_t from_repo_id, int64_t repo_id, const char *path);
bool package_owners_forget(struct txn *t, int64_t repo_id); /* true: more may be left */

#endif
