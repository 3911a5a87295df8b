/* SPDX-License-Identifier: Apache-2.0 */
/* The promise behind the leader's right to answer, without a network: who may be voted for, and when.
 * The lease protocol as a whole is tested from outside (tests/integration). */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <setjmp.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"

#include <cmocka.h>

static struct cluster *cluster_made(unsigned election_ms)
{
    struct cluster *c = calloc(1, sizeof *c);
    check(c != NULL);
    c->own_options.election_ms = election_ms;
    c->own_options.lease_ms = 500;
    c->own_options.id = 2;
    c->options = &c->own_options;
    c->guard.raft = &c->raft;
    return c;
}

static bool may_vote(struct cluster *c, int candidate, bool disrupt)
{
    struct raft_request_vote rv = { .candidate_id = (raft_id)candidate, .disrupt_leader = disrupt };
    return lease_may_vote(c, &rv);
}

static bool release(struct cluster *c, int from, uint64_t term)
{
    struct buf b;
    buf_init(&b, 64);
    buf_u64(&b, term);
    bool good = lease_released(c, from, b.data, b.length);
    buf_free(&b);
    return good;
}

/* Node 2 has joined again, and has got only the beginning of the log, in which it was alone. */
static void old_configuration_neither_elects_nor_excludes(void **state)
{
    struct cluster *c = cluster_made(500);
    c->running = true;
    c->own_options.peers = &(struct cluster_peer){ 3, "three:1" };
    c->own_options.peer_count = 1;
    c->raft.configuration.servers = &(struct raft_server){ .id = 2, .role = RAFT_VOTER };
    c->raft.configuration.n = 1;
    c->replica.applied = 48;
    c->raft.last_stored = 47;
    assert_false(lease_may_campaign(c));
    assert_true(admission_member(c, 3));
    assert_false(admission_member(c, 4));
    c->raft.last_stored = 48;
    assert_true(lease_may_campaign(c));
    assert_false(admission_member(c, 3));
    free(c);
}

/* Who has promised votes for nobody else, whatever the candidate says about the leader. */
static void promise_binds_until_it_ends(void **state)
{
    struct cluster *c = cluster_made(500);
    c->promised_to = 1;
    c->promise_until_us = clock_mono_us() + 10000000;
    assert_false(may_vote(c, 3, false));
    assert_false(may_vote(c, 3, true));
    assert_true(may_vote(c, 1, false));
    assert_false(lease_may_campaign(c));
    c->promise_until_us = clock_mono_us();
    assert_true(may_vote(c, 3, false));
    assert_true(lease_may_campaign(c));
    free(c);
}

/* A promise made just before a crash is kept after it, though nothing on disk tells of it. */
static void start_keeps_a_promise_unseen(void **state)
{
    struct cluster *c = cluster_made(0);
    c->durations.longest.promise_ms = 10000;
    lease_started(c);
    assert_false(may_vote(c, 1, false));
    assert_false(may_vote(c, 0, false));
    assert_false(lease_may_campaign(c));
    free(c);
}

/* Only the leader that was promised frees, and only in the term of the promise. */
static void release_frees_in_its_own_term_only(void **state)
{
    struct cluster *c = cluster_made(500);
    c->promised_to = 1;
    c->lease_term = 7;
    c->promise_until_us = clock_mono_us() + 10000000;
    assert_true(release(c, 1, 6));
    assert_true(release(c, 3, 7));
    assert_false(may_vote(c, 3, true));
    assert_true(release(c, 1, 7));
    assert_true(may_vote(c, 3, false));
    assert_false(lease_released(c, 1, "short", 5));
    free(c);
}

static struct cluster *cluster_of_three(struct raft_server servers[3])
{
    struct cluster *c = cluster_made(500);
    for (unsigned i = 0; i < 3; i++)
        servers[i] = (struct raft_server){ .id = i + 1, .role = RAFT_VOTER };
    c->raft.configuration.servers = servers;
    c->raft.configuration.n = 3;
    return c;
}

static bool may_vote_for_log(struct cluster *c, uint64_t term, uint64_t last_term, uint64_t last_index)
{
    struct raft_request_vote rv = {
        .candidate_id = 3, .term = term, .last_log_term = last_term, .last_log_index = last_index
    };
    return lease_may_vote(c, &rv);
}

