/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the rules of guard.h.
 *
 * Ticks, messages and finished writes reach libraft between enter() and leave(), so the guard knows
 * when libraft is running. Whatever must not run inside libraft (the barrier of a new term, an
 * early heartbeat, the caller's hooks) runs in leave(). Most rules read and write members of
 * `struct raft`, so guard_view.h has one implementation for each version of libraft. */
#include "cluster/guard/guard.h"
#include "pantera/base/clock.h"

#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/guard/guard_view.h"
#include "cluster/wire.h"

static struct guard *guard_of(const struct raft_io *io)
{
    const struct raft *r = io->data;
    return r->data;
}

static void fatal(struct guard *g, const char *what)
{
    g->hooks.fatal(g->hooks.arg, what);
}

static void fatal_status(struct guard *g, const char *what, int status)
{
    char text[256];
    snprintf(text, sizeof text, "%s: %s (%d)", what, raft_strerror(status), status);
    fatal(g, text);
}

static raft_term current_term(const struct guard *g)
{
#if GUARD_FOR_0_15
    return g->raft->current_term;
#else
    return raft_current_term(g->raft);
#endif
}

static raft_index applied(const struct guard *g)
{
    return g->hooks.applied != NULL ? g->hooks.applied(g->hooks.arg) : raft_last_applied(g->raft);
}

static void resume_snapshot(struct guard *g);
static void delay_revived_entries(struct guard *g, struct raft_message *m);

/* ---- in and out of libraft ---- */

static void on_barrier(struct raft_barrier *req, int status)
{
    struct guard *g = req->data;
    g->barrier_busy = false; /* with any status, also LEADERSHIPLOST */
}

static int barrier_append(struct guard *g)
{
    view_rearm_probes(g);
    g->barrier.data = g;
    g->barrier_busy = true;
    int rv = raft_barrier(g->raft, &g->barrier, on_barrier);
    if (rv != 0)
        g->barrier_busy = false;
    return rv;
}

/* Rule 13. If there is only one voter, libraft (also 0.18.1) makes it the leader of the term that it
 * already has. Members without a vote may hold entries of this term that the leader has lost in a crash.
 * They would take its new entries with the same index and term for the ones they have. */
static void begin_own_term(struct guard *g)
{
    struct raft *r = g->raft;
    unsigned voters = 0;
    for (unsigned i = 0; i < r->configuration.n; i++)
        voters += r->configuration.servers[i].role == RAFT_VOTER;
    if (voters != 1 || !rule(g, GUARD_RULE_TERM))
        return;
    if (r->io->set_term(r->io, r->current_term + 1) || r->io->set_vote(r->io, r->id))
        return; /* rule 1 has reported it */
    r->current_term++;
    r->voted_for = r->id;
}

/* Rule 2. A leader cannot commit anything before it has an entry of its own term, and 0.15.0 does
 * not append one. */
static void open_term(struct guard *g)
{
    if (!is_leader(g) || g->led == current_term(g))
        return;
    begin_own_term(g);
    g->own = 0;
    g->held_back = false;
    g->empty_count = 0;
    if (!rule(g, GUARD_RULE_BARRIER)) {
        g->led = current_term(g);
        return;
    }
    check(!g->barrier_busy); /* libraft calls on_barrier when a leader steps down */
    raft_index index = raft_last_index(g->raft) + 1;
    int rv = barrier_append(g);
    if (rv == RAFT_NOTLEADER)
        return; /* a transfer of an earlier term has not expired yet: try again at the next tick */
    if (rv != 0) {
        fatal_status(g, "cannot append the first Raft log entry of the new term", rv);
        return;
    }
    g->led = current_term(g);
    g->own = index;
}

static void look_at_state(struct guard *g)
{
    if (g->started && !g->closing && raft_state(g->raft) == RAFT_UNAVAILABLE) {
        char text[RAFT_ERRMSG_BUF_SIZE + 32];
        snprintf(text, sizeof text, "libraft gave up: %s", raft_errmsg(g->raft));
        fatal(g, text);
    }
}

static void enter(struct guard *g)
{
    g->depth++;
}

static void beat(struct guard *g)
{
    g->beat_due = false;
    if (is_leader(g))
        view_send_heartbeats(g);
}

/* At the end of the outermost call, runs what had to wait. `depth` stays above 0 meanwhile, because
 * the hooks may call libraft (raft_apply, a heartbeat), and that must not start all this again. */
static void leave(struct guard *g)
{
    if (g->depth == 1 && g->started && !g->closing) {
        open_term(g);
        view_ask_again(g);
        if (g->beat_due)
            beat(g);
        look_at_state(g);
        if (g->hooks.after != NULL)
            g->hooks.after(g->hooks.arg);
    }
    g->depth--;
}

/* Rule 29. The snapshot brings other members, but a candidate or leader has arrays for the old ones. */
static bool is_installing(const struct guard *g)
{
    return g->putting && g->installing && rule(g, GUARD_RULE_INSTALL);
}

static void on_tick(struct raft_io *io)
{
    struct guard *g = guard_of(io);
    guard_flush(g);
    enter(g);
    /* Rule 14: libraft ignores a configuration whose write ends when the server is a candidate. */
    bool is_changing = raft_state(g->raft) == RAFT_FOLLOWER && g->changes_writing;
    bool is_held = !is_leader(g) && g->hooks.may_campaign != NULL && !g->hooks.may_campaign(g->hooks.arg);
    if (!is_changing && !is_held && !is_installing(g)) {
        view_rearm_probes(g);
        g->tick(io);
    }
    leave(g);
}

static void on_message(struct guard *g, struct raft_message *m)
{
    raft_id from = m->server_id;
    bool is_result = m->type == RAFT_IO_APPEND_ENTRIES_RESULT;
    bool rejected = is_result && m->append_entries_result.rejected != 0;
    bool is_offer = m->type == RAFT_IO_APPEND_ENTRIES || m->type == RAFT_IO_INSTALL_SNAPSHOT;
    if (is_offer && !view_before_offer(g, m)) {
        wire_message_release(m);
        return;
    }
    enter(g);
    view_rearm_probes(g);
    raft_index saved = is_result ? view_before_result(g, m) : 0;
    bool replaces = m->type == RAFT_IO_APPEND_ENTRIES && view_replaces_members(g, &m->append_entries);
    g->recv(g->raft->io, m);
    if (replaces)
        view_settle_members(g);
    g->offered = 0;
    g->snapshot_term = 0;
    view_restore_last_stored(g, saved);
    if (rejected)
        view_note_rejection(g, from);
    leave(g);
}

/* Rule 12. "A server grants its vote by its log alone, not by its configuration" (Raft dissertation,
 * 4.1). libraft (also 0.18.1) refuses unless its own log says that it is a voter. If a leader of one
 * makes a second member a voter and stops before that member has stored this, the leader needs this
 * vote to lead again, and would never get it. */
static struct raft_server *without_vote(const struct guard *g)
{
    const struct raft *r = g->raft;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        struct raft_server *s = &r->configuration.servers[i];
        if (s->id == r->id && s->role != RAFT_VOTER)
            return s;
    }
    return NULL;
}

