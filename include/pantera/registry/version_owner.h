/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which member of a group may supply a version, for indexes, downloads and `explain` alike.
 * Rule:      a version belongs to the first member that lists it or has stored the file. Another
 *            member may supply it only with the same digest. Callers settle this before they ask the policy,
 *            so a cooldown, a block or an outage can hide a version, but cannot change its bytes.
 *            Once the group has served the version, its owner stays first (recorded_owner.h).
 * Not here:  which names a group asks its upstreams about (src/registry/policy/ownership.c).
 * Threads:   any; this is pure. */
#ifndef PANTERA_REGISTRY_VERSION_OWNER_H
#define PANTERA_REGISTRY_VERSION_OWNER_H

#include "pantera/base/digest.h"

struct version_owner { /* starts as all zeros */
    bool is_known;
    unsigned position;            /* among the group's members */
    struct digest_values digests; /* of the owner's file; of no kind if they are unknown */
};

/* Notes that the member at `position` has the version, and returns whether it may supply it. `digests` are
 * those of its file, or NULL. */
bool version_claim(struct version_owner *owner, unsigned position, const struct digest_values *digests);

static inline bool version_is_owned_before(const struct version_owner *owner, unsigned position)
{
    return owner->is_known && owner->position < position;
}

#endif
