/* SPDX-License-Identifier: Apache-2.0 */
/* What the guard offers besides its rules: votes and campaigns that may be refused, sends that complete
 * later, heartbeats at once. Messages travel as bytes here, through wire.h. */
#include "support/fx_raft.h" /* ahead of cmocka.h, whose fail() is a macro */

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "cluster/wire.h"

enum { S1, S2, S3 };

static void start(struct fx_raft *fx, unsigned heartbeat_ms)
{
    fx_raft_start(fx, &(struct fx_options){ .wire = true, .heartbeat_ms = heartbeat_ms });
    fx_raft_elect(fx, S1);
}

static bool any_leader(struct fx_raft *fx, void *arg)
{
    for (unsigned i = 0; i < fx->f.n; i++) {
        if (fx->f.servers[i].alive && raft_state(fx_raft_get(fx, i)) == RAFT_LEADER)
            return true;
    }
    return false;
}

/* ---- votes and campaigns ---- */

/* A follower that promised its vote to nobody for a while takes part in no election, pre-votes
 * included, and its term stays; after that it does. */
static void follower_that_promised_does_not_vote(void **state)
{
    struct fx_raft fx;
    start(&fx, 20);
    raft_term term = fx_raft_get(&fx, S3)->current_term;
    raft_fixture_kill(&fx.f, S1);
    fx.s[S2].deny_vote = fx.s[S3].deny_vote = true;
    unsigned asked = fx.s[S2].votes_asked + fx.s[S3].votes_asked;
    assert_false(fx_raft_run_until(&fx, any_leader, NULL, 10000));
    assert_true(fx.s[S2].votes_asked + fx.s[S3].votes_asked > asked);
    assert_int_equal(fx_raft_get(&fx, S2)->current_term, term);
    assert_int_equal(fx_raft_get(&fx, S3)->current_term, term);
    fx.s[S2].deny_vote = fx.s[S3].deny_vote = false;
    assert_true(fx_raft_run_until(&fx, any_leader, NULL, 10000));
    fx_raft_stop(&fx);
}

static void follower_without_campaign_waits(void **state)
{
    struct fx_raft fx;
    start(&fx, 20);
    raft_fixture_kill(&fx.f, S1);
    fx.s[S2].deny_campaign = fx.s[S3].deny_campaign = true;
    unsigned asked = fx.s[S2].votes_asked + fx.s[S3].votes_asked;
    assert_false(fx_raft_run_until(&fx, any_leader, NULL, 10000));
    assert_int_equal(fx.s[S2].votes_asked + fx.s[S3].votes_asked, asked);
    assert_int_equal(raft_state(fx_raft_get(&fx, S2)), RAFT_FOLLOWER);
    assert_int_equal(raft_state(fx_raft_get(&fx, S3)), RAFT_FOLLOWER);
    fx.s[S3].deny_campaign = false; /* S2 has a leader in mind still; it may vote once it asks too */
    fx.s[S2].deny_campaign = false;
    assert_true(fx_raft_run_until(&fx, any_leader, NULL, 10000));
    fx_raft_stop(&fx);
}

/* ---- heartbeats at once ---- */

static raft_index last_committed(struct fx_raft *fx, unsigned i)
{
    return fx_raft_get(fx, i)->commit_index;
}

/* The followers know of the commit one latency after the leader, although the heartbeat is far off. */
static void commit_reaches_followers_without_the_heartbeat(void **state)
{
    for (int hurry = 0; hurry < 2; hurry++) {
        struct fx_raft fx;
        start(&fx, 10);
        raft_set_heartbeat_timeout(fx_raft_get(&fx, S1), 700); /* of silence; ticks stay at 10 */
        fx_raft_run(&fx, 1000);
        assert_int_equal(fx_raft_propose(&fx, S1, 5), 0);
        raft_index index = raft_last_index(fx_raft_get(&fx, S1));
        while (last_committed(&fx, S1) < index)
            raft_fixture_step(&fx.f);
        if (hurry)
            guard_heartbeat_now(&fx.s[S1].guard);
        fx_raft_run(&fx, fx.wire_latency_ms + 15); /* + the fixture's resolution */
        assert_int_equal(last_committed(&fx, S2) >= index, hurry);
        assert_int_equal(last_committed(&fx, S3) >= index, hurry);
        fx_raft_stop(&fx);
    }
}

