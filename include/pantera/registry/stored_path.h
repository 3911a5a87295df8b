/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the file at a stored path, for the console, exports, listings and dialects.
 * Rule:     they get the member and the verdict from the planner of downloads (src/registry/proxy/planner.c),
 *           by the stored files and the group's records alone. If an index or an upstream could change the
 *           answer, the format's own download must send the bytes. So nobody gets another member's build.
 * Not here: the caller's permissions and reach, and the node's lease. */
#ifndef PANTERA_REGISTRY_STORED_PATH_H
#define PANTERA_REGISTRY_STORED_PATH_H

#include "pantera/registry.h"
#include "pantera/registry/offer.h"

/* The id of the member whose file the repository of `offers` has at `path`, or 0. It is for descriptions and
 * listings, which also show the files that the policy refuses. Any thread; `scratch` is for its own use. */
int64_t stored_path_holder(struct offers *offers, struct meta_reader *r, struct arena *scratch,
                           const char *path);

enum blocked_descriptors {
    DESCRIPTORS_REFUSED,
    DESCRIPTORS_ALLOWED, /* as for a client; go on with registry_get_as, which judges their bytes */
};
struct stored_path {
    const char *path;
    enum blocked_descriptors descriptors;
    bool takes_withdrawn; /* The caller finds out by itself whether upstream has removed the file. */
};
struct path_holder {
    const struct repo *member;
    /* An earlier proxy may own the version, or upstream has removed the file. Only a download can tell. */
    bool is_in_doubt;
};
/* Finds the repository that has the file. NOT_FOUND. FORBIDDEN: the policy refuses the file that ret->member
 * has. On the loop. */
enum err stored_path_resolve(struct registry *r, struct arena *a, const struct repo *repo,
                             struct stored_path wanted, struct path_holder *ret, struct why *why);

#endif