/* libraft denies its vote while it remembers a leader, and forgets a leader only by campaigning. A follower
 * whose campaign the caller holds back would therefore keep the others from electing anybody. */
static bool remembers_silent_leader(const struct guard *g)
{
    struct raft *r = g->raft;
    return raft_state(r) == RAFT_FOLLOWER && g->hooks.may_campaign != NULL &&
           !g->hooks.may_campaign(g->hooks.arg) &&
           r->io->time(r->io) - r->election_timer_start >= r->election_timeout;
}

static void on_vote_asked(struct guard *g, struct raft_message *m)
{
    struct raft_server *self = rule(g, GUARD_RULE_VOTE) ? without_vote(g) : NULL;
    if (vote_is_taken(g, &m->request_vote))
        return;
    if (g->hooks.may_vote != NULL && !g->hooks.may_vote(g->hooks.arg, &m->request_vote))
        return;
    if (remembers_silent_leader(g))
        m->request_vote.disrupt_leader = true;
    int role = self != NULL ? self->role : 0;
    if (self != NULL) {
        self->role = RAFT_VOTER;
        m->request_vote.disrupt_leader = true; /* only voters notice that their leader is gone */
    }
    enter(g);
    g->recv(g->raft->io, m);
    if (self != NULL)
        self->role = role;
    leave(g);
}

