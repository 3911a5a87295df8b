/* SPDX-License-Identifier: Apache-2.0 */
/* Rule 27: a server votes once in a term, with either version of libraft. */
#include "support/fx_lone_server.h"

/* The candidate has a long log and the leader's permission, so only an earlier vote can stand in its way. */
static bool grants(raft_id candidate, raft_term term, bool pre_vote)
{
    s.sent[candidate] = (struct raft_message){ 0 };
    receive(candidate, (struct raft_message){ .type = RAFT_IO_REQUEST_VOTE,
                                              .request_vote = { .term = term,
                                                                .candidate_id = candidate,
                                                                .last_log_index = 100,
                                                                .last_log_term = term,
                                                                .disrupt_leader = true,
                                                                .pre_vote = pre_vote } });
    const struct raft_message *reply = &s.sent[candidate];
    return reply->type == RAFT_IO_REQUEST_VOTE_RESULT && reply->request_vote_result.vote_granted;
}

/* Server 2 campaigns because of an earlier transfer, while the leader hands over to server 3. */
static void target_of_a_transfer_gets_no_second_vote(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_ONE_VOTE);
        elect();
        assert_int_equal(guard_transfer(&s.guard, 3, NULL), 0);
        assert_true(grants(2, 3, false));
        assert_int_equal(grants(3, 3, false), GUARD_FOR_0_15 && !with_rule);
        stop();
    }
}

static void vote_stands_if_libraft_forgets_it(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_ONE_VOTE);
        assert_true(grants(2, 2, false));
        s.raft.voted_for = 0;
        assert_int_equal(grants(3, 2, false), !with_rule);
        assert_int_equal(s.stored_vote, with_rule ? 2 : 3);
        stop();
    }
}

static void vote_stands_after_a_restart(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start_with_vote(with_rule ? 0 : GUARD_RULE_ONE_VOTE, 2);
        s.raft.voted_for = 0;
        assert_int_equal(grants(3, 1, false), !with_rule);
        stop();
    }
}

static void repeated_request_does_not_erase_the_stored_vote(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        start(with_rule ? 0 : GUARD_RULE_ONE_VOTE);
        assert_true(grants(2, 2, false));
        assert_true(grants(2, 2, false));
        assert_int_equal(s.erased_votes, !GUARD_FOR_0_15 && !with_rule);
        stop();
    }
}

static void pre_votes_and_later_terms_are_free(void **state)
{
    start(0);
    assert_true(grants(2, 2, false));
    assert_true(grants(3, 2, true));
    assert_true(grants(3, 3, false));
    stop();
}

static void count_fatal(void *arg, const char *what)
{
    ++*(unsigned *)arg;
}

static void storing_a_second_vote_ends_the_process(void **state)
{
    for (int with_rule = 0; with_rule < 2; with_rule++) {
        unsigned fatal_count = 0;
        start_with_vote(with_rule ? 0 : GUARD_RULE_ONE_VOTE, 2);
        s.guard.hooks.fatal = count_fatal;
        s.guard.hooks.arg = &fatal_count;
        s.io.set_vote(&s.io, 3);
        assert_int_equal(fatal_count > 0, with_rule);
        assert_int_equal(s.stored_vote, with_rule ? 2 : 3);
        stop();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(target_of_a_transfer_gets_no_second_vote),
        cmocka_unit_test(vote_stands_if_libraft_forgets_it),
        cmocka_unit_test(vote_stands_after_a_restart),
        cmocka_unit_test(repeated_request_does_not_erase_the_stored_vote),
        cmocka_unit_test(pre_votes_and_later_terms_are_free),
        cmocka_unit_test(storing_a_second_vote_ends_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
