/* SPDX-License-Identifier: Apache-2.0 */
/* Rule 14 of cluster/guard.h: a change of the members that was never committed leaves no trace. */
#include "support/fx_raft.h" /* ahead of cmocka.h, whose fail() is a macro */

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>

#ifndef RAFT_VERSION_MINOR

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_change_is_undone_after_a_restart),
        cmocka_unit_test(lost_change_is_undone_from_the_snapshot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#else
int main(void)
{
    printf("libraft is newer than the guard's rules: nothing to test\n");
    return 0;
}
#endif
