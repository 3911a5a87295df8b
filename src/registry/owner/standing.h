/* SPDX-License-Identifier: Apache-2.0 */
/* What renewal.c needs of the check at a node's start. On the loop of the periodic work. */
#ifndef REGISTRY_OWNER_STANDING_H
#define REGISTRY_OWNER_STANDING_H

#include "pantera/registry/owner.h"

/* True if a rival's marker would be no news: a takeover decides about the claim, or the cluster already runs
 * as a copy beside that rival. */
bool claim_is_decided(const struct storage_claim *claim, struct takeover takeover);
/* True if this node has not yet seen, since its start, that the claim is free of a later history. */
bool standing_is_open(const char *claim_id);
bool standing_idle(void);

#endif
