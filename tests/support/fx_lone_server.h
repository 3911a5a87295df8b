/* SPDX-License-Identifier: Apache-2.0 */
/* Runs server 1 of three behind the guard, on a disk in memory, with either version of libraft. The test
 * plays the other two servers, and decides when a write ends. */
#ifndef FX_LONE_SERVER_H
#define FX_LONE_SERVER_H

#include "cluster/guard/guard_view.h" /* ahead of cmocka.h, whose fail() is a macro */
#include "cluster/wire.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { HEARTBEAT_MS = 100, ELECTION_MS = 1000, SILENCE_MS = 3 * ELECTION_MS, MOST = 16 };

static struct server {
    struct raft raft;
    struct raft_io io;
    struct raft_fsm fsm;
    struct guard guard;
    raft_time now;
    raft_io_tick_cb tick;
    raft_io_close_cb closed;
    raft_id stored_vote;
    unsigned erased_votes;                /* how often storing a term has erased a vote */
    struct raft_io_append *appends[MOST]; /* these requests wait for the disk */
    unsigned append_count;
    bool is_disk_stalled;
    struct raft_io_snapshot_put *put;
    raft_term put_term;
    struct raft_io_snapshot_get *get;
    struct raft_message sent[MOST]; /* the last message to each server; its pointers are not valid */
} s;

/* --- entries and snapshots --- */

static inline struct raft_configuration members(unsigned count)
{
    static const char *const addresses[] = { "1", "2", "3", "4", "5" };
    struct raft_configuration conf;

    raft_configuration_init(&conf);
    for (unsigned i = 0; i < count; i++)
        check(raft_configuration_add(&conf, i + 1, addresses[i], i < 3 ? RAFT_VOTER : RAFT_SPARE) == 0);
    return conf;
}

static inline struct raft_buffer zeros(void)
{
    return (struct raft_buffer){ raft_calloc(1, 8), 8 };
}

/* `kind` is '.' for a command, or a digit for a configuration with that many members. */
static inline struct raft_entry entry(raft_term term, char kind)
{
    if (kind == '.')
        return (struct raft_entry){ .term = term, .type = RAFT_COMMAND, .buf = zeros() };
    struct raft_entry e = { .term = term, .type = RAFT_CHANGE };
    struct raft_configuration conf = members((unsigned)(kind - '0'));
    check(raft_configuration_encode(&conf, &e.buf) == 0);
    raft_configuration_close(&conf);
    return e;
}

/* --- the disk, the clock and the state machine --- */

static inline int io_init(struct raft_io *io, raft_id id, const char *address)
{
    return 0;
}

static inline void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    cb(io);
}

static inline int io_load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                          raft_index *start_index, struct raft_entry **entries, size_t *count)
{
    *term = *start_index = *count = 1;
    *vote = s.stored_vote;
    *snapshot = NULL;
    *entries = raft_malloc(sizeof **entries);
    **entries = entry(1, '3');
    return 0;
}

static inline int io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    s.tick = tick;
    return 0;
}

static inline int io_set_term(struct raft_io *io, raft_term term)
{
    s.erased_votes += s.stored_vote != 0;
    s.stored_vote = 0;
    return 0;
}

static inline int io_set_vote(struct raft_io *io, raft_id candidate)
{
    s.stored_vote = candidate;
    return 0;
}

static inline int io_truncate(struct raft_io *io, raft_index index)
{
    return 0;
}

static inline int io_append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry entries[],
                            unsigned n, raft_io_append_cb cb)
{
    req->cb = cb;
    s.appends[s.append_count++] = req;
    return 0;
}

static inline int io_snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                                  const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    req->cb = cb;
    s.put = req;
    s.put_term = snapshot->term;
    return 0;
}

static inline int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req,
                                  raft_io_snapshot_get_cb cb)
{
    req->cb = cb;
    s.get = req;
    return 0;
}

static inline raft_time io_time(struct raft_io *io)
{
    return s.now;
}

static inline int io_random(struct raft_io *io, int min, int max)
{
    return min;
}

static inline int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **ret)
{
    return 0;
}

static inline int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *count)
{
    *bufs = raft_malloc(sizeof **bufs);
    **bufs = zeros();
    *count = 1;
    return 0;
}

static inline int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    raft_free(buf->base);
    return 0;
}

static inline int on_send(void *arg, const struct raft_message *m)
{
    s.sent[m->server_id] = *m;
    return 0;
}

static inline void on_fatal(void *arg, const char *what)
{
    fail_msg("%s", what);
}

/* --- server 1, and what the others send to it --- */

