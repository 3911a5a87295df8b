/* SPDX-License-Identifier: Apache-2.0 */
/* What a leader believes of its followers' logs, and they of its own: rules 3, 4, 5, 10, 15 and 30 of
 * guard.h, and early heartbeats. */
#include "cluster/guard/guard_view.h"

#include "cluster/wire.h"

void view_drop_entries(struct raft_message *m)
{
    struct raft_message beat = *m;
    beat.append_entries.entries = NULL;
    beat.append_entries.n_entries = 0;
    wire_message_release(m);
    *m = beat;
}

/* Rule 15. A leader repeats its whole log to a new member until that answers. If the member has taken a
 * snapshot meanwhile, libraft misses entry 1, appends everything again, and crashes. So make a heartbeat of
 * the message, which compares the snapshot's last entry if it has that. */
void view_skip_compacted(struct guard *g, struct raft_message *m, raft_index compacted, raft_index snapshot)
{
    struct raft_append_entries *ae = &m->append_entries;
    if (ae->prev_log_index != 0 || ae->n_entries == 0 || compacted == 0 || !rule(g, GUARD_RULE_REPEAT))
        return;
    if (ae->n_entries >= snapshot) {
        ae->prev_log_index = snapshot;
        ae->prev_log_term = ae->entries[ae->prev_log_index - 1].term;
    }
    view_drop_entries(m);
}

#if GUARD_FOR_0_15

enum { PROBE, PIPELINE }; /* values of raft_progress.state, from libraft's src/progress.h */

static struct raft_progress *progress_of(const struct guard *g, raft_id id)
{
    const struct raft *r = g->raft;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        if (r->configuration.servers[i].id == id)
            return &r->leader_state.progress[i];
    }
    return NULL;
}

static bool said_empty(const struct guard *g, raft_id id)
{
    for (unsigned i = 0; i < g->empty_count; i++) {
        if (g->empty[i] == id)
            return true;
    }
    return g->empty_count == GUARD_MAX_PEERS; /* the list is full: do not correct libraft */
}

/* Rule 5. If a send fails right after an election, libraft resets next_index to match_index +
 * 1 = 1. To libraft, 1 means that the follower's log is empty, so it sends a snapshot even if
 * the leader's log still has all entries. The follower has not answered yet: probe it at the
 * end of the log, and let its answer decide. If it has already answered that its log *is*
 * empty, 1 is right. */
void view_rearm_probes(struct guard *g)
{
    const struct raft *r = g->raft;
    if (r->state != RAFT_LEADER || !rule(g, GUARD_RULE_PROBE))
        return;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        struct raft_progress *p = &r->leader_state.progress[i];
        raft_id id = r->configuration.servers[i].id;
        if (id == r->id || p->state != PROBE || p->next_index != 1 || p->match_index != 0)
            continue;
        if (said_empty(g, id))
            continue;
        p->next_index = raft_last_index(g->raft) + 1;
        g->count.rearmed++;
    }
}

void view_note_rejection(struct guard *g, raft_id id)
{
    if (g->raft->state != RAFT_LEADER || g->led != g->raft->current_term)
        return;
    const struct raft_progress *p = progress_of(g, id);
    if (p != NULL && p->state == PROBE && p->next_index == 1 && p->match_index == 0 && !said_empty(g, id))
        g->empty[g->empty_count++] = id;
}

static raft_index match_with(const struct raft *r, unsigned i, raft_id from, raft_index last)
{
    raft_index match = r->leader_state.progress[i].match_index;
    return r->configuration.servers[i].id == from && match < last ? last : match;
}

/* The highest index that a majority of the voters will have once `from` has acknowledged `last`. */
static raft_index majority_index(const struct raft *r, raft_id from, raft_index last)
{
    raft_index best = 0;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        raft_index candidate = match_with(r, i, from, last);
        unsigned voters = 0, have = 0;
        for (unsigned j = 0; j < r->configuration.n; j++) {
            if (r->configuration.servers[j].role != RAFT_VOTER)
                continue;
            voters++;
            have += match_with(r, j, from, last) >= candidate;
        }
        if (have > voters / 2 && candidate > best)
            best = candidate;
    }
    return best;
}

/* Rule 4. libraft commits only when a majority has *all* entries that the leader has
 * stored, so under steady load nothing commits until the load pauses (fixed in 0.17.1). While
 * libraft handles an acknowledgement, lower last_stored to what the majority has. Returns
 * the value to restore, or 0. */
static raft_index lower_last_stored(struct guard *g, const struct raft_append_entries_result *res,
                                    raft_id from)
{
    struct raft *r = g->raft;
    if (!rule(g, GUARD_RULE_PIPE) || g->own == 0)
        return 0;
    raft_index index = majority_index(r, from, res->last_log_index);
    if (index < g->own || index <= r->commit_index || index >= r->last_stored)
        return 0;
    raft_index saved = r->last_stored;
    r->last_stored = index;
    g->count.piped++;
    return saved;
}

/* Applies rules 3 and 4 to an acknowledgement. Rule 3: an entry of an old term may be stored on a
 * majority and still be overwritten (Raft, figure 8). So until the first entry of our own
 * term is on our disk, an acknowledgement must not commit anything. */
