/* SPDX-License-Identifier: Apache-2.0 */
/* These tests check the rules for libraft 0.22 (cluster/guard/guard_cowsql.c). They run server 1 of three on
 * a disk in memory, and play the other two. The test of a numbered rule also shows the defect without it. */
#include "cluster/guard/guard.h" /* ahead of cmocka.h, whose fail() is a macro */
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

enum { HEARTBEAT_MS = 100, ELECTION_MS = 1000, MOST = 16 };

static struct server {
    struct raft raft;
    struct raft_io io;
    struct raft_fsm fsm;
    struct guard guard;
    raft_time now;
    raft_io_tick_cb tick;
    raft_io_close_cb closed;
    struct raft_io_append *appends[MOST]; /* these requests wait for the disk */
    unsigned append_count;
    struct raft_io_snapshot_put *put;
    struct raft_io_snapshot_get *get;
    struct raft_message sent[MOST]; /* the last message to each server; its pointers are not valid */
} s;

/* --- entries and snapshots --- */

static struct raft_configuration members(unsigned count)
{
    static const char *const addresses[] = { "1", "2", "3", "4", "5" };
    struct raft_configuration conf;

    raft_configuration_init(&conf);
    for (unsigned i = 0; i < count; i++)
        check(raft_configuration_add(&conf, i + 1, addresses[i], i < 3 ? RAFT_VOTER : RAFT_SPARE) == 0);
    return conf;
}

static struct raft_buffer zeros(void)
{
    return (struct raft_buffer){ raft_calloc(1, 8), 8 };
}

/* `kind` is '.' for a command, or a digit for a configuration with that many members. */
static struct raft_entry entry(raft_term term, char kind)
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

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    cb(io);
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                   raft_index *start_index, struct raft_entry **entries, size_t *count)
{
    *term = *start_index = *count = 1;
    *vote = 0;
    *snapshot = NULL;
    *entries = raft_malloc(sizeof **entries);
    **entries = entry(1, '3');
    return 0;
}

static int io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    s.tick = tick;
    return 0;
}

static int io_store_number(struct raft_io *io, unsigned long long number)
{
    return 0;
}

static int io_append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry entries[],
                     unsigned n, raft_io_append_cb cb)
{
    req->cb = cb;
    s.appends[s.append_count++] = req;
    return 0;
}

static int io_snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    req->cb = cb;
    s.put = req;
    return 0;
}

static int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req, raft_io_snapshot_get_cb cb)
{
    req->cb = cb;
    s.get = req;
    return 0;
}

static raft_time io_time(struct raft_io *io)
{
    return s.now;
}

static int io_random(struct raft_io *io, int min, int max)
{
    return min;
}

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **ret)
{
    return 0;
}

static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *count)
{
    *bufs = raft_malloc(sizeof **bufs);
    **bufs = zeros();
    *count = 1;
    return 0;
}

static int on_send(void *arg, const struct raft_message *m)
{
    s.sent[m->server_id] = *m;
    return 0;
}

static void on_fatal(void *arg, const char *what)
{
    fail_msg("%s", what);
}

/* --- server 1, and what the others send to it --- */

static void start(unsigned disabled_rules)
{
    s = (struct server){ .io = { .version = 2,
                                 .capacity = UINT16_MAX,
                                 .init = io_init,
                                 .close = io_close,
                                 .load = io_load,
                                 .start = io_start,
                                 .set_term = io_store_number,
                                 .set_vote = io_store_number,
                                 .truncate = io_store_number,
                                 .append = io_append,
                                 .snapshot_put = io_snapshot_put,
                                 .snapshot_get = io_snapshot_get,
                                 .time = io_time,
                                 .random = io_random },
                         .fsm = { .version = 1, .apply = fsm_apply, .snapshot = fsm_snapshot } };
    assert_int_equal(raft_init(&s.raft, &s.io, &s.fsm, 1, "1"), 0);
    guard_install(&s.guard, &s.raft, &(struct guard_hooks){ .send = on_send, .fatal = on_fatal });
    s.guard.disabled_rules = disabled_rules;
    raft_set_election_timeout(&s.raft, ELECTION_MS);
    raft_set_heartbeat_timeout(&s.raft, HEARTBEAT_MS);
    raft_set_pre_vote(&s.raft, true);
    assert_int_equal(raft_start(&s.raft), 0);
}

static void finish_appends(void)
{
    for (unsigned i = 0; i < s.append_count; i++)
        s.appends[i]->cb(s.appends[i], 0);
    s.append_count = 0;
    guard_flush(&s.guard);
}

static void stop(void)
{
    finish_appends();
    raft_close(&s.raft, NULL);
}

static void tick_after(raft_time ms)
{
    s.now += ms;
    s.tick(&s.io);
    finish_appends();
}