static void on_recv(struct raft_io *io, struct raft_message *m)
{
    struct guard *g = guard_of(io);
    if (m->type == RAFT_IO_TIMEOUT_NOW && g->changes_writing && rule(g, GUARD_RULE_MEMBERS))
        return; /* as in on_tick; the leader's transfer expires */
    if (m->type == RAFT_IO_TIMEOUT_NOW && is_installing(g))
        return;
    if (m->type == RAFT_IO_APPEND_ENTRIES)
        delay_revived_entries(g, m);
    if (m->type == RAFT_IO_REQUEST_VOTE)
        on_vote_asked(g, m);
    else
        on_message(g, m);
}

void guard_receive(struct guard *g, struct raft_message *message)
{
    if (!g->started || g->closing) {
        wire_message_release(message);
        return;
    }
    on_recv(g->raft->io, message);
}

/* ---- the methods of raft_io ---- */

static int guarded_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct guard *g = guard_of(io);
    g->tick = tick;
    g->recv = recv;
    g->vote = (struct guard_vote){ .term = g->raft->current_term, .candidate = g->raft->voted_for };
    view_settle_members(g);
    int rv = g->inner.start(io, msecs, on_tick, on_recv);
    if (rv == 0)
        g->started = true;
    return rv;
}

/* Rule 16. libraft (also 0.18.1) answers a pre-vote with the term of the request, even if it refuses because
 * its own term is higher. The candidate then never learns that term (Raft, figure 2: "currentTerm, for
 * candidate to update itself"). If only this candidate has a complete log, nobody is ever elected. */
static void tell_higher_term(const struct guard *g, struct raft_message *m)
{
    struct raft_request_vote_result *result = &m->request_vote_result;
    if (m->type == RAFT_IO_REQUEST_VOTE_RESULT && !result->vote_granted && result->term < current_term(g) &&
        rule(g, GUARD_RULE_REFUSAL))
        result->term = current_term(g);
}

static int guarded_send(struct raft_io *io, struct raft_io_send *req, const struct raft_message *message,
                        raft_io_send_cb cb)
{
    struct guard *g = guard_of(io);
    struct raft_message m = *message;
    if (g->closing)
        return RAFT_CANCELED;
    view_before_send(g, &m);
    tell_higher_term(g, &m);
    if (g->hooks.send == NULL)
        return g->inner.send(io, req, &m, cb);
    int status = g->hooks.send(g->hooks.arg, &m);
    req->cb = cb;
    if (cb == NULL) /* TimeoutNow: nobody waits */
        return 0;
    if (g->sent_count == g->sent_room) {
        size_t room = g->sent_room == 0 ? 64 : 2 * g->sent_room;
        struct guard_sent *more = realloc(g->sent, room * sizeof *more);
        if (more == NULL) {
            fatal(g, "out of memory");
            return RAFT_NOMEM;
        }
        g->sent = more;
        g->sent_room = room;
    }
    g->sent[g->sent_count++] = (struct guard_sent){ req, status };
    return 0;
}

