/* SPDX-License-Identifier: Apache-2.0 */
/* The proxy from which a group has served each file or tag. A row outlives the proxy's copy.
 * Ops:      owner.record {repo_id, path, member_id, package, version, replaces}. The first writer wins,
 *           unless the row still names the member `replaces`.
 *           owner.forget {repo_id, package, version} or {repo_id, path} → {files, more}. `package` can be a
 *           pattern, `version` can be "*", and `path` can be a folder.
 * Names:    as package_key and version_key spell them. */
#ifndef PANTERA_META_FILE_OWNER_H
#define PANTERA_META_FILE_OWNER_H

#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct file_owner {
    int64_t member_id;            /* 0: there is no row */
    struct digest_values digests; /* of the member's last copy; of no kind if it has never stored one */
};
struct file_owner file_owner_get(struct meta_reader *r, int64_t group_id, const char *path);

struct owned_release {
    const char *package, *version;
    const char *path_prefix; /* of one build's files; "": the whole version */
};
enum { RELEASE_OWNERS_MAX = 64 };
struct release_owners { /* the members from which a group has served files of one release; usually one */
    unsigned count;
    int64_t ids[RELEASE_OWNERS_MAX];
};
struct release_owners release_owners_get(struct meta_reader *r, int64_t group_id,
                                         const struct owned_release *release);
bool member_owns_package(struct meta_reader *r, int64_t group_id, int64_t member_id, const char *package);
/* True if the group has served anything. */
bool file_owners_exist(struct meta_reader *r, int64_t group_id);

struct owned_file {
    const char *path, *package, *version;
    struct file_owner owner;
};
typedef void file_owner_cb(const struct owned_file *file, void *arg);
/* `package` NULL: all rows of the group, which are too many for a loop. */
void file_owners_each(struct meta_reader *r, int64_t group_id, const char *package, file_owner_cb *each,
                      void *arg);

/* --- within an operation --- */

struct txn;
/* Does nothing if the path has an owner. `file->owner` is not read. */
void file_owner_add(struct txn *t, int64_t group_id, int64_t member_id, const struct owned_file *file);
/* Copies the digests of the proxy's file into the rows of all groups. */
void file_owners_note_copy(struct txn *t, int64_t member_id, const char *path);
/* For a deleted group or proxy. True: more may be left. */
bool file_owners_forget(struct txn *t, int64_t repo_id);

#endif