/* It binds nobody, and libraft repeats it with the same term until it succeeds. */
static void a_pre_vote_has_no_term(void **state)
{
    struct raft_server servers[3];
    struct cluster *c = cluster_of_three(servers);
    struct raft_request_vote rv = {
        .candidate_id = 3, .term = 9, .last_log_term = 7, .last_log_index = 100, .pre_vote = true
    };
    c->peers[0] = (struct peer){ .id = 1, .hello.claim = { .term = 12, .applied_term = 7, .applied = 100 } };
    assert_true(lease_may_vote(c, &rv));
    rv.pre_vote = false;
    assert_false(lease_may_vote(c, &rv));
    rv.term = 13;
    assert_true(lease_may_vote(c, &rv));
    free(c);
}

/* Whatever this node has forgotten: it helps nobody to lead who lacks what another member has applied, and
 * gives no vote in a term that may have had its vote. */
static void no_vote_against_what_a_member_has_applied(void **state)
{
    struct raft_server servers[3];
    struct cluster *c = cluster_of_three(servers);
    c->peers[0] = (struct peer){ .id = 1, .hello.claim = { .term = 9, .applied_term = 7, .applied = 100 } };
    c->peers[1] = (struct peer){ .id = 3, .hello.claim = { .term = 50, .applied_term = 9, .applied = 900 } };
    assert_true(may_vote_for_log(c, 10, 7, 100));
    assert_true(may_vote_for_log(c, 10, 8, 90)); /* a later term's log has all of the earlier ones */
    assert_false(may_vote_for_log(c, 10, 7, 99));
    assert_false(may_vote_for_log(c, 10, 6, 200)); /* longer, but of another history */
    assert_false(may_vote_for_log(c, 9, 7, 100));
    c->peers[0].id = 4; /* not a member: its word does not count */
    assert_true(may_vote_for_log(c, 9, 1, 1));
    c->diverged = true;
    assert_false(may_vote_for_log(c, 10, 8, 100));
    free(c);
}

/* The leader has made this node a voter and has then lost its leadership. The node's log does not have that
 * change yet, nor the last entry of the copy that it has just fetched. Seed 687 found this. */
static void a_copy_ahead_of_the_log_decides_the_vote(void **state)
{
    struct raft_server servers[3];
    struct cluster *c = cluster_of_three(servers);
    struct claim claim;
    c->running = true;
    servers[1].role = RAFT_SPARE;
    c->replica.applied = 52;
    assert_false(may_vote_for_log(c, 4, 3, 54)); /* an older version gave the copy without its term */
    c->copied.index = 52;
    c->copied.term = 3;
    assert_true(may_vote_for_log(c, 4, 3, 54));
    assert_true(may_vote_for_log(c, 4, 3, 52));
    assert_false(may_vote_for_log(c, 4, 3, 51));
    assert_false(may_vote_for_log(c, 4, 2, 90));
    servers[1].role = RAFT_VOTER; /* the beginning of the log names it as a voter from its earlier life */
    assert_false(may_vote_for_log(c, 4, 3, 51));
    history_claim(c, &claim);
    assert_int_equal(claim.applied, 52);
    assert_int_equal(claim.applied_term, 3);
    free(c);
}

/* An acknowledgement waits for who may still read, and for nobody else. */
static void fence_waits_for_lease_holders(void **state)
{
    struct cluster *c = cluster_made(500);
    uint64_t now = clock_mono_us();
    c->peers[0] = (struct peer){ .id = 1, .lease_until_us = now + 10000000, .applied = 9 };
    c->peers[1] = (struct peer){ .id = 2, .lease_until_us = now + 10000000, .applied = 0 }; /* ourselves */
    c->peers[2] = (struct peer){ .id = 3, .lease_until_us = now, .applied = 0 };
    assert_null(lease_holder_behind(c, 9));
    assert_ptr_equal(lease_holder_behind(c, 10), &c->peers[0]);
    c->peers[0].applied = 10;
    assert_null(lease_holder_behind(c, 10));
    free(c);
}