static void complete_sends(struct guard *g, bool canceled)
{
    /* The callbacks only release memory. If one did start a send, it would wait
     * for the next flush. */
    size_t count = g->sent_count;
    for (size_t i = 0; i < count; i++) {
        struct guard_sent s = g->sent[i];
        s.req->cb(s.req, canceled ? RAFT_CANCELED : s.status);
    }
    g->sent_count -= count;
    if (g->sent_count > 0)
        memmove(g->sent, g->sent + count, g->sent_count * sizeof *g->sent);
}

void guard_flush(struct guard *g)
{
    if (g->depth > 0)
        return;
    g->depth++;
    complete_sends(g, false);
    resume_snapshot(g);
    g->depth--;
    /* A single voter leads before its first tick, and a hook may have asked for a heartbeat. */
    if (g->started && !g->closing && (g->beat_due || (is_leader(g) && g->led != current_term(g)))) {
        enter(g);
        leave(g);
    }
}

/* Rule 11. The disk code of 0.15.0 may call the close callback several times, once more for
 * each of its threads that ends late, and raft would free its memory each time. So pass on
 * only the first call. */
static void on_io_closed(struct raft_io *io)
{
    struct guard *g = guard_of(io);
    raft_io_close_cb cb = g->closed;

    g->closed = NULL;
    raft_configuration_close(&g->snapshot_members);
    raft_configuration_init(&g->snapshot_members);
    if (cb)
        cb(io);
}

static void guarded_close(struct raft_io *io, raft_io_close_cb cb)
{
    struct guard *g = guard_of(io);
    g->closing = true;
    g->closed = cb;
    complete_sends(g, true);
    resume_snapshot(g);
    free(g->sent);
    g->sent = NULL;
    g->sent_count = g->sent_room = 0;
    g->inner.close(io, on_io_closed);
}

struct guarded_append {
    struct guarded_append *next;
    struct raft_io_append req;
    struct raft_io_append *outer;
    raft_io_append_cb cb;
    struct guard *guard;
    uint64_t began_us;
    size_t bytes;
    unsigned changes;
    raft_index last_index;
    raft_term last_term;
};

/* Rule 28. One leader can replace an entry, and the next one can bring it back (Raft, figure 8). libraft
 * counts references by index and term, so it confuses the two copies if a send or a write still uses the
 * first. Sends can end now. During such a write, the message becomes a heartbeat, and the leader retries. */
static void delay_revived_entries(struct guard *g, struct raft_message *m)
{
    if (m->append_entries.n_entries == 0 || !rule(g, GUARD_RULE_REVIVE))
        return;
    guard_flush(g);
    for (const struct guarded_append *a = g->appends; a != NULL; a = a->next) {
        bool is_replaced = guard_term_of(g, a->last_index) != a->last_term;
        if (is_replaced && m->append_entries.entries[0].term <= a->last_term) {
            view_drop_entries(m);
            return;
        }
    }
}

static void append_begin(struct guard *g, struct guarded_append *a)
{
    *g->appends_tail = a;
    g->appends_tail = &a->next;
    g->appending_bytes += a->bytes;
    g->changes_writing += a->changes;
}

static void append_end(struct guard *g, struct guarded_append *a)
{
    struct guarded_append **link = &g->appends;
    while (*link != a)
        link = &(*link)->next;
    *link = a->next;
    if (a->next == NULL)
        g->appends_tail = link;
    g->appending_bytes -= a->bytes;
    g->changes_writing -= a->changes;
    if (g->appends == NULL)
        g->truncating = false; /* every truncation is followed by an append, which waits for it */
    free(a);
}

uint64_t guard_append_age_us(const struct guard *g)
{
    return g->appends != NULL ? clock_mono_us() - g->appends->began_us : 0;
}

/* Rule 1. After a failed write 0.15.0 continues, as leader or follower, with log entries that are
 * not on its disk. */