/* A probe repeats the whole backlog, so it keeps to its heartbeats; one that has none is hurried. */
static void heartbeat_now_repeats_no_backlog(void **state)
{
    struct fx_raft fx;
    start(&fx, 100);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(fx_raft_propose(&fx, S1, i), 0);
    fx_raft_run(&fx, 1000);
    struct raft *r = fx_raft_get(&fx, S1);
    struct raft_progress *p = &r->leader_state.progress[S3];
    p->state = 0; /* probe */
    p->next_index = 3;
    p->last_send = raft_fixture_time(&fx.f);
    uint64_t sent = fx.sent;
    guard_heartbeat_now(&fx.s[S1].guard);
    assert_int_equal(fx.sent - sent, 1); /* S2 */
    p->next_index = raft_last_index(r) + 1;
    guard_heartbeat_now(&fx.s[S1].guard);
    assert_int_equal(fx.sent - sent, 3);
    fx_raft_stop(&fx);
}

/* However many extra ticks there are, an isolated leader leads for an election timeout at least, and
 * for two at most. */
static void heartbeat_now_leaves_check_quorum_alone(void **state)
{
    struct fx_raft fx;
    start(&fx, 20);
    raft_time check = fx_raft_get(&fx, S1)->election_timer_start;
    while (fx_raft_get(&fx, S1)->election_timer_start == check) {
        guard_heartbeat_now(&fx.s[S1].guard);
        raft_fixture_step(&fx.f);
    }
    fx_raft_isolate(&fx, S1, true); /* just after a successful check */
    raft_time cut = raft_fixture_time(&fx.f);
    while (raft_state(fx_raft_get(&fx, S1)) == RAFT_LEADER) {
        guard_heartbeat_now(&fx.s[S1].guard);
        raft_fixture_step(&fx.f);
    }
    raft_time took = raft_fixture_time(&fx.f) - cut;
    assert_in_range(took, 950, 2050);
    fx_raft_stop(&fx);
}

/* A hook may ask for one; it is not sent inside of libraft, and does not recurse. */
static struct guard *hurried;

static void hurrying_after(void *arg)
{
    guard_heartbeat_now(hurried);
}

static void heartbeat_asked_by_a_hook_is_sent_on_the_way_out(void **state)
{
    struct fx_raft fx;
    start(&fx, 100);
    hurried = &fx.s[S1].guard;
    fx.s[S1].guard.hooks.after = hurrying_after;
    fx_raft_run(&fx, 500);
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(fx_raft_propose(&fx, S1, i), 0);
    fx_raft_run(&fx, 500);
    assert_int_equal(fx.committed, 10);
    assert_int_equal(fx.s[S1].guard.depth, 0);
    fx_raft_stop(&fx);
}

/* ---- terms ---- */

static void own_index_opens_the_term(void **state)
{
    struct fx_raft fx;
    start(&fx, 20);
    assert_int_equal(guard_own_index(&fx.s[S1].guard), 2);
    assert_true(guard_own_applied(&fx.s[S1].guard));
    assert_int_equal(guard_own_index(&fx.s[S2].guard), 0);
    assert_false(guard_own_applied(&fx.s[S2].guard));
    fx_raft_isolate(&fx, S1, true);
    assert_true(fx_raft_run_until_no_leader(&fx, S1, 5000));
    assert_int_equal(guard_own_index(&fx.s[S1].guard), 0);
    assert_true(fx_raft_run_until(&fx, any_leader, NULL, 10000));
    fx_raft_stop(&fx);
}

/* A lone voter leads before its first tick: the flush at the loop's tail opens its term. */
static void lone_voter_opens_its_term_at_the_first_flush(void **state)
{
    struct fx_raft fx;
    fx_raft_start(&fx, &(struct fx_options){ .servers = 1, .wire = true });
    assert_int_equal(raft_state(fx_raft_get(&fx, S1)), RAFT_LEADER);
    assert_int_equal(guard_own_index(&fx.s[S1].guard), 0);
    guard_flush(&fx.s[S1].guard);
    assert_int_equal(guard_own_index(&fx.s[S1].guard), 2);
    fx_raft_run(&fx, 50);
    assert_true(guard_own_applied(&fx.s[S1].guard));
    assert_int_equal(fx_raft_propose(&fx, S1, 1), 0);
    fx_raft_run(&fx, 50);
    assert_int_equal(fx.committed, 1);
    fx_raft_stop(&fx);
}

/* ---- sends, against a raft_io that only counts ---- */

struct counted {
    unsigned closed, completed;
    int last_status, answer;
};

static struct counted counted;

static void count_close(struct raft_io *io, raft_io_close_cb cb)
{
    counted.closed++;
}

static int answer_send(void *arg, const struct raft_message *m)
{
    return counted.answer;
}

static void count_completion(struct raft_io_send *req, int status)
{
    counted.completed++;
    counted.last_status = status;
}

static void no_fatal(void *arg, const char *what)
{
    print_message("%s\n", what);
    assert_true(false);
}

struct bench {
    struct raft raft;
    struct raft_io io;
    struct guard guard;
};

