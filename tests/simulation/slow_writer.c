/* SPDX-License-Identifier: Apache-2.0 */
/* The thread that writes to the replica (cluster/writer.c): when its jobs run, and how they stall. */
#include "storage/meta/internal.h"
#include "tests/simulation/scenario.h"

enum { WAKE_UP_MAX = 150 };

static void job_done(void *arg)
{
    struct work *work = arg;
    work->done(work);
}

static void job_run(void *arg)
{
    struct work *work = arg;
    world.is_in_writer = true;
    work->run(work);
    world.is_in_writer = false;
    at(between(1, WAKE_UP_MAX) + world.at->writer_delay_us + stall_take(&world.at->writer_stall_us), world.at,
       job_done, work);
}

/* A job stalls either before readers can see its changes, or after. */
void writer_thread_submit(struct work *work)
{
    at_thread(between(1, WAKE_UP_MAX) + (chance(2) ? stall_take(&world.at->writer_stall_us) : 0), world.at,
              job_run, work);
}

/* Every transaction begins here, and may wait for a checkpoint. */
void __real_wal_begin(struct connection *c); /* NOLINT(bugprone-reserved-identifier): the linker's name */
void __wrap_wal_begin(struct connection *c); /* NOLINT(bugprone-reserved-identifier): the linker's name */
void __wrap_wal_begin(struct connection *c)
{
    if (!world.is_in_writer)
        violated("node %d writes to its replica on the loop", world.at->id);
    /* A process must not end in here, because all simulated processes share the mutex. */
    uint64_t reads_fail_until_us = world.at->reads_fail_until_us;
    world.at->reads_fail_until_us = 0;
    __real_wal_begin(c);
    world.at->reads_fail_until_us = reads_fail_until_us;
}