static void on_appended(struct raft_io_append *req, int status)
{
    struct guarded_append *a = req->data;
    struct raft_io_append *outer = a->outer;
    raft_io_append_cb cb = a->cb;
    struct guard *g = a->guard;
    g->last_append_us = clock_mono_us() - a->began_us;
    histogram_add(&g->write_times, g->last_append_us);
    append_end(g, a);
    if (status != 0 && status != RAFT_CANCELED && rule(g, GUARD_RULE_DISK))
        fatal_status(g, "writing the log failed", status);
    enter(g);
    cb(outer, status);
    leave(g);
}

static int guarded_append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry entries[],
                          unsigned n, raft_io_append_cb cb)
{
    struct guard *g = guard_of(io);
    for (unsigned i = 0; i < n && rule(g, GUARD_RULE_DISK); i++) {
        /* libraft pads entries to 8 on disk and on its wire, but does not count
         * the padding. */
        if (entries[i].buf.len % 8 != 0)
            fatal(g, "the length of a Raft log entry is not a multiple of 8");
    }
    struct guarded_append *a = malloc(sizeof *a);
    if (a == NULL) {
        fatal(g, "out of memory");
        return RAFT_NOMEM;
    }
    view_before_append(g, entries, n);
    *a = (struct guarded_append){ .outer = req, .cb = cb, .guard = g, .began_us = clock_mono_us() };
    a->req.data = a;
    a->last_index = raft_last_index(g->raft);
    a->last_term = entries[n - 1].term;
    for (unsigned i = 0; i < n; i++) {
        a->bytes += entries[i].buf.len;
        a->changes += entries[i].type == RAFT_CHANGE;
    }
    append_begin(g, a);
    int rv = g->inner.append(io, &a->req, entries, n, on_appended);
    if (rv == 0)
        return 0;
    append_end(g, a);
    if (rule(g, GUARD_RULE_DISK))
        fatal_status(g, "writing the log failed", rv);
    return rv;
}

/* Rule 1. If the successor in a transfer cannot store its term or its vote, 0.15.0 mistakes its state for
 * a follower's, and frees an invalid pointer. */
static int election_stored(struct guard *g, int status)
{
    if (status != 0 && rule(g, GUARD_RULE_DISK))
        fatal_status(g, "cannot write the Raft term and vote to the data folder", status);
    return status;
}

static int guarded_set_term(struct raft_io *io, raft_term term)
{
    struct guard *g = guard_of(io);
    return election_stored(g, vote_store_term(g, term));
}

static int guarded_set_vote(struct raft_io *io, raft_id id)
{
    struct guard *g = guard_of(io);
    return election_stored(g, vote_store(g, id));
}

#if GUARD_FOR_0_15

/* Rule 6. The disk code of 0.15.0 loses the second of two barriers. A truncation while a snapshot
 * is being stored is lost with it, and the next start finds segments that contradict the snapshot.
 * The check of `depth` selects libraft's own truncations, which happen while it handles a
 * message. The disk code may also clear its log to install a snapshot: that is harmless. */
static int guarded_truncate(struct raft_io *io, raft_index index)
{
    struct guard *g = guard_of(io);
    if (g->putting && g->depth > 0 && rule(g, GUARD_RULE_TRUNCATE))
        fatal(g, "cannot truncate the log while a snapshot is being stored");
    if (g->depth > 0)
        g->truncating = true;
    return g->inner.truncate(io, index);
}

static void on_put(struct raft_io_snapshot_put *req, int status)
{
    struct raft *r = (struct raft *)((char *)req - offsetof(struct raft, snapshot.put));
    struct guard *g = r->data;
    g->putting = false;
    if (status != 0 && status != RAFT_CANCELED && rule(g, GUARD_RULE_DISK))
        fatal_status(g, "storing a snapshot failed", status);
    enter(g);
    g->put_cb(req, status);
    if (g->installing && !g->closing)
        view_settle_members(g);
    leave(g);
}

