/* SPDX-License-Identifier: Apache-2.0 */
/* Rule 24: the thread that runs libraft does not wait for io_destroy(2). */
#include "cluster/guard/guard.h" /* ahead of cmocka.h, whose fail() is a macro */
#include "pantera/base/work.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <dlfcn.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <semaphore.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { BLOCKERS = 64 }; /* more than the queue has threads */

static sem_t gate;

static void wait_at_gate(struct work *work)
{
    while (sem_wait(&gate) != 0)
        continue;
}

static aio_context_t context_new(void)
{
    aio_context_t context = 0;

    assert_int_equal(syscall(SYS_io_setup, 1L, &context), 0);
    return context;
}

static bool context_exists(aio_context_t context)
{
    struct io_event event;

    return syscall(SYS_io_getevents, context, 0L, 1L, &event, &(struct timespec){ 0 }) == 0;
}

static void libraft_gets_our_function(void **state)
{
    Dl_info program = { 0 }, function = { 0 };

    assert_true(dladdr(&gate, &program) && dladdr(dlsym(RTLD_DEFAULT, "syscall"), &function));
    assert_ptr_equal(function.dli_fbase, program.dli_fbase);
}

static void other_calls_keep_their_results(void **state)
{
    assert_int_equal(syscall(SYS_getpid), getpid());
    assert_int_equal(syscall(SYS_close, -1L), -1);
    assert_int_equal(errno, EBADF);
}

static void the_pool_destroys_contexts_once_it_is_asked_to(void **state)
{
    static struct work blockers[BLOCKERS];
    aio_context_t before = context_new(), after = context_new();

    sem_init(&gate, 0, 0);
    work_pool_start(0);
    for (unsigned i = 0; i < BLOCKERS; i++)
        work_submit_to(WORK_UPKEEP, &blockers[i], NULL, wait_at_gate, NULL);
    assert_int_equal(syscall(SYS_io_destroy, before), 0);
    guard_defer_aio_teardown();
    assert_int_equal(syscall(SYS_io_destroy, after), 0);
    assert_false(context_exists(before));
    assert_true(context_exists(after));

    for (unsigned i = 0; i < BLOCKERS; i++)
        sem_post(&gate);
    work_pool_stop();
    assert_false(context_exists(after));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(libraft_gets_our_function),
        cmocka_unit_test(other_calls_keep_their_results),
        cmocka_unit_test(the_pool_destroys_contexts_once_it_is_asked_to),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
