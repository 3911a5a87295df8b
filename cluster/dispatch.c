/* SPDX-License-Identifier: Apache-2.0 */
/* Passes each frame to the file that handles its type. */
#include <string.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

/* The term that libraft would store for this message. A pre-vote only proposes one. */
static raft_term message_term(const struct raft_message *m)
{
    switch (m->type) {
    case RAFT_IO_APPEND_ENTRIES: return m->append_entries.term;
    case RAFT_IO_APPEND_ENTRIES_RESULT: return m->append_entries_result.term;
    case RAFT_IO_REQUEST_VOTE: return m->request_vote.pre_vote ? 0 : m->request_vote.term;
    case RAFT_IO_REQUEST_VOTE_RESULT: return m->request_vote_result.term;
    case RAFT_IO_INSTALL_SNAPSHOT: return m->install_snapshot.term;
    default: return m->timeout_now.term;
    }
}

/* Raft tolerates lost messages, so dropping one is always safe. */
static bool node_takes_message(struct cluster *c, const struct raft_message *m)
{
    if (!c->running || c->stop_posted)
        return false;
    /* A transfer starts an election at once. The others would take a leader's wrong replica for the truth. */
    if (m->type == RAFT_IO_TIMEOUT_NOW)
        return history_may_lead(c) && !progress_log_is_blocked(c);
    if (message_term(m) > c->raft.current_term && progress_log_is_blocked(c)) {
        c->progress.ignored_term = message_term(m);
        return false;
    }
    return m->type != RAFT_IO_APPEND_ENTRIES || progress_takes_entries(c);
}

static bool raft_frame(struct cluster *c, int id, const void *data, size_t size)
{
    struct raft_message m;
    struct peer *p = peer_find(c, id);
    if (!p || !wire_decode_message(data, size, (raft_id)id, peer_address(p), &m))
        return false;
    if (node_takes_message(c, &m))
        guard_receive(&c->guard, &m);
    else
        wire_message_release(&m);
    return true;
}

static bool bye_frame(struct cluster *c, int id)
{
    struct peer *p = peer_find(c, id);
    if (p) { /* the peer dropped its lease before it sent BYE */
        p->lease_until_us = 0;
        p->promise_until_us = 0;
        p->leaving = true;
    }
    return true;
}

static bool done_frame(struct cluster *c, int id)
{
    forward_never_run(c, id);
    return true;
}

bool frame_received(struct cluster *c, int id, enum frame_type type, const void *data, size_t size)
{
    if (type == FRAME_REFUSAL) /* It need not come from a member, and is no sign of life. */
        return refusal_received(c, data, size);
    if (!admission_allows(c, id, type))
        return true; /* dropped: it may come from a new member that we do not know yet */
    struct peer *p = peer_find(c, id);
    if (p)
        p->heard_ms = clock_mono_ms();
    switch (type) {
    case FRAME_RAFT: return raft_frame(c, id, data, size);
    case FRAME_PING: return lease_ping(c, id, data, size);
    case FRAME_PONG: return lease_pong(c, id, data, size);
    case FRAME_GRANT: return lease_grant(c, id, data, size);
    case FRAME_APPLIED: return lease_applied(c, id, data, size);
    case FRAME_FORWARD: return forward_received(c, id, data, size);
    case FRAME_RESULT: return forward_result(c, id, data, size);
    case FRAME_JOIN: return members_join(c, id, data, size);
    case FRAME_JOIN_READY: return members_join_ready(c, id, data, size);
    case FRAME_FETCH: return resync_fetch(c, id, data, size);
    case FRAME_FETCH_DATA: return resync_data(c, id, data, size);
    case FRAME_FETCH_END: return resync_end(c, id, data, size);
    case FRAME_FETCH_REFUSED: return resync_refused(c, id);
    case FRAME_BYE: return bye_frame(c, id);
    case FRAME_RELEASE: return lease_released(c, id, data, size);
    case FRAME_DONE: return done_frame(c, id);
    case FRAME_KEYS: return keys_received(c, id, data, size);
    case FRAME_KEYS_KEPT: return keys_kept(c, id, data, size);
    case FRAME_COMPARE: return compare_asked(c, id, data, size);
    case FRAME_DIGEST: return compare_answered(c, id, data, size);
    case FRAME_VERDICT: return verdict_received(c, id, data, size);
    case FRAME_SHIPPED: return outbox_told(c, id, data, size);
    case FRAME_DEPENDENCIES: return dependencies_received(c, id, data, size);
    case FRAME_CRASHED: return quarantine_told(c, id, data, size);
    case FRAME_REFUSAL:
    case FRAME_STREAM:
    case FRAME_PROBE:
    case FRAME_HELLO: break;
    }
    return true; /* an unknown type from a newer version is ignored */
}

void peer_down(struct cluster *c, int id)
{
    struct peer *p = peer_find(c, id);
    if (!p || (p->up && p->accepted))
        return;
    /* If one of the two connections breaks, results may be lost. But a peer that stops on purpose
     * still sends FRAME_DONE on the connection that it dialled, and may close ours before that. */
    if (!p->leaving || !p->accepted)
        forward_peer_down(c, id);
}
