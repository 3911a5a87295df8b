/* SPDX-License-Identifier: Apache-2.0 */
/* Which of four followers the leader finds too slow, on a clock that the test moves. */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <setjmp.h>

#include "cluster/internal.h"

#include <cmocka.h>

enum { FOLLOWERS = 4, NEVER = 1 << 30 };

static struct cluster *c;
static uint64_t now_ms;

static int setup(void **state)
{
    static struct raft_server servers[FOLLOWERS + 1];

    check((c = calloc(1, sizeof *c)) != NULL);
    c->options = &c->own_options;
    c->own_options.id = FOLLOWERS + 1;
    c->raft.configuration = (struct raft_configuration){ servers, FOLLOWERS + 1 };
    for (int i = 0; i <= FOLLOWERS; i++) {
        servers[i] = (struct raft_server){ .id = (raft_id)i + 1, .role = RAFT_VOTER };
        c->peers[i] = (struct peer){ .id = i + 1, .lease_until_us = UINT64_MAX };
    }
    now_ms = 1000;
    return 0;
}

static int teardown(void **state)
{
    free(c);
    return 0;
}

/* An entry in every millisecond, which each follower applies after its `lag_ms`. Returns the slow ones as
 * bits. */
static unsigned slow_after(unsigned ms, const unsigned lag_ms[FOLLOWERS])
{
    unsigned slow = 0;

    while (ms--) {
        now_ms++;
        for (int i = 0; i < FOLLOWERS; i++)
            if (now_ms > c->peers[i].applied + lag_ms[i]) {
                c->peers[i].applied = now_ms - lag_ms[i];
                pace_applied(c, &c->peers[i], now_ms * 1000);
            }
        pace_committed(c, now_ms, now_ms * 1000, now_ms * 1000);
        if (now_ms % 20 == 0)
            pace_step(c, now_ms * 1000);
    }
    for (int i = 0; i < FOLLOWERS; i++)
        slow |= (unsigned)c->peers[i].pace.slow << i;
    assert_int_equal(c->f_slow, __builtin_popcount(slow));
    return slow;
}
#define SLOW_AFTER(ms, ...) slow_after(ms, (unsigned[]){ __VA_ARGS__ })

static void a_slow_member_stays_out_until_it_keeps_up(void **state)
{
    assert_int_equal(SLOW_AFTER(3000, 20, 2, 2, 2), 0);
    for (int i = 0; i < 20; i++)
        assert_int_equal(SLOW_AFTER(1000, 20, 2, 2, 2), 1);
    assert_int_equal(SLOW_AFTER(4000, 2, 2, 2, 2), 1);
    assert_int_equal(SLOW_AFTER(2000, 2, 2, 2, 2), 0);
}

static void slow_means_slower_than_a_majority(void **state)
{
    assert_int_equal(SLOW_AFTER(20000, 12, 1, 1, 1), 0);
    assert_int_equal(SLOW_AFTER(20000, 400, 200, 200, 200), 0);
    assert_int_equal(SLOW_AFTER(20000, 200, 200, 200, 2), 0);
    assert_int_equal(SLOW_AFTER(20000, 200, 200, 2, 2), 3);
    assert_int_equal(SLOW_AFTER(20000, 200, 200, NEVER, 2), 4); /* now every write needs one of the two */
}

static void pauses_are_forgiven(void **state)
{
    for (int i = 0; i < 20; i++) {
        assert_int_equal(SLOW_AFTER(500, NEVER, 2, 2, 2), 0);
        assert_int_equal(SLOW_AFTER(1500, 2, 2, 2, 2), 0);
    }
}

static void a_stall_of_all_members_is_forgiven(void **state)
{
    assert_int_equal(SLOW_AFTER(100, 2, 2, 2, 2), 0);
    assert_int_equal(SLOW_AFTER(3000, NEVER, NEVER, NEVER, NEVER), 0);
    assert_int_equal(SLOW_AFTER(40, NEVER, 2, 2, 2), 0);
    assert_int_equal(SLOW_AFTER(40, 2, 2, 2, 2), 0);
}

static void an_absent_member_comes_back_at_once(void **state)
{
    c->peers[0].lease_until_us = (now_ms + 500) * 1000;
    assert_int_equal(SLOW_AFTER(20000, NEVER, 2, 2, 2), 0);
    c->peers[0].lease_until_us = UINT64_MAX;
    assert_int_equal(SLOW_AFTER(100, 2, 2, 2, 2), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        CASE(a_slow_member_stays_out_until_it_keeps_up),
        CASE(slow_means_slower_than_a_majority),
        CASE(pauses_are_forgiven),
        CASE(a_stall_of_all_members_is_forgiven),
        CASE(an_absent_member_comes_back_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