/* The message passes through our encoding, as every real one does. */
static void receive(raft_id from, struct raft_message m)
{
    struct buf b;

    buf_init(&b, WIRE_MESSAGE_MAX);
    assert_true(wire_encode_message(&b, &m) && wire_decode_message(b.data, b.length, from, "peer", &m));
    buf_free(&b);
    guard_receive(&s.guard, &m);
    finish_appends();
}

/* Server 2 leads in `term`, and sends one entry for each character of `kinds` (see `entry`). */
static void offer(raft_term term, raft_index after, const char *kinds, raft_index commit)
{
    struct raft_entry entries[MOST];
    unsigned count = (unsigned)strlen(kinds);

    for (unsigned i = 0; i < count; i++)
        entries[i] = entry(term, kinds[i]);
    receive(2, (struct raft_message){ .type = RAFT_APPEND_ENTRIES,
                                      .append_entries = { .term = term,
                                                          .prev_log_index = after,
                                                          .prev_log_term = guard_term_of(&s.guard, after),
                                                          .leader_commit = commit,
                                                          .entries = entries,
                                                          .n_entries = count } });
    for (unsigned i = 0; i < count; i++)
        raft_free(entries[i].buf.base);
}

static void answer(raft_id from, raft_index rejected, raft_index last)
{
    receive(from, (struct raft_message){
                      .type = RAFT_APPEND_ENTRIES_RESULT,
                      .append_entries_result = { .term = 2, .rejected = rejected, .last_log_index = last } });
}

static void vote(raft_id from, bool pre_vote)
{
    receive(from, (struct raft_message){
                      .type = RAFT_REQUEST_VOTE_RESULT,
                      .request_vote_result = { .term = 2, .vote_granted = true, .pre_vote = pre_vote } });
}

/* Server 1 becomes the leader of term 2, and appends one entry. */
static void elect(void)
{
    tick_after(3 * ELECTION_MS);
    vote(2, true);
    vote(2, false);
    assert_int_equal(raft_state(&s.raft), RAFT_LEADER);
}

/* Server 1 gets entries 2 to 6, and begins to store a snapshot of them. */
static void begin_snapshot(void)
{
    raft_set_snapshot_threshold(&s.raft, 5);
    raft_set_snapshot_trailing(&s.raft, 1);
    offer(1, 1, ".....", 6);
    tick_after(1);
    assert_non_null(s.put);
}

static void finish_snapshot(void)
{
    s.put->cb(s.put, 0);
}

/* Runs `scenario` in another process, because libraft may crash in it. */
static bool survives(void (*scenario)(void), unsigned disabled_rules)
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

/* --- the tests --- */

static void late_pre_vote_is_no_vote(void **state)
{
    start(0);
    tick_after(3 * ELECTION_MS);
    vote(2, true);
    vote(3, true);
    assert_int_equal(raft_state(&s.raft), RAFT_CANDIDATE);
    vote(3, false);
    assert_int_equal(raft_state(&s.raft), RAFT_LEADER);
    stop();
}

static void change_behind_another_entry_is_committed(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_INDEX);
        offer(1, 1, ".4", 3);
        assert_int_equal(s.raft.configuration_committed.n, with_rule ? 4 : 3);
        assert_int_equal(guard_snapshot_allowed(&s.guard), with_rule);
        stop();
    }
}

/* The two changes come in one message, in two, or in two that overlap. */
static void lost_change_falls_back_to_the_one_before(void **state)
{
    for (int i = 0; i < 6; i++) {
        int with_rule = i % 2, way = i / 2;
        start(with_rule ? 0 : GUARD_RULE_INDEX);
        offer(1, 1, way == 0 ? "45" : "4", 1);
        offer(1, way == 1 ? 2 : 1, way == 1 ? "5" : "45", 1);
        offer(2, 2, ".", 1);
        assert_int_equal(s.raft.configuration.n == 4, with_rule);
        if (with_rule) /* a snapshot of entry 1 must not have the members of entry 2 */
            assert_false(guard_snapshot_allowed(&s.guard));
        stop();
    }
}

static void get_a_snapshot_while_taking_one(void)
{
    begin_snapshot();
    receive(2, (struct raft_message){ .type = RAFT_INSTALL_SNAPSHOT,
                                      .install_snapshot = { .term = 1,
                                                            .last_index = 50,
                                                            .last_term = 1,
                                                            .conf = members(3),
                                                            .conf_index = 1,
                                                            .data = zeros() } });
    finish_snapshot();
}

static void two_snapshots_at_once_are_no_crash(void **state)
{
    assert_false(survives(get_a_snapshot_while_taking_one, GUARD_RULE_BUSY));
    assert_true(survives(get_a_snapshot_while_taking_one, 0));
}

static void get_the_beginning_again(void)
{
    begin_snapshot();
    finish_snapshot();
    offer(1, 0, "3.", 6);
    if (raft_last_index(&s.raft) != 6)
        _exit(1);
}

