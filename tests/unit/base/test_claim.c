/* SPDX-License-Identifier: Apache-2.0 */
/* The node's total here is only what is promised, because memory_open is never called. */
#include "pantera/base/claim.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/budget.h"
#include "pantera/base/buf.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/resources.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#define NODE_BYTES MIB(256)
enum { THREADS = 8, JOBS = 40 };

static int node_set(void **state)
{
    json_prepare();
    resources_set((struct resources){ .cores = 2, .memory_bytes = NODE_BYTES });
    return 0;
}

static void only_an_unused_share_grants_more_than_it_has(void **state)
{
    assert_true(memory_reserve(MEMORY_PARTS_FILLING, MIB(100)));
    assert_false(memory_reserve(MEMORY_PARTS_FILLING, 1));
    memory_release(MEMORY_PARTS_FILLING, MIB(100));
    assert_true(memory_reserve(MEMORY_PARTS_FILLING, MIB(10)));
    assert_true(memory_reserve(MEMORY_PARTS_FILLING, MIB(6)));
    assert_false(memory_reserve(MEMORY_PARTS_FILLING, 1));
    memory_release(MEMORY_PARTS_FILLING, MIB(16));
}

static void only_a_body_that_is_alone_can_exceed_the_share(void **state)
{
    struct body_memory first = { 0 }, second = { 0 };

    assert_int_equal(body_memory_grow(&first, MIB(20), NULL), OK);
    assert_int_equal(body_memory_grow(&second, MIB(12), NULL), OK);
    assert_int_equal(body_memory_grow(&second, MIB(13), NULL), ERR_UNAVAILABLE);
    body_memory_release(&second);
    assert_int_equal(body_memory_grow(&first, MIB(64), NULL), OK);
    assert_int_equal(body_memory_grow(&second, KIB(16), NULL), OK);
    assert_int_equal(body_memory_grow(&first, 2 * NODE_BYTES, NULL), ERR_UNAVAILABLE);
    body_memory_release(&first);
    assert_int_equal(memory_reserved(MEMORY_BODIES), 0);
}

static _Atomic size_t highest;
static _Atomic unsigned uncovered;

static void total_note(void)
{
    for (size_t seen = highest, total = memory_total(); total > seen;)
        if (atomic_compare_exchange_weak(&highest, &seen, total))
            break;
}

/* Half of the jobs need far more than they have estimated. */
static void *jobs_run(void *seed)
{
    for (unsigned i = 0; i < JOBS; i++) {
        size_t estimate = claim_estimate(KIB((size_t)rand_r(seed) % 2 * 4096));
        claim_begin(claim_lane_for(estimate), estimate);
        uncovered += !claim_cover(rand_r(seed) % 2 ? MIB((size_t)rand_r(seed) % 96) : estimate / 2, 0);
        total_note();
        usleep(200);
        claim_end();
    }
    return NULL;
}

static void jobs_take_turns_and_all_get_their_memory(void **state)
{
    pthread_t threads[THREADS];
    unsigned seeds[THREADS];

    for (unsigned i = 0; i < THREADS; i++) {
        seeds[i] = i;
        assert_int_equal(pthread_create(&threads[i], NULL, jobs_run, &seeds[i]), 0);
    }
    for (unsigned i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(uncovered, 0);
    assert_in_range(highest, MIB(96), memory_part(MEMORY_CEILING + 1));
    assert_int_equal(memory_total(), 0);
}

static void *page_read(void *ret_size)
{
    size_t estimate = claim_estimate(MIB(3));

    claim_begin(claim_lane_for(estimate), estimate);
    *(size_t *)ret_size = claim_size();
    claim_end();
    return NULL;
}

static void a_page_of_usual_size_does_not_wait_for_a_large_job(void **state)
{
    pthread_t thread;
    size_t size = 0;

    claim_begin(LANE_LARGE, claim_large_most());
    assert_int_equal(pthread_create(&thread, NULL, page_read, &size), 0);
    pthread_join(thread, NULL);
    claim_end();
    assert_int_equal(size, MIB(32));
}

/* About 20 MiB when it is parsed. */
static json_t *dense_read(void)
{
    struct buf text;

    buf_init(&text, MIB(1));
    for (unsigned i = 0; i < 100000; i++)
        (void)buf_puts(&text, i ? ",{}" : "[{}");
    assert_int_equal(buf_puts(&text, "]"), OK);
    json_t *value = json_read(text.data, text.length, 0, NULL);
    buf_free(&text);
    return value;
}

static void a_full_node_rejects_a_body_but_reads_what_it_has_stored(void **state)
{
    struct why why;

    memory_promise(memory_part(MEMORY_CEILING));
    budget_begin_on_loop(MIB(1));
    assert_null(dense_read());
    assert_int_equal(budget_end(OK, "the body", &why), ERR_UNAVAILABLE);
    assert_non_null(strstr(why.text, "free memory"));

    claim_begin(LANE_LOOP, KIB(1));
    json_t *stored = dense_read();
    assert_non_null(stored);
    json_decref(stored);
    claim_end();
    memory_withdraw(memory_part(MEMORY_CEILING));
    assert_int_equal(memory_total(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_unused_share_grants_more_than_it_has),
        cmocka_unit_test(only_a_body_that_is_alone_can_exceed_the_share),
        cmocka_unit_test(jobs_take_turns_and_all_get_their_memory),
        cmocka_unit_test(a_page_of_usual_size_does_not_wait_for_a_large_job),
        cmocka_unit_test(a_full_node_rejects_a_body_but_reads_what_it_has_stored),
    };

    return cmocka_run_group_tests(tests, node_set, NULL);
}
