/* SPDX-License-Identifier: Apache-2.0 */
/* Updates the planner's facts (planner.h) where one event changes several of them. */
#include "src/registry/proxy/planner.h"

void facts_note_obstacle(struct member_facts *member, enum obstacle obstacle)
{
    member->obstacle = obstacle;
    if (!obstacle_leaves_owner_open(obstacle) || member->evidence == EVIDENCE_HAS_VERSION)
        return;
    member->evidence = EVIDENCE_UNKNOWN; /* The attempt may have stored an index or a checksum. */
    member->digests.kinds = 0;           /* They are those of an expired copy, if there are any. */
}

void facts_forget_views(struct download_facts *facts)
{
    for (unsigned i = 0; i < facts->member_count; i++)
        facts->members[i].view = (struct member_view){ .stored = STORED_UNKNOWN };
}

void facts_forget_member(struct member_facts *member)
{
    const struct member_facts before = *member;

    *member = (struct member_facts){ .can_fetch = before.can_fetch,
                                     .is_silent = before.is_silent,
                                     .is_stand_in = before.is_stand_in };
    if (before.evidence == EVIDENCE_HAS_VERSION) {
        member->evidence = EVIDENCE_HAS_VERSION;
        member->digests = before.digests;
    }
}
