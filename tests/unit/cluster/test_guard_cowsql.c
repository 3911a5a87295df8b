/* SPDX-License-Identifier: Apache-2.0 */
/* These tests check the rules for libraft 0.22 (cluster/guard/guard_cowsql.c). They run server 1 of three on
 * a disk in memory, and play the other two. The test of a numbered rule also shows the defect without it. */
#include "support/fx_lone_server.h"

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
