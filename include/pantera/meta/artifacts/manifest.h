/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of stored manifests, and the names by which people know manifests and tags.
 * A push stores the kind, and a promotion copies it. Other manifests get theirs when the leader reads them
 * (pantera/meta/contents/queue.h), and count as images until then.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_MANIFEST_H
#define PANTERA_META_MANIFEST_H

#include "pantera/base/manifest_kind.h"
#include "pantera/meta.h"

struct image_reference {
    const char *package; /* NULL: the path is neither a tag nor a manifest */
    const char *version; /* the tag or the digest */
    bool is_tag;
};
/* Reads a path in a repository of images. Pure, like the next three. */
struct image_reference image_reference_at(struct arena *a, const char *path);
const char *image_reference_path(struct arena *a, const char *package, const char *version);
/* Turns the path of a tag into "app:1.0", and that of a manifest into "app@sha256:...". Returns other paths
 * unchanged. */
const char *image_path_to_name(struct arena *a, const char *path);
/* The reverse. */
const char *image_name_to_path(struct arena *a, const char *name);

struct manifest_facts {
    const char *kind;    /* NULL: the repository has no such tag or manifest */
    int64_t downloads;   /* of the manifest, by any tag or by its digest */
    bool is_kind_stored; /* otherwise `kind` is a guess */
};
struct manifest_facts manifest_facts_get(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                         const char *package, const char *version);

/* --- for operations --- */

/* These two take the path of a manifest or of one of its tags. `kind` NULL: nothing changes. */
void manifest_kind_set(struct txn *t, int64_t repo_id, const char *path, const char *kind);
const char *manifest_kind_get(struct txn *t, int64_t repo_id, const char *path); /* NULL: not known */
bool repository_hosts_images(struct txn *t, int64_t repo_id);

#endif
