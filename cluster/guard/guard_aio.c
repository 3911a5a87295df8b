/* SPDX-License-Identifier: Apache-2.0 */
/* Rule 24. libraft has one kernel AIO context for each segment of the log, and destroys it on the loop when
 * the segment is full or a snapshot is taken. io_destroy(2) waits for the kernel's RCU grace periods, which
 * takes 30 to 60 ms. Meanwhile the node sends no heartbeats and acknowledges no writes.
 *
 * Nothing depends on the result, because libraft has already collected all writes and closed the file. But
 * raft_io offers no way to move the call, which libraft makes through syscall(2). So this program defines
 * that function, and hands this one system call of one thread to the pool. All other calls go to libc. */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/guard/guard.h"
#include "pantera/base/work.h"

enum { SYSCALL_ARGUMENTS = 6 };

typedef long syscall_fn(long number, ...);

struct teardown {
    struct work work;
    long context;
};

static _Thread_local bool defers_teardown;

static syscall_fn *libc_syscall(void)
{
    static syscall_fn *_Atomic found;

    if (!found)
        found = __extension__(syscall_fn *) dlsym(RTLD_NEXT, "syscall");
    return found;
}

static void teardown_run(struct work *work)
{
    struct teardown *t = container_of(work, struct teardown, work);

    (void)libc_syscall()(SYS_io_destroy, t->context);
    free(t);
}

/* False: the caller must destroy the context itself. */
static bool teardown_submit(long context)
{
    struct teardown *t = malloc(sizeof *t);

    if (!t)
        return false;
    t->context = context;
    work_submit_to(WORK_UPKEEP, &t->work, NULL, teardown_run, NULL);
    return true;
}

/* Like libc's version, this passes on six arguments even if the caller gave fewer. */
__attribute__((no_sanitize_address)) long syscall(long number, ...)
{
    long a[SYSCALL_ARGUMENTS];
    va_list list;

    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGUMENTS; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_io_destroy && defers_teardown && teardown_submit(a[0]))
        return 0;
    return libc_syscall()(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

void guard_defer_aio_teardown(void)
{
    defers_teardown = true;
}
