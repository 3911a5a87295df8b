/* SPDX-License-Identifier: Apache-2.0 */
/* The thread that writes to the replica (cluster/writer.c): when its jobs run, how they stall, and what must
 * be true meanwhile. */
#include "storage/meta/internal.h"
#include "tests/simulation/scenario.h"

enum { WAKE_UP_MAX = 150, SLOW_WRITE = 3 * SECOND, HANGING_WRITE = 14 * SECOND };
enum { HANDED_OVER = 10 * SECOND };  /* the successor can lose its first election */
enum { DEBT_FORGIVEN = 6 * SECOND }; /* a member that was slow under the last fault has a lease again */

/* --- the thread --- */

static uint64_t stall_take(struct machine *m)
{
    uint64_t stall_us = m->writer_stall_us;
    m->writer_stall_us = 0;
    return stall_us;
}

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
    at(between(1, WAKE_UP_MAX) + stall_take(world.at), world.at, job_done, work);
}

/* A job stalls either before readers can see its changes, or after. */
void writer_thread_submit(struct work *work)
{
    at_thread(between(1, WAKE_UP_MAX) + (chance(2) ? stall_take(world.at) : 0), world.at, job_run, work);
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

/* --- a fault --- */

void writer_stalls(void)
{
    struct machine *m = scenario_any();
    m->writer_stall_us = chance(4) ? between(MS, SLOW_WRITE) : between(SLOW_WRITE, HANGING_WRITE);
    trace("the next write of node %d takes %llu ms", m->id, (unsigned long long)m->writer_stall_us / MS);
}

/* --- checks of a healthy cluster --- */

static struct machine *member_find(bool leads)
{
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m->wanted && m->cluster && m->cluster->leader == leads && machine_serves(m))
            return m;
    return NULL;
}

static void check_slow_write(struct machine *leader)
{
    raft_term term = leader->cluster->raft.current_term;
    uint64_t end_us = world.now_us + SLOW_WRITE + SECOND;

    leader->writer_stall_us = SLOW_WRITE;
    const bool *is_acknowledged = clients_write(member_find(false));
    while (world.now_us < end_us && !*world.violation) {
        run_until(world.now_us + (uint64_t)10 * MS);
        for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
            if (m->wanted && (!machine_serves(m) || m->cluster->raft.current_term != term))
                violated("node %d loses its lease or its leader during a slow write", m->id);
    }
    if (!*is_acknowledged)
        violated("a slow write is not acknowledged");
}

static void check_hanging_write(struct machine *leader)
{
    uint64_t end_us = world.now_us + HANGING_WRITE + (uint64_t)2 * SECOND;
    struct machine *follower = member_find(false);

    leader->writer_stall_us = HANGING_WRITE;
    clients_write(follower);
    run_until(world.now_us + SECOND);
    const bool *is_acknowledged = clients_write(follower);
    run_until(world.now_us + HANDED_OVER - SECOND);
    if (leader->cluster->leader || !*is_acknowledged)
        violated("writes wait for node %d, whose writer hangs", leader->id);
    run_until(end_us);
    if (!machine_serves(leader))
        violated("node %d does not return after its writer has hung", leader->id);
}

void writer_check_stalls(void)
{
    run_until(world.now_us + DEBT_FORGIVEN);
    struct machine *leader = member_find(true);

    if (!leader) {
        violated("the healthy cluster has no leader");
        return;
    }
    check_slow_write(leader);
    if (!*world.violation && chance(2))
        check_hanging_write(leader);
}