static int guarded_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                       const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    struct guard *g = guard_of(io);
    g->installing = trailing == 0; /* it is the leader's snapshot */
    if (g->installing)
        view_snapshot_taken(g, snapshot);
    view_note_snapshot(g, snapshot);
    g->put_cb = cb;
    g->putting = true;
    int rv = g->inner.snapshot_put(io, trailing, req, snapshot, on_put);
    if (rv != 0)
        g->putting = false;
    return rv;
}

/* libraft 0.15 takes a snapshot only right after fsm.apply, when the state machine has not finished that
 * entry yet. So the rest of the snapshot, which begins with fsm.snapshot_async, waits here. */
static int guarded_async_work(struct raft_io *io, struct raft_io_async_work *req, raft_io_async_work_cb cb)
{
    struct guard *g = guard_of(io);
    g->snapshot_work.req = req;
    g->snapshot_work.cb = cb;
    g->snapshot_work.index = raft_last_applied(g->raft);
    return 0;
}

static void resume_snapshot(struct guard *g)
{
    struct raft_io_async_work *req = g->snapshot_work.req;
    if (req == NULL || (!g->closing && applied(g) < g->snapshot_work.index))
        return;
    g->snapshot_work.req = NULL;
    int status = g->closing ? RAFT_CANCELED : g->inner.async_work(g->raft->io, req, g->snapshot_work.cb);
    if (status != 0)
        g->snapshot_work.cb(req, status);
}

static int guarded_load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                        raft_index *start_index, struct raft_entry **entries, size_t *count)
{
    struct guard *g = guard_of(io);
    int rv = g->inner.load(io, term, vote, snapshot, start_index, entries, count);
    if (rv == 0 && *snapshot)
        view_note_snapshot(g, *snapshot);
    return rv;
}

static int look_for_libraft(struct dl_phdr_info *info, size_t size, void *arg)
{
    const char *slash = strrchr(info->dlpi_name, '/');
    const char *name = slash != NULL ? slash + 1 : info->dlpi_name;
    if (strncmp(name, "libraft.so", 10) != 0)
        return 0;
    *(bool *)arg = strcmp(name, "libraft.so.2") == 0 || strncmp(name, "libraft.so.2.", 13) == 0;
    return 1;
}

static void interpose_disk(struct guard *g, struct raft_io *io)
{
    bool known = false;
    dl_iterate_phdr(look_for_libraft, &known);
    if (!known)
        fatal(g, "this program requires libraft.so.2, but a different libraft was loaded");
    io->load = guarded_load;
    io->truncate = guarded_truncate;
    io->snapshot_put = guarded_put;
    io->async_work = guarded_async_work;
}

#else

static void resume_snapshot(struct guard *g)
{
}

static void interpose_disk(struct guard *g, struct raft_io *io)
{
}

#endif

/* ---- what callers use ---- */

void guard_prepare_io(struct raft_io *io)
{
    if (io->version < 2)
        io->version = 2;
}

void guard_install(struct guard *g, struct raft *r, const struct guard_hooks *hooks)
{
    memset(g, 0, sizeof *g);
    g->raft = r;
    g->hooks = *hooks;
    g->inner = *r->io;
    g->appends_tail = &g->appends;
    r->data = g;
    r->io->start = guarded_start;
    r->io->close = guarded_close;
    r->io->send = guarded_send;
    r->io->append = guarded_append;
    r->io->set_term = guarded_set_term;
    r->io->set_vote = guarded_set_vote;
    interpose_disk(g, r->io);
}

void guard_started(struct guard *g)
{
    enter(g);
    leave(g);
}

void guard_before_apply(struct guard *g)
{
    view_rearm_probes(g);
}

void guard_heartbeat_now(struct guard *g)
{
    if (!g->started || !is_leader(g))
        return;
    g->beat_due = true;
    if (g->depth == 0) {
        enter(g);
        leave(g);
    }
}

void guard_append_empty(struct guard *g)
{
    if (guard_own_index(g) == 0 || g->barrier_busy)
        return;
    int rv = barrier_append(g);
    if (rv != 0 && rv != RAFT_NOTLEADER)
        fatal_status(g, "cannot append an empty Raft log entry", rv);
}