raft_index view_before_result(struct guard *g, struct raft_message *m)
{
    struct raft *r = g->raft;
    struct raft_append_entries_result *res = &m->append_entries_result;
    if (r->state != RAFT_LEADER || res->rejected != 0 || res->term != r->current_term)
        return 0;
    bool own_stored = g->led == r->current_term && g->own != 0 && r->last_stored >= g->own;
    if (own_stored)
        return lower_last_stored(g, res, m->server_id);
    if (rule(g, GUARD_RULE_CLAMP) && res->last_log_index > r->commit_index) {
        res->last_log_index = r->commit_index;
        g->count.clamped++;
        g->held_back = true;
    }
    return 0;
}

/* Ends rule 4 after the call. libraft itself leaves last_stored as it was. */
void view_restore_last_stored(struct guard *g, raft_index saved)
{
    if (saved != 0)
        g->raft->last_stored = saved;
}

/* Rule 30. If our entry at the snapshot's index has a higher term than the snapshot, it was never committed.
 * libraft takes it for a newer copy, keeps it, and confirms the snapshot. So show libraft a term that is
 * higher still, until view_snapshot_taken puts the true one back. */
static void force_snapshot(struct guard *g, struct raft_install_snapshot *snapshot)
{
    raft_term own = guard_term_of(g, snapshot->last_index);
    if (own <= snapshot->last_term || !rule(g, GUARD_RULE_REPLACE))
        return;
    g->snapshot_term = snapshot->last_term;
    snapshot->last_term = own + 1;
}

void view_snapshot_taken(struct guard *g, const struct raft_snapshot *s)
{
    view_offer_taken(g);
    if (g->snapshot_term == 0)
        return;
    ((struct raft_snapshot *)(uintptr_t)s)->term = g->snapshot_term; /* a part of libraft's request */
    g->raft->log.snapshot.last_term = g->snapshot_term;
}

/* Rule 10, for followers. In Raft's figure 2 a follower confirms prevLogIndex and the entries
 * that came with the message, and commits no further than that. libraft 0.15.0 (up to 0.18.1)
 * confirms, and commits up to, the end of its log, where entries of a leader that lost may be
 * left. The new leader then takes them for its own entries, never replaces them, and counts
 * them when it commits. */
bool view_before_offer(struct guard *g, struct raft_message *m)
{
    bool entries = m->type == RAFT_IO_APPEND_ENTRIES;
    struct raft_append_entries *ae = &m->append_entries;
    raft_term term = entries ? ae->term : m->install_snapshot.term;
    if (term < g->raft->current_term)
        return true;
    if (entries)
        view_skip_compacted(g, m, g->raft->log.offset, g->raft->log.snapshot.last_index);
    else
        force_snapshot(g, &m->install_snapshot);
    if (g->heard_term != term) {
        g->heard_term = term;
        g->heard = 0;
    }
    g->offered = entries ? ae->prev_log_index + ae->n_entries : m->install_snapshot.last_index;
    raft_index known = g->heard > g->offered ? g->heard : g->offered;
    if (entries && ae->leader_commit > known && rule(g, GUARD_RULE_HEARD))
        ae->leader_commit = known;
    return true;
}

/* libraft has accepted the message: it confirms it, or begins to write. */
void view_offer_taken(struct guard *g)
{
    if (g->offered > g->heard)
        g->heard = g->offered;
}

void view_before_append(struct guard *g, const struct raft_entry entries[], unsigned count)
{
    view_offer_taken(g);
}

void view_before_send(struct guard *g, struct raft_message *m)
{
    struct raft_append_entries_result *res = &m->append_entries_result;
    if (m->type != RAFT_IO_APPEND_ENTRIES_RESULT || res->rejected != 0)
        return;
    view_offer_taken(g);
    raft_index heard = g->heard_term == res->term ? g->heard : 0;
    if (res->last_log_index > heard && rule(g, GUARD_RULE_HEARD)) {
        res->last_log_index = heard;
        g->count.limited++;
    }
}

/* Followers repeat the acknowledgements that rule 3 has limited when they get a heartbeat. Send one
 * as soon as our own entry is stored, instead of waiting for the next regular one. */
void view_ask_again(struct guard *g)
{
    if (g->held_back && is_leader(g) && g->own != 0 && g->raft->last_stored >= g->own) {
        g->held_back = false;
        g->beat_due = true;
    }
}

/* libraft sends a heartbeat if last_send is long enough ago, so 0 makes one due. Followers in
 * PIPELINE state get only entries that they have not been sent yet. A probe repeats everything from
 * next_index, so hurry it only if there is nothing to repeat. The tick's other duties (check-quorum
 * every election timeout, promotions) depend on time, so one more tick does no harm. */
void view_send_heartbeats(struct guard *g)
{
    struct raft *r = g->raft;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        struct raft_progress *p = &r->leader_state.progress[i];
        if (p->state == PIPELINE || (p->state == PROBE && p->next_index == raft_last_index(r) + 1))
            p->last_send = 0;
    }
    view_rearm_probes(g);
    g->tick(r->io);
}

#endif
