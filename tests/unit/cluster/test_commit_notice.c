/* SPDX-License-Identifier: Apache-2.0 */
/* A follower leaves out only those answers that tell the leader nothing new. */
#include "cluster/internal.h" /* ahead of cmocka.h, whose fail() is a macro */
#include "cluster/wire.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

enum { HEARTBEAT_MS = 3600 * 1000 }; /* so that nothing expires while a test runs */

static bool is_repeated(struct confirmation *last, raft_term term, raft_index index, raft_index rejected)
{
    struct raft_message m = {
        .type = RAFT_IO_APPEND_ENTRIES_RESULT,
        .append_entries_result = { .term = term, .rejected = rejected, .last_log_index = index },
    };
    return confirmation_is_repeated(last, &m, HEARTBEAT_MS);
}

static void a_new_index_or_term_is_confirmed_once(void **state)
{
    struct confirmation last = { 0 };

    assert_false(is_repeated(&last, 2, 7, 0));
    assert_true(is_repeated(&last, 2, 7, 0));
    assert_false(is_repeated(&last, 2, 8, 0));
    assert_false(is_repeated(&last, 3, 8, 0));
    assert_true(is_repeated(&last, 3, 8, 0));
}

static void a_rejection_and_the_answer_to_the_next_probe_are_sent(void **state)
{
    struct confirmation last = { 0 };

    assert_false(is_repeated(&last, 2, 7, 0));
    assert_false(is_repeated(&last, 2, 7, 9));
    assert_false(is_repeated(&last, 2, 7, 9));
    assert_false(is_repeated(&last, 2, 7, 0));
}

static void a_regular_heartbeat_is_answered(void **state)
{
    struct confirmation last = { 0 };

    assert_false(is_repeated(&last, 2, 7, 0));
    last.sent_us -= (uint64_t)HEARTBEAT_MS * 1000 / 2;
    assert_false(is_repeated(&last, 2, 7, 0));
}

static void other_messages_are_always_sent(void **state)
{
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES, .append_entries = { .term = 2 } };
    struct confirmation last = { 0 };

    assert_false(confirmation_is_repeated(&last, &m, HEARTBEAT_MS));
    assert_false(confirmation_is_repeated(&last, &m, HEARTBEAT_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_index_or_term_is_confirmed_once),
        cmocka_unit_test(a_rejection_and_the_answer_to_the_next_probe_are_sent),
        cmocka_unit_test(a_regular_heartbeat_is_answered),
        cmocka_unit_test(other_messages_are_always_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
