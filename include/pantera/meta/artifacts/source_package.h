/* SPDX-License-Identifier: Apache-2.0 */
/* The source packages from which the binaries of deb, rpm and apk repositories were built. Distributions name
 * their advisories after them. As one text, a source package is "NAME VERSION".
 * Ops:     artifact.commit, artifact.cache and upstream.seen store a binary's source if they have
 *          `built_from`: {package, version, source}. For any other binary, such as a copy or one from before
 *          0.9.0, contents.put stores what the leader has read in the file (meta/contents/queue.h).
 *          The row outlives the file, as its downloads do.
 * Threads: the reader's. */
#ifndef PANTERA_META_SOURCE_PACKAGE_H
#define PANTERA_META_SOURCE_PACKAGE_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct binary_package {
    int64_t repo_id;
    const char *repo; /* NULL: it is deleted */
    const char *key, *version, *source_version;
};
/* Calls `each` for the binaries of a source package in all repositories. Strings are valid until it
 * returns. */
void binaries_each(struct meta_reader *r, const char *family, const char *source,
                   void (*each)(const struct binary_package *binary, void *arg), void *arg);
/* The version of a binary's source package, in the form that can be compared with `range`. */
const char *source_version_for(struct arena *a, const char *range, const char *source_version,
                               const char *binary_version);

bool source_package_is_known(struct meta_reader *r, int64_t repo_id, const char *key, const char *version);
bool file_lacks_source(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path);
/* True until the upgrade is finalized, and the leader has read the binaries from before it. */
bool source_packages_are_pending(struct meta_reader *r);
/* True if a binary that was downloaded before the upgrade has no source package, as when its file is gone. */
bool source_packages_are_missing(struct meta_reader *r, const char *family);

#endif
