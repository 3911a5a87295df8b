/* SPDX-License-Identifier: Apache-2.0 */
/* Tells followers of a commit at once, with as few messages as possible.
 *
 * A write is acknowledged only when the followers have applied it (the fence in batch.c). libraft would tell
 * them of the commit with its next message, which may be two heartbeats away, so the leader sends an early
 * heartbeat. Raft answers every heartbeat, but this answer only repeats what the follower has just confirmed.
 * It would wake the leader once more for each write, so the follower leaves it out. */
#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"

/* A follower that has not stored an entry learns nothing from a notice of its commit, so the notice waits. */
void commit_notice_send(struct cluster *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    raft_index commit = node_applied(c);
    bool is_due = false;

    for (unsigned i = 0; i < conf->n; i++) {
        struct peer *p = peer_find(c, (int)conf->servers[i].id);
        if (!p || p->id == c->options->id || p->told_commit >= commit || p->applied >= commit ||
            guard_match_index(&c->guard, i) < commit)
            continue;
        p->told_commit = commit;
        is_due = true;
    }
    if (is_due)
        guard_heartbeat_now(&c->guard);
}

/* Raft tolerates the loss of any message. Regular heartbeats are still answered, because they are further
 * apart than the time for which a confirmation counts as recent. */
bool confirmation_is_repeated(struct confirmation *last, const struct raft_message *m, unsigned heartbeat_ms)
{
    const struct raft_append_entries_result *result = &m->append_entries_result;

    if (m->type != RAFT_IO_APPEND_ENTRIES_RESULT)
        return false;
    uint64_t now_us = clock_mono_us(), recent_us = (uint64_t)heartbeat_ms * 1000 / 4;
    if (result->rejected) {
        *last = (struct confirmation){ 0 };
        return false;
    }
    if (result->term == last->term && result->last_log_index == last->index &&
        now_us - last->sent_us < recent_us)
        return true;
    *last = (struct confirmation){ .term = result->term, .index = result->last_log_index, .sent_us = now_us };
    return false;
}
