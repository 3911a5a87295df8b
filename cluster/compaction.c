/* SPDX-License-Identifier: Apache-2.0 */
/* Drops the Raft log's old entries when an erasure is ordered (pantera/meta/erasure.h). They have the rows of
 * purged packages, and a quiet cluster would keep them for months.
 *
 * libraft deletes only whole, closed segments, and only when it stores a snapshot. Storing one also closes
 * the open segment. So this takes two snapshots:
 *
 *     IDLE → CLOSING → WAITING → DROPPING → ERASING → IDLE
 *
 * The replica notes the generation only at the end, so a node that restarts meanwhile begins again. */
#include "cluster/compaction.h"

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/cluster/outbox.h"

enum { ENTRY_EVERY_MS = 500, ENTRIES_FOR_MS = 30000 };

static void state_enter(struct cluster *c, enum compaction_state state)
{
    c->compaction.state = state;
    c->compaction.snapshots_before = atomic_load(&c->f_snapshots);
    c->compaction.entries_until_ms = clock_mono_ms() + ENTRIES_FOR_MS;
}

/* libraft takes a snapshot only after it has applied an entry, so the leader supplies some, also for slower
 * followers. A follower that is later still gets along with the entries of the periodic work. */
static void entries_supply(struct cluster *c)
{
    uint64_t now_ms = clock_mono_ms();

    if (!c->leader || now_ms >= c->compaction.entries_until_ms || now_ms < c->compaction.next_entry_ms)
        return;
    c->compaction.next_entry_ms = now_ms + ENTRY_EVERY_MS;
    guard_append_empty(&c->guard);
}

/* `panterad --restore` replays the entries that the continuous backup lacks. */
static bool backup_needs_entries(struct cluster *c)
{
    struct shipping_report report;

    outbox_status(c, &report);
    return report.state == SHIPPING_WORKS && report.unsafe_since_ms &&
           report.unsafe_since_ms <= c->compaction.closed_ms;
}

/* Only members that are connected count. One that is down fetches a copy of the replica when it returns. */
static bool member_needs_entries(struct cluster *c)
{
    for (const struct peer *p = c->peers; c->leader && p < c->peers + MOST_MEMBERS; p++)
        if (p->up && node_is_member(c, p->id, NULL) && p->applied <= c->compaction.closed_index)
            return true;
    return false;
}

static void dropping_begin_if_safe(struct cluster *c)
{
    uint64_t applied = node_applied(c);

    if (applied <= c->compaction.closed_index || backup_needs_entries(c) || member_needs_entries(c))
        return;
    c->compaction.trailing = (unsigned)(applied - c->compaction.closed_index);
    state_enter(c, COMPACTION_DROPPING);
}

void compaction_step(struct cluster *c)
{
    struct compaction *compaction = &c->compaction;
    bool is_between_erasures =
        compaction->state == COMPACTION_IDLE || compaction->state == COMPACTION_ERASING;

    if (!c->replica.pending_erasure) {
        compaction->state = COMPACTION_IDLE;
    } else if (is_between_erasures && c->replica.pending_erasure != compaction->generation) {
        compaction->generation = c->replica.pending_erasure;
        state_enter(c, COMPACTION_CLOSING);
    } else if (compaction->state == COMPACTION_WAITING) {
        dropping_begin_if_safe(c);
    }
    if (compaction->state == COMPACTION_CLOSING || compaction->state == COMPACTION_DROPPING)
        raft_set_snapshot_threshold(&c->raft, 1);
    if (compaction->state == COMPACTION_DROPPING)
        raft_set_snapshot_trailing(&c->raft, compaction->trailing);
    entries_supply(c);
}

void compaction_snapshot_stored(struct cluster *c)
{
    struct compaction *compaction = &c->compaction;

    if (atomic_load(&c->f_snapshots) == compaction->snapshots_before) /* It began in an earlier state. */
        return;
    if (compaction->state == COMPACTION_CLOSING) {
        compaction->closed_index = raft_last_index(&c->raft);
        compaction->closed_ms = clock_wall_ms();
        state_enter(c, COMPACTION_WAITING);
    } else if (compaction->state == COMPACTION_DROPPING) {
        state_enter(c, COMPACTION_ERASING);
    }
}

int64_t compaction_erasable(const struct cluster *c)
{
    bool is_due = c->compaction.state == COMPACTION_ERASING;

    return is_due && c->replica.pending_erasure == c->compaction.generation ? c->compaction.generation : 0;
}
