/* SPDX-License-Identifier: Apache-2.0 */
/* The rule that gives each version of a group one owner. */
#include "pantera/registry/version_owner.h"

bool version_claim(struct version_owner *owner, unsigned position, const struct digest_values *digests)
{
    if (version_is_owned_before(owner, position))
        return digests && (digests->kinds & owner->digests.kinds) &&
               !digests_differ(digests, &owner->digests);
    if (!owner->is_known || position < owner->position)
        *owner = (struct version_owner){ .is_known = true, .position = position };
    if (digests && digests->kinds)
        owner->digests = *digests;
    return true;
}
