/* SPDX-License-Identifier: Apache-2.0 */
/* Rules 14 and 15 of cluster/guard/guard.h: changes of the members that are lost, and new members. */
#include "support/fx_raft.h" /* ahead of cmocka.h, whose fail() is a macro */

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>

enum { S1, S2, S3 };

static void on_changed(struct raft_change *req, int status)
{
    assert_int_not_equal(status, 0);
}

/* S1 removes S3 while nobody hears it, and then follows S2. Returns how many members S1 has in the end. */
static unsigned members_after_a_lost_change(struct fx_options options, bool restart)
{
    struct fx_raft fx;
    struct raft_change change;

    fx_raft_start(&fx, &options);
    fx_raft_elect(&fx, S1);
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(fx_raft_propose(&fx, S1, i), 0);
        fx_raft_run(&fx, 200);
    }
    assert_int_equal(guard_term_of(&fx.s[S1].guard, 1) == 0, options.threshold > 0);
    fx_raft_isolate(&fx, S1, true);
    assert_int_equal(guard_remove(&fx.s[S1].guard, &change, S3 + 1, on_changed), 0);
    fx.s[S1].deny_campaign = true;
    fx_raft_prefer(&fx, S2);
    assert_true(fx_raft_run_until_no_leader(&fx, S1, 30000));
    assert_true(fx_raft_run_until_leader(&fx, S2, 30000));
    if (restart)
        fx_raft_restart(&fx, S1, false);
    fx_raft_isolate(&fx, S1, false);
    fx_raft_run(&fx, 2000);
    assert_int_equal(fx_raft_get(&fx, S1)->last_applied, fx_raft_get(&fx, S2)->last_applied);
    unsigned members = fx_raft_get(&fx, S1)->configuration.n;
    fx_raft_stop(&fx);
    return members;
}

static void lost_change_is_undone_after_a_restart(void **state)
{
    struct fx_options without = { .disabled_rules = GUARD_RULE_MEMBERS };

    assert_int_equal(members_after_a_lost_change((struct fx_options){ 0 }, true), 3);
    assert_int_equal(members_after_a_lost_change(without, true), 2);
}

/* Without the rule libraft crashes here. */
static void lost_change_is_undone_from_the_snapshot(void **state)
{
    struct fx_options short_log = { .threshold = 5, .trailing = 4 };

    assert_int_equal(members_after_a_lost_change(short_log, false), 3);
}

static bool s2_writes_a_change(struct fx_raft *fx, void *arg)
{
    return fx->s[S2].guard.changes_writing > 0;
}

/* A candidate would never use the configuration that it is writing. */
static void no_candidate_while_a_change_is_written(void **state)
{
    for (unsigned off = 0; off < 2; off++) {
        struct fx_raft fx;
        struct raft_change change;
        fx_raft_start(&fx, &(struct fx_options){ .disabled_rules = off ? GUARD_RULE_MEMBERS : 0 });
        fx_raft_elect(&fx, S1);
        assert_int_equal(guard_remove(&fx.s[S1].guard, &change, S3 + 1, on_changed), 0);
        assert_true(fx_raft_run_until(&fx, s2_writes_a_change, NULL, 2000));
        fx_raft_isolate(&fx, S2, true);
        struct raft *r = fx_raft_get(&fx, S2);
        struct raft_message m = { .type = RAFT_IO_TIMEOUT_NOW, .server_id = S1 + 1, .server_address = "1" };
        m.timeout_now = (struct raft_timeout_now){ r->current_term, raft_last_index(r), r->current_term };
        guard_receive(&fx.s[S2].guard, &m);
        fx_raft_run(&fx, 200);
        assert_int_equal(r->configuration.n, off ? 3 : 2);
        fx_raft_stop(&fx);
    }
}

/* Without the rule libraft gives up or crashes here. */
static void repeated_beginning_of_the_log_is_ignored(void **state)
{
    struct fx_raft fx;

    fx_raft_start(&fx, &(struct fx_options){ .threshold = 5, .trailing = 4 });
    fx_raft_elect(&fx, S1);
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(fx_raft_propose(&fx, S1, i), 0);
        fx_raft_run(&fx, 200);
    }
    struct raft *follower = fx_raft_get(&fx, S2);
    raft_index last = raft_last_index(follower);
    struct raft_entry *first = raft_malloc(sizeof *first);
    void *batch = raft_calloc(1, 8);
    *first = (struct raft_entry){ .term = 1, .type = RAFT_BARRIER, .buf = { batch, 8 }, .batch = batch };
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES, .server_id = S1 + 1, .server_address = "1" };
    m.append_entries =
        (struct raft_append_entries){ .term = follower->current_term, .entries = first, .n_entries = 1 };
    guard_receive(&fx.s[S2].guard, &m);
    assert_int_equal(fx.s[S2].fatals, 0);
    assert_int_equal(raft_last_index(follower), last);
    fx_raft_stop(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_change_is_undone_after_a_restart),
        cmocka_unit_test(lost_change_is_undone_from_the_snapshot),
        cmocka_unit_test(no_candidate_while_a_change_is_written),
        cmocka_unit_test(repeated_beginning_of_the_log_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