static void repeated_beginning_of_the_log_is_ignored(void **state)
{
    assert_false(survives(get_the_beginning_again, GUARD_RULE_REPEAT));
    assert_true(survives(get_the_beginning_again, 0));
}

static void repeated_entries_do_not_lower_the_commit_index(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_FORWARD);
        offer(1, 1, "....", 4);
        offer(1, 1, ".", 5);
        assert_int_equal(raft_commit_index(&s.raft), with_rule ? 4 : 2);
        stop();
    }
}

static void newer_snapshot_is_sent_with_its_own_term(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_LABEL);
        begin_snapshot();
        finish_snapshot();
        elect();
        answer(3, 6, 0);
        struct raft_snapshot *newer = raft_malloc(sizeof *newer);
        *newer = (struct raft_snapshot){ .index = 7, .term = 2, .configuration = members(3) };
        fsm_snapshot(&s.fsm, &newer->bufs, &newer->n_bufs);
        assert_non_null(s.get);
        s.get->cb(s.get, newer, 0);
        assert_int_equal(s.sent[3].install_snapshot.last_index, 7);
        assert_int_equal(s.sent[3].install_snapshot.last_term, with_rule ? 2 : 1);
        stop();
    }
}

static void follower_that_was_silent_gets_new_entries_at_once(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        struct raft_apply request;
        struct raft_buffer command = zeros();
        start(with_rule ? 0 : GUARD_RULE_RESUME);
        elect();
        answer(2, 0, 2);
        tick_after(HEARTBEAT_MS);
        tick_after(HEARTBEAT_MS);
        answer(2, 0, 2);
        assert_int_equal(raft_apply(&s.raft, &request, &command, 1, NULL), 0);
        assert_int_equal(s.sent[2].append_entries.n_entries, with_rule);
        stop();
    }
}

static void follower_that_lost_entries_gets_them_again(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_RESEND);
        offer(1, 1, "...", 4);
        elect();
        answer(2, 0, 5);
        for (int i = 0; i < 5; i++) { /* the follower's log now ends at entry 2 */
            tick_after(HEARTBEAT_MS);
            if (s.sent[2].append_entries.prev_log_index > 2)
                answer(2, s.sent[2].append_entries.prev_log_index, 2);
        }
        assert_int_equal(s.sent[2].append_entries.n_entries, with_rule ? 3 : 0);
        stop();
    }
}

/* Without the rule the index is whatever the stack held, so only the refusal can be compared. */
static void old_leader_learns_only_the_term(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_STALE);
        offer(3, 1, "..", 1);
        offer(2, 3, ".", 1);
        assert_int_equal(s.sent[2].append_entries_result.term, 3);
        assert_int_equal(s.sent[2].append_entries_result.rejected, with_rule ? 0 : 3);
        if (with_rule)
            assert_int_equal(s.sent[2].append_entries_result.last_log_index, 0);
        assert_int_equal(raft_last_index(&s.raft), 3);
        stop();
    }
}

static void commit_is_announced_at_once(void **state)
{
    start(0);
    elect();
    answer(2, 0, 2);
    assert_int_equal(s.sent[2].append_entries.leader_commit, 1);
    guard_heartbeat_now(&s.guard);
    assert_int_equal(s.sent[2].append_entries.prev_log_index, 2);
    assert_int_equal(s.sent[2].append_entries.leader_commit, 2);
    stop();
}

static void io_close_later(struct raft_io *io, raft_io_close_cb cb)
{
    s.closed = cb;
}

static void closing_server_does_not_lead(void **state)
{
    start(0);
    elect();
    answer(2, 0, 2);
    assert_int_equal(guard_match_index(&s.guard, 1), 2);
    s.guard.inner.close = io_close_later;
    stop();
    assert_int_equal(guard_match_index(&s.guard, 1), 0);
    assert_false(guard_own_applied(&s.guard));
    assert_int_equal(guard_transfer(&s.guard, 2, NULL), RAFT_NOTLEADER);
    s.closed(&s.io);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(late_pre_vote_is_no_vote),
        cmocka_unit_test(change_behind_another_entry_is_committed),
        cmocka_unit_test(lost_change_falls_back_to_the_one_before),
        cmocka_unit_test(two_snapshots_at_once_are_no_crash),
        cmocka_unit_test(repeated_beginning_of_the_log_is_ignored),
        cmocka_unit_test(repeated_entries_do_not_lower_the_commit_index),
        cmocka_unit_test(newer_snapshot_is_sent_with_its_own_term),
        cmocka_unit_test(follower_that_was_silent_gets_new_entries_at_once),
        cmocka_unit_test(follower_that_lost_entries_gets_them_again),
        cmocka_unit_test(old_leader_learns_only_the_term),
        cmocka_unit_test(commit_is_announced_at_once),
        cmocka_unit_test(closing_server_does_not_lead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