static void bench_start(struct bench *b)
{
    memset(b, 0, sizeof *b);
    memset(&counted, 0, sizeof counted);
    b->raft.io = &b->io;
    b->io.data = &b->raft;
    b->io.close = count_close;
    struct guard_hooks hooks = { .send = answer_send, .fatal = no_fatal };
    guard_install(&b->guard, &b->raft, &hooks);
}

static void send_completes_once_and_later(void **state)
{
    struct bench b;
    struct raft_io_send req[3];
    struct raft_message m = { .type = RAFT_IO_TIMEOUT_NOW };
    bench_start(&b);
    assert_int_equal(b.io.send(&b.io, &req[0], &m, count_completion), 0);
    counted.answer = RAFT_NOCONNECTION; /* libraft hears of it like of success */
    assert_int_equal(b.io.send(&b.io, &req[1], &m, count_completion), 0);
    assert_int_equal(b.io.send(&b.io, &req[2], &m, NULL), 0);
    assert_int_equal(counted.completed, 0);
    guard_flush(&b.guard);
    assert_int_equal(counted.completed, 2);
    assert_int_equal(counted.last_status, RAFT_NOCONNECTION);
    guard_flush(&b.guard);
    assert_int_equal(counted.completed, 2);
    b.io.close(&b.io, NULL);
}

static void close_cancels_what_is_pending(void **state)
{
    struct bench b;
    struct raft_io_send req[100];
    struct raft_message m = { .type = RAFT_IO_TIMEOUT_NOW };
    bench_start(&b);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(b.io.send(&b.io, &req[i], &m, count_completion), 0);
    b.io.close(&b.io, NULL);
    assert_int_equal(counted.completed, 100);
    assert_int_equal(counted.last_status, RAFT_CANCELED);
    assert_int_equal(counted.closed, 1);
    assert_int_equal(b.io.send(&b.io, &req[0], &m, count_completion), RAFT_CANCELED);
    assert_int_equal(counted.completed, 100);
}

/* ---- rule 4's arithmetic: what libraft sees as "all that is stored" while it handles an answer ---- */

static raft_io_recv_cb bench_recv;
static raft_index seen_last_stored;

static int keep_callbacks(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    bench_recv = recv;
    return 0;
}

static void see_last_stored(struct raft_io *io, struct raft_message *m)
{
    const struct raft *r = io->data;
    seen_last_stored = r->last_stored;
}

/* Server 1 leads 2..6, of which 6 has no vote; it has stored 15, committed 9. Then one says `last`. */
static raft_index last_stored_while(raft_id from, raft_index last, raft_index own)
{
    static const raft_index matches[] = { 15, 10, 12, 0, 0, 14 };
    struct raft_server servers[6];
    struct raft_progress progress[6];
    struct bench b;
    memset(progress, 0, sizeof progress);
    for (unsigned i = 0; i < 6; i++) {
        servers[i] = (struct raft_server){ i + 1, NULL, i < 5 ? RAFT_VOTER : RAFT_STANDBY };
        progress[i].state = 1; /* pipeline */
        progress[i].match_index = matches[i];
        progress[i].next_index = 16;
    }
    bench_start(&b);
    b.guard.inner.start = keep_callbacks;
    b.raft.id = 1;
    b.raft.state = RAFT_LEADER;
    b.raft.current_term = b.guard.led = 3;
    b.raft.configuration = (struct raft_configuration){ servers, 6 };
    b.raft.leader_state.progress = progress;
    b.raft.last_stored = 15;
    b.raft.commit_index = 9;
    b.guard.own = own;
    assert_int_equal(b.io.start(&b.io, 100, NULL, see_last_stored), 0);
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES_RESULT, .server_id = from };
    m.append_entries_result = (struct raft_append_entries_result){ 3, 0, last };
    bench_recv(&b.io, &m);
    assert_int_equal(b.raft.last_stored, 15);
    b.io.close(&b.io, NULL);
    return seen_last_stored;
}

static void answer_commits_what_the_majority_has(void **state)
{
    assert_int_equal(last_stored_while(4, 13, 2), 12);  /* 15 13 12 | 10 0: neither 13 nor 10 */
    assert_int_equal(last_stored_while(4, 11, 2), 11);  /* 15 12 11 | 10 0 */
    assert_int_equal(last_stored_while(4, 5, 2), 10);   /* 15 12 10 | 5 0: late, but true */
    assert_int_equal(last_stored_while(6, 15, 2), 10);  /* has no vote */
    assert_int_equal(last_stored_while(4, 13, 13), 15); /* 12 is an old term's: not by counting */
    assert_int_equal(last_stored_while(4, 13, 12), 12);
    assert_int_equal(last_stored_while(3, 99, 2), 10); /* a log longer than ours */
}

/* ---- a snapshot that can't be stored: an install has already thrown the log away in memory ---- */