/* The disk has term 1, with a vote for `stored_vote` unless that is 0. */
static inline void start_with_vote(unsigned disabled_rules, raft_id stored_vote)
{
    s = (struct server){
        .io = { .version = 2,
                .init = io_init,
                .close = io_close,
                .load = io_load,
                .start = io_start,
                .set_term = io_set_term,
                .set_vote = io_set_vote,
                .truncate = io_truncate,
                .append = io_append,
                .snapshot_put = io_snapshot_put,
                .snapshot_get = io_snapshot_get,
                .time = io_time,
                .random = io_random },
        .fsm = { .version = 1, .apply = fsm_apply, .snapshot = fsm_snapshot, .restore = fsm_restore },
        .stored_vote = stored_vote
    };
#if !GUARD_FOR_0_15
    s.io.capacity = UINT16_MAX;
#endif
    assert_int_equal(raft_init(&s.raft, &s.io, &s.fsm, 1, "1"), 0);
    guard_install(&s.guard, &s.raft, &(struct guard_hooks){ .send = on_send, .fatal = on_fatal });
    s.guard.disabled_rules = disabled_rules;
    raft_set_election_timeout(&s.raft, ELECTION_MS);
    raft_set_heartbeat_timeout(&s.raft, HEARTBEAT_MS);
    raft_set_pre_vote(&s.raft, true);
    assert_int_equal(raft_start(&s.raft), 0);
}

static inline void start(unsigned disabled_rules)
{
    start_with_vote(disabled_rules, 0);
}

static inline void finish_appends(void)
{
    if (s.is_disk_stalled)
        return;
    for (unsigned i = 0; i < s.append_count; i++)
        s.appends[i]->cb(s.appends[i], 0);
    s.append_count = 0;
    guard_flush(&s.guard);
}

static inline void stop(void)
{
    finish_appends();
    raft_close(&s.raft, NULL);
}

static inline void tick_after(raft_time ms)
{
    s.now += ms;
    s.tick(&s.io);
    finish_appends();
}

/* The message passes through our encoding, as every real one does. */
static inline void receive(raft_id from, struct raft_message m)
{
    struct buf b;

    buf_init(&b, WIRE_MESSAGE_MAX);
    assert_true(wire_encode_message(&b, &m) && wire_decode_message(b.data, b.length, from, "peer", &m));
    buf_free(&b);
    guard_receive(&s.guard, &m);
    finish_appends();
}

/* Server 2 leads in `term`, and sends an entry of `entry_term` for each of the `kinds` (see `entry`). */
static inline void offer_of_term(raft_term term, raft_term entry_term, raft_index after, const char *kinds,
                                 raft_index commit)
{
    struct raft_entry entries[MOST];
    unsigned count = (unsigned)strlen(kinds);

    for (unsigned i = 0; i < count; i++)
        entries[i] = entry(entry_term, kinds[i]);
    receive(2, (struct raft_message){ .type = RAFT_IO_APPEND_ENTRIES,
                                      .append_entries = { .term = term,
                                                          .prev_log_index = after,
                                                          .prev_log_term = guard_term_of(&s.guard, after),
                                                          .leader_commit = commit,
                                                          .entries = entries,
                                                          .n_entries = count } });
    for (unsigned i = 0; i < count; i++)
        raft_free(entries[i].buf.base);
}

static inline void offer(raft_term term, raft_index after, const char *kinds, raft_index commit)
{
    offer_of_term(term, term, after, kinds, commit);
}

static inline void answer(raft_id from, raft_index rejected, raft_index last)
{
    receive(from, (struct raft_message){
                      .type = RAFT_IO_APPEND_ENTRIES_RESULT,
                      .append_entries_result = { .term = 2, .rejected = rejected, .last_log_index = last } });
}

static inline void vote(raft_id from, bool pre_vote)
{
    struct raft_request_vote_result result = { .term = 2, .vote_granted = true };

#if GUARD_FOR_0_15
    result.pre_vote = pre_vote ? raft_tribool_true : raft_tribool_false;
#else
    result.pre_vote = pre_vote;
#endif
    receive(from,
            (struct raft_message){ .type = RAFT_IO_REQUEST_VOTE_RESULT, .request_vote_result = result });
}

/* Server 1 becomes the leader of term 2, and appends one entry. */
static inline void elect(void)
{
    tick_after(SILENCE_MS);
    vote(2, true);
    vote(2, false);
    assert_int_equal(raft_state(&s.raft), RAFT_LEADER);
}

/* Server 1 gets entries 2 to 6, and begins to store a snapshot of them. */
static inline void begin_snapshot(void)
{
    raft_set_snapshot_threshold(&s.raft, 5);
    raft_set_snapshot_trailing(&s.raft, 1);
    offer(1, 1, ".....", 6);
    tick_after(1);
    assert_non_null(s.put);
}

static inline void finish_snapshot(void)
{
    check(s.put != NULL);
    s.put->cb(s.put, 0);
}

/* Runs `scenario` in another process, because libraft may crash in it. */
static inline bool survives(void (*scenario)(void), unsigned disabled_rules)
{
    int status;
    pid_t pid = fork();

    if (pid == 0) {
        signal(SIGSEGV, SIG_DFL); /* cmocka's handler would go on with the next test */
        start(disabled_rules);
        scenario();
        _exit(0);
    }
    return waitpid(pid, &status, 0) == pid && status == 0;
}

#endif
