/* SPDX-License-Identifier: Apache-2.0 */
/* What stored packages and images consist of: declared dependencies, and the packages that SBOMs list.
 * The leader reads the files in the background (contents_queue.h).
 * Rights:    nothing here filters. Check `repo` and `path` before you show or count a result.
 * Threads:   the reader's. The time grows with the number of results or images, so prefer a pool thread.
 * Ownership: strings are valid until `each` returns. */
#ifndef PANTERA_META_CONTENTS_H
#define PANTERA_META_CONTENTS_H

#include "pantera/meta.h"

/* A version of a package, or an image. An index stands for its platforms, unless they have tags. */
struct contents_holder {
    int64_t repo_id;
    const char *repo, *type, *path;
    const char *name, *version; /* as the artifact has them; the version of a hosted image is its digest */
    bool is_image;
    const char **tags;
    unsigned tag_count;
};

struct contents_match {
    struct contents_holder holder;
    /* True: an SBOM lists the version `versions`. False: the holder may resolve to an affected version,
     * because it depends on the plain range `versions`. */
    bool contains;
    const char *versions;
};
/* Finds the holders of the versions in the plain `range` ("*": all) of a package, which is named as blocks
 * name it (type_family, package_key). A holder comes once for each of its versions or ranges. */
void contents_find(struct meta_reader *r, const char *family, const char *key, const char *range,
                   void (*each)(const struct contents_match *match, void *arg), void *arg);

/* Lists the images without a readable SBOM, and the packages that are unread or unreadable. `reason` is a
 * text for people. */
typedef void contents_unknown_cb(const struct contents_holder *holder, const char *reason, void *arg);
void contents_unknown(struct meta_reader *r, contents_unknown_cb *each, void *arg);

/* False while the cluster has an older version, or the leader has not yet gone through the files from before
 * the upgrade. Both lists can then lack packages. */
bool contents_ready(struct meta_reader *r);

#endif
