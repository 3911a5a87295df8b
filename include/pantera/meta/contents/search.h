/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the holders (holder.h) of many packages at once: add each package, then visit each holder once.
 * Ownership: a search and its hits belong to the arena.
 * Threads:   the reader's; use a pool thread. */
#ifndef PANTERA_META_CONTENTS_SEARCH_H
#define PANTERA_META_CONTENTS_SEARCH_H

#include <jansson.h>

#include "pantera/meta/contents/holder.h"
#include "pantera/meta/policy/block.h"

struct contents_hit {
    const char *family, *package;
    /* True: a document lists the version `versions`. False: the holder may resolve to a wanted version,
     * because it depends on the plain range `versions`. */
    bool contains;
    bool is_group_unknown; /* a document lists the version, but its group is a guess; `contains` is false */
    const char *versions;
};

struct contents_search;
struct contents_search *contents_search_new(struct meta_reader *r, struct arena *a);
/* Adds versions of a package. The object `other_versions`, if not NULL, gets the versions that documents
 * list outside of the range, as keys. */
void contents_search_package(struct contents_search *s, const struct block_subject *wanted,
                             json_t *other_versions);
/* Adds the packages in which scanners have found an advisory. False: no scan names it. */
bool contents_search_advisory(struct contents_search *s, const char *id);

/* The documents with hits, for contents_images_with and contents_packages_with. NULL: there are none. */
const char *contents_search_documents(struct contents_search *s);
/* The different hits in `count` parts of a holder. The list ends with NULL, and belongs to `a`. */
const struct contents_hit *const *contents_search_hits(struct contents_search *s, struct arena *a,
                                                       const struct contents_part *parts, unsigned count);

#endif