raft_index guard_match_index(const struct guard *g, unsigned i)
{
#if GUARD_FOR_0_15
    const struct raft *r = g->raft;
    return is_leader(g) && i < r->configuration.n ? r->leader_state.progress[i].match_index : 0;
#else
    raft_index index = 0;
    raft_id id = g->raft->configuration.servers[i].id;
    return is_leader(g) && raft_match_index(g->raft, id, &index) == 0 ? index : 0;
#endif
}

raft_term guard_term_of(const struct guard *g, raft_index index)
{
#if GUARD_FOR_0_15
    const struct raft_log *log = &g->raft->log;
    const struct raft_entry *entry = view_entry(g, index);
    if (entry)
        return entry->term;
    if (index != 0 && index == log->snapshot.last_index)
        return log->snapshot.last_term;
#else
    const struct raft_trail *trail = &g->raft->trail; /* has the last index of each term, in order */
    if (index != 0 && index == trail->snapshot.index)
        return trail->snapshot.term;
    for (unsigned i = trail->front; index > trail->offset && i != trail->back; i = (i + 1) % trail->size)
        if (index <= trail->records[i].index)
            return trail->records[i].term;
#endif
    return 0;
}

raft_index guard_own_index(const struct guard *g)
{
    return is_leader(g) && g->led == current_term(g) ? g->own : 0;
}

bool guard_own_applied(const struct guard *g)
{
    raft_index own = guard_own_index(g);
    return own != 0 && applied(g) >= own;
}

bool guard_snapshot_allowed(const struct guard *g)
{
    /* libraft 0.15 puts its current configuration into a snapshot, committed or not. libraft 0.22 puts
     * the committed one there, which can be older or newer than the snapshot. */
    const struct raft *r = g->raft;
#if !GUARD_FOR_0_15
    if (r->configuration_committed_index > r->last_applied && rule(g, GUARD_RULE_CONFIG))
        return false;
    if (applied(g) < r->last_applied) /* libraft 0.22 asks again after its next event */
        return false;
#endif
    return r->configuration_uncommitted_index == 0 || !rule(g, GUARD_RULE_CONFIG);
}

/* Rule 9. libraft returns these errors before it changes anything. After any other error 0.15.0
 * still points to a request or a configuration that it has released. */
static int changed(struct guard *g, const char *what, int rv)
{
    switch (rv) {
    case 0:
    case RAFT_NOTLEADER:
    case RAFT_CANTCHANGE:
    case RAFT_NOTFOUND:
    case RAFT_BADROLE:
    case RAFT_BADID:
    case RAFT_DUPLICATEID:
    case RAFT_DUPLICATEADDRESS: return rv;
    default:
        if (rule(g, GUARD_RULE_CHANGE))
            fatal_status(g, what, rv);
        return rv;
    }
}

int guard_add(struct guard *g, struct raft_change *req, raft_id id, const char *address, raft_change_cb cb)
{
    view_rearm_probes(g);
    return changed(g, "adding a member failed", raft_add(g->raft, req, id, address, cb));
}

int guard_remove(struct guard *g, struct raft_change *req, raft_id id, raft_change_cb cb)
{
    view_rearm_probes(g);
    return changed(g, "removing a member failed", raft_remove(g->raft, req, id, cb));
}

int guard_assign(struct guard *g, struct raft_change *req, raft_id id, int role, raft_change_cb cb)
{
    view_rearm_probes(g);
    return changed(g, "cannot change a member's Raft role", raft_assign(g->raft, req, id, role, cb));
}

int guard_transfer(struct guard *g, raft_id id, raft_transfer_cb cb)
{
    if (!is_leader(g))
        return RAFT_NOTLEADER;
    g->transfer.data = g;
    return raft_transfer(g->raft, &g->transfer, id, cb);
}
