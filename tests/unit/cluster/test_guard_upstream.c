/* SPDX-License-Identifier: Apache-2.0 */
/* Replays the situations behind libraft's own fixes (cluster/guard/upstream-fixes.md), with either version of
 * libraft. The test of a rule also shows the defect without it. */
#include "support/fx_lone_server.h"

static void offer_snapshot(raft_term term, raft_index last_index, raft_term last_term)
{
    struct raft_message m = { .type = RAFT_IO_INSTALL_SNAPSHOT,
                              .install_snapshot = { .term = term,
                                                    .last_index = last_index,
                                                    .last_term = last_term,
                                                    .conf = members(5),
                                                    .conf_index = 1,
                                                    .data = zeros() } };

    receive(2, m);
    wire_message_release(&m);
}

static void require(bool condition)
{
    if (!condition)
        _exit(1);
}

/* --- rule 28 --- */

/* The leader of term 3 replaces entry 2, and the leader of term 4 brings it back. */
static void revive_entry_during_its_write(void)
{
    s.is_disk_stalled = true;
    offer(2, 1, ".", 1);
    offer(3, 1, ".", 1);
    offer_of_term(4, 2, 1, ".", 1);
    s.is_disk_stalled = false;
    finish_appends();
    offer_of_term(4, 2, 1, ".", 1);
    require(guard_term_of(&s.guard, 2) == 2);
    require(s.raft.last_stored == 2);
    require(s.sent[2].append_entries_result.last_log_index == 2);
    stop();
}

static void entry_returns_after_its_write(void **state)
{
    assert_false(survives(revive_entry_during_its_write, GUARD_RULE_REVIVE));
    assert_true(survives(revive_entry_during_its_write, 0));
}

/* A leader wakes from a pause, sends its entries, and reads its successor's message in the same turn. */
static void sends_end_before_new_entries_arrive(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        struct raft_apply request;
        struct raft_buffer command = zeros();
        start(with_rule ? 0 : GUARD_RULE_REVIVE);
        elect();
        assert_int_equal(raft_apply(&s.raft, &request, &command, 1, NULL), 0);
        finish_appends();
        s.is_disk_stalled = true; /* so that the fixture does not end the turn */
        tick_after(HEARTBEAT_MS);
        assert_true(s.guard.sent_count > 0);
        size_t pending = s.guard.sent_count;
        offer(3, 1, ".", 1);
        assert_int_equal(s.guard.sent_count < pending, with_rule);
        s.is_disk_stalled = false;
        stop();
    }
}

/* --- rule 29 --- */

static void wait_during_an_install(void)
{
    offer_snapshot(1, 50, 1);
    tick_after(SILENCE_MS);
    require(raft_state(&s.raft) == RAFT_FOLLOWER);
    finish_snapshot();
    tick_after(SILENCE_MS);
    require(raft_state(&s.raft) == RAFT_CANDIDATE);
}

static void get_a_transfer_during_an_install(void)
{
    offer_snapshot(1, 50, 1);
    receive(2,
            (struct raft_message){ .type = RAFT_IO_TIMEOUT_NOW,
                                   .timeout_now = { .term = 1, .last_log_index = 50, .last_log_term = 1 } });
    require(raft_state(&s.raft) == RAFT_FOLLOWER);
}

static void campaign_waits_for_the_install(void **state)
{
    assert_int_equal(survives(wait_during_an_install, GUARD_RULE_INSTALL), !GUARD_FOR_0_15);
    assert_true(survives(wait_during_an_install, 0));
    assert_int_equal(survives(get_a_transfer_during_an_install, GUARD_RULE_INSTALL), !GUARD_FOR_0_15);
    assert_true(survives(get_a_transfer_during_an_install, 0));
}

/* --- rule 30 --- */

/* Entries 2 and 3 of term 3 were never committed. The leader of term 4 has committed those of term 2. */
static void snapshot_replaces_entries_of_a_higher_term(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        bool is_replaced = with_rule || !GUARD_FOR_0_15;
        start(with_rule ? 0 : GUARD_RULE_REPLACE);
        offer(3, 1, "..", 1);
        offer_snapshot(4, 3, 2);
        assert_int_equal(s.put != NULL, is_replaced);
        if (is_replaced) {
            assert_int_equal(s.put_term, 2);
            finish_snapshot();
        }
        assert_int_equal(s.sent[2].append_entries_result.last_log_index, 3);
        assert_int_equal(guard_term_of(&s.guard, 3), is_replaced ? 2 : 3);
        stop();
    }
}

/* --- fixes that older rules cover --- */

#if GUARD_FOR_0_15

/* Rule 10. The new leader has compared nothing yet. */
static void install_confirms_nothing_to_a_later_leader(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_HEARD);
        offer_snapshot(1, 50, 1);
        offer(2, 0, "", 0);
        finish_snapshot();
        assert_int_equal(s.sent[2].append_entries_result.term, 2);
        assert_int_equal(s.sent[2].append_entries_result.last_log_index, with_rule ? 0 : 50);
        stop();
    }
}

/* Rule 14. The candidate would claim the entry, but count the votes of the members before it. */
static void campaign_waits_for_an_unstored_configuration(void **state)
{
    for (int is_change = 0; is_change < 2; is_change++) {
        start(0);
        s.is_disk_stalled = true;
        offer(1, 1, is_change ? "4" : ".", 1);
        tick_after(SILENCE_MS);
        assert_int_equal(raft_state(&s.raft), is_change ? RAFT_FOLLOWER : RAFT_CANDIDATE);
        s.is_disk_stalled = false;
        stop();
    }
}

#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entry_returns_after_its_write),
        cmocka_unit_test(sends_end_before_new_entries_arrive),
        cmocka_unit_test(campaign_waits_for_the_install),
        cmocka_unit_test(snapshot_replaces_entries_of_a_higher_term),
#if GUARD_FOR_0_15
        cmocka_unit_test(install_confirms_nothing_to_a_later_leader),
        cmocka_unit_test(campaign_waits_for_an_unstored_configuration),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
