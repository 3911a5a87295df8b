/* SPDX-License-Identifier: Apache-2.0 */
/* The artifact at a path of a repository, and the blob with its bytes.
 * Ops: artifact.put {repo_id, path, store, key, size, sha256, sha1?, md5?, sha512?, content_type?,
 *        owner?, name?, version?, if_absent?: bool, if_sha256?: hex, replaces?: key} → {created,
 *        size, shared}: counts references and frees a replaced blob. `replaces`: the object with
 *        that key is missing from the store, so its blob gets the new object. UNAVAILABLE: the new
 *        key is no longer reserved; CONFLICT: the path is a folder, or a part of it is a file;
 *        PRECONDITION.
 *      artifact.delete {repo_id, path, key?: only if the bytes are in that object}. NOT_FOUND.
 *      artifact.commit {repo_id, store, owner?, items[]}: does all items in order, or none. An
 *        item's "do" is "put" (as artifact.put, and hidden?), "link" {path, from_repo, from_path,
 *        sha256, ...: gives `path` the bytes of another path in `store`}, "delete" {path,
 *        if_sha256?, may_miss?}, "expect" {path, exists, if_sha256?}, "unchanged" {path: a package,
 *        files: those not hidden, stamp: the sum of their modified_ms}, or one of
 *        index_queue.h and document_tail.h. PRECONDITION names the path; for an item with again: true the
 *        error is AGAIN. Hidden artifacts are neither searched nor listed (stage.h). */
#ifndef PANTERA_META_ARTIFACT_H
#define PANTERA_META_ARTIFACT_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct artifact_row {
    int64_t size, created_ms, modified_ms;
    const char *content_type, *owner; /* or NULL */
    const char *name, *version;       /* for search; version "": none */
    const char *store, *key;
    struct digest_values digests;
    bool hidden; /* an index that the server has made or cached */
};
/* NOT_FOUND. */
enum err artifact_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                      struct artifact_row *ret);

bool artifact_has_folder(struct meta_reader *r, int64_t repo_id, const char *folder);

/* How the repository spells a package whose name differs from `name` at most in the case of ASCII letters;
 * `name` itself comes first. NULL: it has no such package. */
const char *artifact_spelling(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name);

/* At most `limit` paths whose bytes have that digest (SHA-256, else SHA-512) in that store, in
 * no order. */
struct artifact_place {
    const char *repo, *path;
};
unsigned artifact_places(struct meta_reader *r, struct arena *a, const char *store,
                         const struct digest_values *d, unsigned limit, struct artifact_place *ret);
/* Returns one such path among the files of a package (NULL: of any), or NULL. */
const char *artifact_twin(struct meta_reader *r, struct arena *a, const char *store, int64_t repo_id,
                          const char *package, const unsigned char sha256[32]);

/* A hosted repository remembers the names of packages and folders whose last file was deleted,
 * so that groups still do not ask upstream for them. `package` is spelled as package_key does.
 * A folder is also remembered if only a folder below it had files. artifact_retired_each lists
 * the packages; strings live until `each` returns. */
bool artifact_retired(struct meta_reader *r, int64_t repo_id, const char *package);
bool artifact_retired_folder(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder);
/* The same for folders of which artifact_has_releases was true. */
bool artifact_retired_releases(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder);
void artifact_retired_each(struct meta_reader *r, int64_t repo_id,
                           void (*each)(const char *package, void *arg), void *arg);

struct artifact_child {
    const char *name; /* last segment */
    bool directory;
    bool hidden; /* also a folder ".x" whose first artifact is hidden */
    int64_t size, modified_ms;
};
/* Lists the children of a folder ("" is the root) in the order of their paths, where a folder's
 * path ends in a slash. `after`: the last name of the previous page, with a slash if it was a
 * folder; NULL: from the start. Needs one seek for each child folder, however large that is.
 * NOT_FOUND: there is no such folder. */
enum err artifact_children(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder,
                           const char *after, unsigned limit, struct artifact_child **ret,
                           unsigned *ret_count, bool *ret_more);

/* True if `folder` contains files or releases (RELEASE/FILE), so that it probably is a package.
 * False: there is no such folder, or it only groups other folders. A subfolder whose name begins
 * with a digit always counts as a release. Needs one seek for each subfolder until the answer is
 * known, usually one. After a thousand the answer is true, because it protects the names of hosted
 * packages. */
bool artifact_has_releases(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder);

/* --- all files of a repository: artifact_scan.c. Slow for large ones --- */

struct artifact_sum {
    int64_t files, bytes, packages; /* packages: names of files that are not hidden */
    int64_t oldest_ms;              /* modified_ms of the oldest file; 0: there is none */
};
void artifact_sum(struct meta_reader *r, int64_t repo_id, struct artifact_sum *ret);
/* The first `limit` files after `after` (""), by path. Returns how many. */
struct artifact_file {
    const char *path;
    int64_t size, modified_ms;
};
unsigned artifact_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *after,
                        unsigned limit, struct artifact_file *ret);
/* Calls `each` for the files below `folder` ("" is the root) in the order of their paths, until it returns
 * false. The texts are valid during the call. */
struct artifact_label {
    const char *path, *name, *version;
    bool hidden;
};
void artifact_labels(struct meta_reader *r, int64_t repo_id, const char *folder, bool descending,
                     bool (*each)(const struct artifact_label *file, void *arg), void *arg);
/* The files that have a version which is not just their digest, by path, without the first `offset`.
 * Returns how many. */
struct artifact_version {
    const char *name, *version;
    int64_t size, modified_ms;
    unsigned char sha256[32];
};
unsigned artifact_versions(struct meta_reader *r, struct arena *a, int64_t repo_id, int64_t offset,
                           unsigned limit, struct artifact_version *ret, int64_t *ret_total);

#endif
