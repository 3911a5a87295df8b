/* SPDX-License-Identifier: Apache-2.0 */
/* Failed sign-ins, with a clock that stands. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "src/auth/internal.h"

#include <cmocka.h>
#undef fail

static uint64_t now;

static uint64_t fake_now(void)
{
    return now;
}

/* Ten a minute for one user from one address; others are not touched; it refills. */
static void throttle_limits_user_and_address(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    now = 1000;
    for (int i = 0; i < 10; i++)
        assert_int_equal(throttle_take(t, "joe", "10.0.0.1"), 0);
    uint64_t wait = throttle_take(t, "joe", "10.0.0.1");
    assert_in_range(wait, 5900, 6001);
    assert_int_equal(throttle_take(t, "ann", "10.0.0.1"), 0);
    assert_int_equal(throttle_take(t, "joe", "10.0.0.2"), 0);
    now += wait;
    assert_int_equal(throttle_take(t, "joe", "10.0.0.1"), 0);
    assert_true(throttle_take(t, "joe", "10.0.0.1") > 0);
    throttle_free(t);
}

/* Fifty a minute from one address, whoever is tried. */
static void throttle_limits_an_address(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    char user[16];
    for (int i = 0; i < 50; i++) {
        snprintf(user, sizeof user, "u%d", i);
        assert_int_equal(throttle_take(t, user, "10.0.0.1"), 0);
    }
    assert_true(throttle_take(t, "another", "10.0.0.1") > 0);
    assert_int_equal(throttle_take(t, "another", "10.0.0.2"), 0);
    throttle_free(t);
}

/* What was right does not count, however often. */
static void throttle_forgets_successes(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    for (int i = 0; i < 1000; i++) {
        assert_int_equal(throttle_take(t, "joe", "10.0.0.1"), 0);
        throttle_give_back(t, "joe", "10.0.0.1");
    }
    throttle_free(t);
}

/* A client of IPv6 can't move within its own network. */
static void throttle_sees_one_ipv6_network(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    char address[64];
    for (int i = 0; i < 10; i++) {
        snprintf(address, sizeof address, "2001:db8:1:2::%x", i + 1);
        assert_int_equal(throttle_take(t, "joe", address), 0);
    }
    assert_true(throttle_take(t, "joe", "2001:db8:1:2:ffff::1") > 0);
    assert_int_equal(throttle_take(t, "joe", "2001:db8:1:3::1"), 0);
    throttle_free(t);
}

/* Who has a /56 or a /48 has no more than two or four clients' worth of attempts. */
static void throttle_bounds_larger_ipv6_networks(void **state)
{
    for (int larger = 0; larger < 2; larger++) { /* 250 networks of a /56, then of a /48 */
        struct throttle *t = throttle_new(fake_now);
        int passed = 0;
        for (int i = 0; i < 250; i++) {
            char address[64], user[16];
            snprintf(address, sizeof address, "2001:db8:1:%x::1", larger ? i << 8 : i);
            snprintf(user, sizeof user, "u%d", i);
            passed += throttle_take(t, user, address) == 0;
        }
        assert_int_equal(passed, larger ? 200 : 100);
        assert_int_equal(throttle_take(t, "joe", "2001:db8:2::1"), 0);
        throttle_free(t);
    }
}

/* Guessing one user's password from many addresses is slow, and does not lock out the user, whose address
 * has made no mistake. */
static void throttle_is_fair_between_addresses(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    char address[64];
    int passed = 0;
    now = 1000;
    for (int round = 0; round < 10; round++)
        for (int i = 0; i < 50; i++) {
            snprintf(address, sizeof address, "10.0.1.%d", i);
            passed += throttle_take(t, "joe", address) == 0;
        }
    assert_int_equal(passed, 100 + 50); /* a hundred for the user, then one for each address */
    for (int i = 0; i < 5; i++) {
        assert_int_equal(throttle_take(t, "joe", "10.0.2.1"), 0);
        throttle_give_back(t, "joe", "10.0.2.1"); /* the right password */
    }
    assert_int_equal(throttle_take(t, "joe", "10.0.2.1"), 0);
    assert_int_equal(throttle_take(t, "ann", "10.0.1.1"), 0);
    throttle_free(t);
}

/* One client and one password get only a part of a user's reserve, and forged clients cannot exceed it. */
static void throttle_shares_the_reserve(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    struct attempt_origin job = { .user = "joe", .address = "10.0.0.1", .forwarded_for = "", .guess = "old" };
    char client[16];
    int passed = 0;

    for (int i = 0; i < 20; i++)
        passed += throttle_take_reserve(t, &job);
    assert_int_equal(passed, 3);
    job.guess = NULL;
    for (int i = 0; i < 20; i++)
        passed += throttle_take_reserve(t, &job);
    assert_int_equal(passed, 6);
    job.forwarded_for = client;
    for (int i = 0; i < 20; i++) {
        snprintf(client, sizeof client, "192.0.2.%d", i);
        passed += throttle_take_reserve(t, &job);
    }
    assert_int_equal(passed, 10);
    throttle_give_back_reserve(t, &job);
    assert_true(throttle_take_reserve(t, &job));
    job.user = "ann";
    assert_true(throttle_take_reserve(t, &job));
    throttle_free(t);
}

/* A single bucket tells what is left, and fills within its own time. */
static void throttle_takes_from_one_bucket(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    const struct share share = { "download", 3, 600 };
    float left;
    now = 1000;
    for (int i = 2; i >= 0; i--) {
        assert_int_equal(throttle_take_share(t, &share, &left), 0);
        assert_int_equal((int)left, i);
    }
    assert_in_range(throttle_take_share(t, &share, &left), 199, 201);
    now += 600;
    assert_int_equal(throttle_take_share(t, &share, &left), 0);
    assert_int_equal((int)left, 2);
    throttle_free(t);
}

/* The table does not grow, and filling it from elsewhere does not free whoever is throttled: what is
 * evicted is the fullest bucket, not the emptiest. */
static void throttle_keeps_the_worst(void **state)
{
    struct throttle *t = throttle_new(fake_now);
    char address[64];
    for (int i = 0; i < 10; i++)
        assert_int_equal(throttle_take(t, "joe", "10.0.0.1"), 0);
    for (int i = 0; i < 100000; i++) {
        snprintf(address, sizeof address, "11.%d.%d.%d", i >> 16, i >> 8 & 255, i & 255);
        assert_int_equal(throttle_take(t, "joe", address), 0);
    }
    assert_true(throttle_take(t, "joe", "10.0.0.1") > 0);
    throttle_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(throttle_limits_user_and_address),
        cmocka_unit_test(throttle_limits_an_address),
        cmocka_unit_test(throttle_forgets_successes),
        cmocka_unit_test(throttle_sees_one_ipv6_network),
        cmocka_unit_test(throttle_bounds_larger_ipv6_networks),
        cmocka_unit_test(throttle_is_fair_between_addresses),
        cmocka_unit_test(throttle_shares_the_reserve),
        cmocka_unit_test(throttle_takes_from_one_bucket),
        cmocka_unit_test(throttle_keeps_the_worst),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
