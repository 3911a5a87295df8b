/* SPDX-License-Identifier: Apache-2.0 */
/* The rules between clusters that claim the same objects. */
#ifndef REGISTRY_OWNER_DISPUTE_H
#define REGISTRY_OWNER_DISPUTE_H

#include "pantera/registry/owner.h"

/* The markers of other claimants in one listing. */
struct rivals {
    bool found;
    bool has_original; /* one of them does not take itself for a copy */
    int64_t epoch;     /* the highest one */
    int64_t latest_ms;
};
/* Call it for each marker after claim->previous, in the order of names. Updates claim->rival. */
void rivals_note(struct rivals *rivals, struct storage_claim *claim, const char *id, const char *name);

/* A takeover watches the last rival until that has been silent for long enough. */
struct takeover_watch {
    int64_t takeover;
    char rival[MARKER_NAME_SIZE];
    uint64_t until_ms; /* monotonic */
};

enum claim_verdict { VERDICT_RENEW, VERDICT_BECOME_COPY, VERDICT_WAIT };
/* Both change the state and the epoch of the claim. */
enum claim_verdict dispute_evaluate(struct storage_claim *claim, const struct rivals *rivals);
enum claim_verdict takeover_evaluate(struct storage_claim *claim, const struct rivals *rivals,
                                     int64_t takeover, struct takeover_watch *watch);

#endif
