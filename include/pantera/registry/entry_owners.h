/* SPDX-License-Identifier: Apache-2.0 */
/* Applies version_owner.h to the entries of the indexes that a group merges.
 * Use:     `compose` claims each entry in the order of the sources, before it asks the policy about it.
 * Threads: for `compose`. */
#ifndef PANTERA_REGISTRY_ENTRY_OWNERS_H
#define PANTERA_REGISTRY_ENTRY_OWNERS_H

#include "pantera/registry/document.h"

struct claimed_entry {
    const char *package; /* only in a catalog */
    const char *version;
    const char *unit; /* what has one owner, if that is not the version: a wheel, or a platform's build */
    /* Of the entry's file, or NULL. In a catalog, the path may begin at any folder above the index. */
    const char *path;
    const struct digest_values *digests;
    bool is_whole_version; /* Another member's file is a rival even under another path. */
};

/* False: another member owns the entry, so the result must not list it. `owners` is
 * document_request.owners, and may be NULL. */
bool entry_claim(struct entry_owners *owners, const struct document_source *source,
                 const struct claimed_entry *entry);

#endif