/* --- settings that differ --- */

/* Node 2 has just been elected, and has the default settings. */
static struct cluster *leader_of_three(struct raft_server servers[3])
{
    struct cluster *c = cluster_of_three(servers);
    c->running = true;
    c->raft.current_term = 7;
    c->leader = true;
    c->elected_us = c->durations.term_began_us = clock_mono_us();
    c->durations.longest.lease_ms = 500;
    c->ping_at_us = UINT64_MAX;
    c->peers[0] = (struct peer){ .id = 1 };
    c->peers[1] = (struct peer){ .id = 3 };
    return c;
}

/* Node 1 answers. Without `durations`, it has release 0.7.0. */
static void pong(struct cluster *c, uint64_t ping_us, const struct durations *durations)
{
    enum { REPORT_BYTES = 8 + 8 + 1 + 16 + 17 }; /* from its time to its progress */
    struct buf b;
    buf_init(&b, 256);
    buf_u64(&b, 7);
    buf_u64(&b, ping_us);
    for (int i = 0; i < REPORT_BYTES; i++)
        buf_u8(&b, 0);
    buf_u32(&b, durations->promise_ms);
    buf_u32(&b, durations->lease_ms);
    assert_true(lease_pong(c, 1, b.data, b.length));
    buf_free(&b);
}

static void a_promise_lasts_as_long_as_the_member_says(void **state)
{
    struct raft_server servers[3];
    struct cluster *c = leader_of_three(servers);
    uint64_t now = clock_mono_us();
    pong(c, now, &(struct durations){ .promise_ms = 0 });
    assert_int_equal(c->peers[0].promise_until_us, 0);
    pong(c, now, &(struct durations){ .promise_ms = 100 });
    assert_int_equal(c->peers[0].promise_until_us, now + 99000);
    c->ping_at_us = UINT64_MAX;
    pong(c, now, &(struct durations){ .promise_ms = 60000 });
    assert_int_equal(c->ping_at_us, now + 29700000);
    free(c);
}

/* The second PONG was on its way during the release. */
static void a_failed_handover_revives_no_promise(void **state)
{
    struct raft_server servers[3];
    struct cluster *c = leader_of_three(servers);
    uint64_t now = clock_mono_us();
    pong(c, now, &(struct durations){ .promise_ms = 60000 });
    assert_true(lease_leader_valid(c));
    lease_release(c);
    pong(c, now, &(struct durations){ .promise_ms = 60000 });
    c->transferring = false;
    assert_false(lease_leader_valid(c));
    free(c);
}

static void a_leader_waits_for_leases_that_only_a_member_knows(void **state)
{
    struct raft_server servers[3];
    struct cluster *c = leader_of_three(servers);
    struct buf applied;
    buf_init(&applied, 64);
    buf_u64(&applied, 7);
    for (int i = 0; i < 3; i++)
        buf_u64(&applied, 0);
    buf_u32(&applied, 50000);
    assert_true(lease_applied(c, 1, applied.data, applied.length));
    assert_int_equal(c->peers[1].lease_until_us, c->elected_us + 50500000);
    pong(c, clock_mono_us(), &(struct durations){ .lease_ms = 60000 });
    assert_int_equal(c->peers[1].lease_until_us, c->elected_us + 60600000);
    assert_int_equal(c->peers[0].lease_until_us, 0);
    buf_free(&applied);
    free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(old_configuration_neither_elects_nor_excludes),
        cmocka_unit_test(promise_binds_until_it_ends),
        cmocka_unit_test(start_keeps_a_promise_unseen),
        cmocka_unit_test(release_frees_in_its_own_term_only),
        cmocka_unit_test(no_vote_against_what_a_member_has_applied),
        cmocka_unit_test(a_copy_ahead_of_the_log_decides_the_vote),
        cmocka_unit_test(a_pre_vote_has_no_term),
        cmocka_unit_test(fence_waits_for_lease_holders),
        cmocka_unit_test(a_promise_lasts_as_long_as_the_member_says),
        cmocka_unit_test(a_failed_handover_revives_no_promise),
        cmocka_unit_test(a_leader_waits_for_leases_that_only_a_member_knows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