static raft_io_snapshot_put_cb stored;
static unsigned stored_seen, put_fatals;

static int keep_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                    const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    stored = cb;
    return 0;
}

static void see_stored(struct raft_io_snapshot_put *req, int status)
{
    stored_seen++;
}

static void count_put_fatal(void *arg, const char *what)
{
    assert_non_null(strstr(what, "storing a snapshot failed"));
    put_fatals++;
}

static void snapshot_that_is_not_stored_is_fatal(void **state)
{
    static const int statuses[] = { 0, RAFT_CANCELED, RAFT_IOERR };
    struct bench b;
    struct raft_io_snapshot_put *req = &b.raft.snapshot.put;
    for (unsigned i = 0; i < 3; i++) {
        memset(&b, 0, sizeof b);
        stored_seen = put_fatals = 0;
        b.raft.io = &b.io;
        b.io.data = &b.raft;
        b.io.close = count_close;
        b.io.snapshot_put = keep_put;
        struct guard_hooks hooks = { .fatal = count_put_fatal };
        guard_install(&b.guard, &b.raft, &hooks);
        assert_int_equal(b.io.snapshot_put(&b.io, 0, req, &(struct raft_snapshot){ 0 }, see_stored), 0);
        assert_true(b.guard.putting);
        stored(req, statuses[i]);
        assert_false(b.guard.putting);
        assert_int_equal(stored_seen, 1);
        assert_int_equal(put_fatals, statuses[i] == RAFT_IOERR);
        b.io.close(&b.io, NULL);
    }
}

static void decoded_entries(struct raft_message *ret, raft_term term)
{
    uint64_t word = 1;
    struct raft_entry e = { .term = term, .type = RAFT_COMMAND, .buf = { &word, 8 } };
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES };
    m.append_entries = (struct raft_append_entries){
        .term = term, .prev_log_index = 50, .prev_log_term = 1, .entries = &e, .n_entries = 1
    };
    struct buf b;
    buf_init(&b, WIRE_MESSAGE_MAX);
    assert_true(wire_encode_message(&b, &m));
    assert_true(wire_decode_message(b.data, b.length, 1, "1", ret));
    buf_free(&b);
}

static void message_before_the_start_is_released(void **state)
{
    struct bench b;
    struct raft_message m;
    bench_start(&b);
    decoded_entries(&m, 1);
    guard_receive(&b.guard, &m); /* the sanitizer would tell */
    b.io.close(&b.io, NULL);
}

/* An answer that can't be sent while entries are refused: libraft 0.15.0 would free them twice if it
 * learnt of it inside the call (recvMessage after recvAppendEntries' reply). */
static void failing_answer_frees_entries_once(void **state)
{
    struct fx_raft fx;
    struct raft_message m;
    start(&fx, 100);
    fx.s[S2].unreachable = true;
    decoded_entries(&m, fx_raft_get(&fx, S2)->current_term); /* no entry 50 here: refused */
    guard_receive(&fx.s[S2].guard, &m);
    decoded_entries(&m, 1); /* an old term's: refused */
    guard_receive(&fx.s[S2].guard, &m);
    fx_raft_run(&fx, 50);
    assert_int_equal(fx.s[S2].fatals, 0);
    assert_int_equal(raft_state(fx_raft_get(&fx, S2)), RAFT_FOLLOWER);
    fx_raft_stop(&fx);
}

/* 0.15.0's own disk says that it can't do what it can. */
static void prepared_io_may_snapshot_asynchronously(void **state)
{
    struct raft_io io = { .version = 1 };
    guard_prepare_io(&io);
    assert_int_equal(io.version, 2);
    io.version = 3;
    guard_prepare_io(&io);
    assert_int_equal(io.version, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(follower_that_promised_does_not_vote),
        cmocka_unit_test(follower_without_campaign_waits),
        cmocka_unit_test(commit_reaches_followers_without_the_heartbeat),
        cmocka_unit_test(heartbeat_now_repeats_no_backlog),
        cmocka_unit_test(heartbeat_now_leaves_check_quorum_alone),
        cmocka_unit_test(heartbeat_asked_by_a_hook_is_sent_on_the_way_out),
        cmocka_unit_test(own_index_opens_the_term),
        cmocka_unit_test(lone_voter_opens_its_term_at_the_first_flush),
        cmocka_unit_test(send_completes_once_and_later),
        cmocka_unit_test(close_cancels_what_is_pending),
        cmocka_unit_test(answer_commits_what_the_majority_has),
        cmocka_unit_test(snapshot_that_is_not_stored_is_fatal),
        cmocka_unit_test(message_before_the_start_is_released),
        cmocka_unit_test(failing_answer_frees_entries_once),
        cmocka_unit_test(prepared_io_may_snapshot_asynchronously),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
