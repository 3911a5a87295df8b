/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the guard that corrects what libraft believes of other logs. Only for
 * guard.c, which calls these functions around libraft's own. guard_view.c and guard_members.c implement
 * them for libraft 0.15, and guard_cowsql.c implements them for libraft 0.22. */
#ifndef GUARD_VIEW_H
#define GUARD_VIEW_H

#include "cluster/guard/guard.h"

#ifndef RAFT_VERSION_MINOR
#define GUARD_FOR_0_15 1
/* The rules depend on the layout of this structure. Another size means another libraft. */
_Static_assert(sizeof(struct raft) == 656, "struct raft does not match libraft 0.15.0");
_Static_assert(sizeof(struct raft_progress) == 56, "struct raft_progress is not 0.15.0's");
#else
#define GUARD_FOR_0_15 0
#endif

static inline bool rule(const struct guard *g, enum guard_rule r)
{
    return (g->disabled_rules & (unsigned)r) == 0;
}

/* Rule 25. In libraft 0.22, raft_close frees the leader's state, but the server still says that it leads. */
static inline bool is_leader(const struct guard *g)
{
    return !g->closing && raft_state(g->raft) == RAFT_LEADER;
}

void view_rearm_probes(struct guard *g);                 /* rule 5 */
void view_note_rejection(struct guard *g, raft_id from); /* rule 5: a follower has refused entries */
/* Rules 3, 4, 21 and 22, before and after libraft handles a follower's answer. */
raft_index view_before_result(struct guard *g, struct raft_message *m);
void view_restore_last_stored(struct guard *g, raft_index saved);
/* The guard calls this function before libraft reads a leader's entries or snapshot. If the result is false,
 * the guard drops the message. */
bool view_before_offer(struct guard *g, struct raft_message *m);
/* This function applies rule 15. The log lacks the entries up to `compacted`, and the last entry in the
 * snapshot is `snapshot`. */
void view_skip_compacted(struct guard *g, struct raft_message *m, raft_index compacted, raft_index snapshot);
void view_drop_entries(struct raft_message *m); /* turns an AppendEntries into a heartbeat */
void view_offer_taken(struct guard *g);         /* libraft has accepted the entries or the snapshot */
void view_snapshot_taken(struct guard *g, const struct raft_snapshot *s); /* libraft is about to store it */
void view_before_append(struct guard *g, const struct raft_entry entries[], unsigned count);
void view_before_send(struct guard *g, struct raft_message *m);
void view_ask_again(struct guard *g); /* after rule 3 has held something back */
void view_send_heartbeats(struct guard *g);

/* Rule 27 (guard_votes.c). The last two functions are raft_io's set_term and set_vote. */
bool vote_is_taken(const struct guard *g, const struct raft_request_vote *request);
int vote_store_term(struct guard *g, raft_term term);
int vote_store(struct guard *g, raft_id candidate);

/* These two functions replace the configuration in `to`. */
void view_copy_members(struct raft_configuration *to, const struct raft_configuration *from);
void view_decode_members(struct raft_configuration *to, const struct raft_buffer *from);

/* Rule 14 (guard_members.c). */
const struct raft_entry *view_entry(const struct guard *g, raft_index index); /* NULL: not in the log */
void view_note_snapshot(struct guard *g, const struct raft_snapshot *s);      /* loaded or being stored */
void view_settle_members(struct guard *g); /* takes the configuration from log and snapshot */
/* True: these entries replace our uncommitted configuration. libraft then does not go back to the one
 * before it; call view_settle_members when it has handled them. */
bool view_replaces_members(struct guard *g, const struct raft_append_entries *ae);

#endif
