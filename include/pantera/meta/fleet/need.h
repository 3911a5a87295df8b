/* SPDX-License-Identifier: Apache-2.0 */
/* The one question that the registry asks about the fleet: what needs this image? Retention, eviction,
 * collections and manual deletions all ask here. Without agents, the answer is "nothing".
 * Commits: an item "delete" with `unless_needed` fails with PRECONDITION if the leader finds a need.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_FLEET_NEED_H
#define PANTERA_META_FLEET_NEED_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* Both texts are NULL if there is no need. */
struct image_need {
    const char *detail;  /* "in use by Deployment shop/web in prod" */
    const char *summary; /* without names, for callers who may not see the fleet */
};

enum need_scope {
    NEED_REPORTED, /* by the last inventories, however old they are */
    NEED_RECENT,   /* also the images that have recently left an inventory, which a rollback may need */
    NEED_POSSIBLE, /* also every image while an inventory is outdated, and sandbox images */
};

/* `path` is a tag, a manifest, or a proxy's blob or list of referrers. In a proxy, an image's attachments are
 * needed with it. Other files never are: a hosted blob stays as long as a manifest names it. */
struct image_need image_need_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                enum need_scope scope);
/* NEED_RECENT for the manifest at this path, and for its copies under any name in any repository. */
struct image_need image_need_anywhere(struct meta_reader *r, struct arena *a, const char *path);
/* NEED_RECENT for all images in a folder; "" is the whole repository. */
struct image_need image_need_below(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                   const char *folder);
/* The need during a pause: "image retention is paused: agent 'prod' is offline; ...". */
struct image_need image_retention_pause(struct meta_reader *r, struct arena *a);

/* For operations. PRECONDITION: the file is needed. */
enum err needed_image_refuses(struct txn *t, int64_t repo_id, const char *path, enum need_scope scope,
                              struct why *why);

#endif
