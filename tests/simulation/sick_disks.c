/* SPDX-License-Identifier: Apache-2.0 */
/* Disks that stall or are slow, under the log or under the replica: as random faults, and in a
 * healthy cluster. It must route around one of them, and must not make a pair of faults worse. */
#include "tests/simulation/scenario.h"

enum {
    SHORT_STALL = 3 * SECOND,
    LONG_STALL = 14 * SECOND,
    SLOW_WRITE = 300 * MS,
    HANDED_OVER = 10 * SECOND,  /* the successor can lose its first election */
    DEBT_FORGIVEN = 6 * SECOND, /* a member that was slow under the last fault has a lease again */
    WRITE_EVERY = 50 * MS,
};

enum disk_part { LOG, REPLICA };

static uint64_t *stall_of(struct machine *m, enum disk_part part)
{
    return part == LOG ? &m->log_stall_us : &m->writer_stall_us;
}

uint64_t stall_take(uint64_t *planned_us)
{
    uint64_t stall_us = *planned_us;

    *planned_us = 0;
    if (world.stalls_end_us < world.now_us + stall_us)
        world.stalls_end_us = world.now_us + stall_us;
    return stall_us;
}

static uint64_t *delay_of(struct machine *m, enum disk_part part)
{
    return part == LOG ? &m->log_delay_us : &m->writer_delay_us;
}

static enum disk_part any_part(void)
{
    return chance(2) ? LOG : REPLICA;
}

static const char *part_name(enum disk_part part)
{
    return part == LOG ? "log" : "replica";
}

/* --- a random fault --- */

void sick_disk_heals(struct machine *m)
{
    *stall_of(m, LOG) = *stall_of(m, REPLICA) = 0;
    *delay_of(m, LOG) = *delay_of(m, REPLICA) = 0;
}

static void on_healed(void *machine)
{
    sick_disk_heals(machine);
}

void sick_disk_strikes(void)
{
    struct machine *m = scenario_any();
    enum disk_part part = any_part();

    if (chance(3) == 0) {
        *delay_of(m, part) = between(MS, (uint64_t)2 * SLOW_WRITE);
        trace("each write to the %s of node %d takes %llu ms", part_name(part), m->id,
              (unsigned long long)*delay_of(m, part) / MS);
        at(between(SECOND, LONG_STALL), NULL, on_healed, m);
        return;
    }
    *stall_of(m, part) = chance(4) ? between(MS, SHORT_STALL) : between(SHORT_STALL, LONG_STALL);
    trace("the next write to the %s of node %d takes %llu ms", part_name(part), m->id,
          (unsigned long long)*stall_of(m, part) / MS);
}

/* --- checks of a healthy cluster --- */

static struct machine *member_find(bool leads, const struct machine *except)
{
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m != except && m->wanted && m->cluster && m->cluster->leader == leads && machine_serves(m))
            return m;
    return NULL;
}

static void run_for(uint64_t duration_us)
{
    run_until(world.now_us + duration_us);
}

static void write_for(struct machine *m, uint64_t duration_us)
{
    for (uint64_t end_us = world.now_us + duration_us; world.now_us < end_us; run_for(WRITE_EVERY))
        clients_write(m);
}

static void expect_return(struct machine *m, uint64_t within_us)
{
    for (uint64_t end_us = world.now_us + within_us; world.now_us < end_us && !machine_serves(m);)
        run_for((uint64_t)100 * MS);
    if (!machine_serves(m))
        violated("node %d does not return after its disk has recovered", m->id);
}

/* One slow write costs neither a lease nor an election. */
static void check_short_stall(struct machine *leader, struct machine *follower)
{
    raft_term term = leader->cluster->raft.current_term;
    uint64_t end_us = world.now_us + SHORT_STALL + SECOND;

    *stall_of(leader, any_part()) = SHORT_STALL;
    const bool *is_acknowledged = clients_write(follower);
    while (world.now_us < end_us && !*world.violation) {
        run_for((uint64_t)10 * MS);
        for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
            if (m->wanted && (!machine_serves(m) || m->cluster->raft.current_term != term))
                violated("node %d loses its lease or its leader during a slow write", m->id);
    }
    if (!*is_acknowledged)
        violated("a slow write is not acknowledged");
}

/* The write that stalls may be the first half of a membership change. */
static void check_stalled_leader(struct machine *leader, struct machine *follower)
{
    enum disk_part part = any_part();
    raft_term term = leader->cluster->raft.current_term;

    *stall_of(leader, part) = LONG_STALL;
    if (chance(2))
        operator_sends(follower, "cluster.add", GROUP_NODES);
    run_for(WRITE_EVERY);
    clients_write(follower);
    run_for(SECOND);
    const bool *is_acknowledged = clients_write(follower);
    run_for(HANDED_OVER - SECOND);
    /* With four voters the successor needs all three healthy votes. If its request overtakes the release of
     * one promise, that takes several more elections. */
    if (voters_count(leader->cluster) == 4)
        run_for((uint64_t)2 * SECOND);
    if (leader->cluster->leader || !*is_acknowledged)
        violated("writes wait for node %d, whose %s is stalled", leader->id, part_name(part));
    if (part == LOG && leader->cluster->raft.current_term != term)
        violated("node %d blocks its loop by storing a term on its stalled disk", leader->id);
    expect_return(leader, LONG_STALL);
}

/* Healthy disks hiccup too. Such a member counts as faster only after a series of good entries. */
static bool voter_had_hiccup(struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (peer_is_voter(c, p) && p->progress.slowest_entry_us >= SLOW_WRITE / 3)
            return true;
    return false;
}

static void check_slow_leader(struct machine *leader, struct machine *follower)
{
    enum disk_part part = any_part();

    *delay_of(leader, part) = SLOW_WRITE;
    write_for(follower, HANDED_OVER);
    if (leader->cluster->leader && voter_had_hiccup(leader->cluster))
        write_for(follower, HANDED_OVER);
    if (leader->cluster->leader)
        violated("node %d keeps leading with a slow %s", leader->id, part_name(part));
    sick_disk_heals(leader);
    expect_return(leader, LONG_STALL);
}

/* A follower has the whole log but has applied little of it. Then the leader pauses. */
static void check_slow_follower(struct machine *leader, struct machine *follower)
{
    struct machine *healthy = member_find(false, follower);

    follower->writer_delay_us = SLOW_WRITE;
    write_for(leader, (uint64_t)6 * SECOND);
    run_for(SECOND);
    leader->paused_until_us = world.now_us + (uint64_t)1500 * MS;
    run_for((uint64_t)3 * SECOND);
    const bool *is_acknowledged = clients_write(healthy);
    run_for((uint64_t)2 * SECOND);
    if (follower->cluster->leader || !*is_acknowledged)
        violated("node %d stops the cluster with its slow replica", follower->id);
    sick_disk_heals(follower);
    expect_return(follower, LONG_STALL);
}

/* --- pairs of faults --- */

enum fault { DOWN, STALLED, SLOW };

static void fault_begin(struct machine *m, enum fault fault, enum disk_part part)
{
    if (fault == DOWN) {
        trace("node %d stops responding", m->id);
        m->paused_until_us = world.now_us + LONG_STALL;
    } else if (fault == STALLED) {
        trace("the %s of node %d stalls", part_name(part), m->id);
        *stall_of(m, part) = LONG_STALL;
    } else {
        trace("the %s of node %d is slow", part_name(part), m->id);
        *delay_of(m, part) = SLOW_WRITE;
    }
}

/* The leader's disk is sick, and the healthy members are not a majority. A handover could not succeed, so the
 * leader must stay, and keep serving reads. */
static void check_sick_leader_without_majority(struct machine *leader)
{
    unsigned voters = voters_count(leader->cluster);
    raft_term term = leader->cluster->raft.current_term;
    enum fault own = chance(2) ? STALLED : SLOW, other = chance(2) ? DOWN : own;
    enum disk_part own_part = any_part();
    unsigned victims = other != DOWN && chance(2) ? voters - 1 : (voters - 1) / 2;

    fault_begin(leader, own, own_part);
    for (struct machine *m = world.machines; victims && m < world.machines + GROUP_NODES; m++)
        if (m != leader && m->wanted) {
            fault_begin(m, other, own == SLOW ? own_part : LOG);
            victims--;
        }
    for (uint64_t end_us = world.now_us + LONG_STALL - SECOND; world.now_us < end_us && !*world.violation;) {
        clients_write(leader);
        run_for(SLOW_WRITE);
        if (!machine_serves(leader) || leader->cluster->raft.current_term != term)
            violated("node %d gives up the leadership without a healthy majority", leader->id);
    }
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        sick_disk_heals(m);
    run_for(LONG_STALL);
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m->wanted)
            expect_return(m, LONG_STALL);
}

void sick_disks_check(void)
{
    static void (*const checks[])(struct machine *, struct machine *) = {
        check_short_stall,
        check_stalled_leader,
        check_slow_leader,
        check_slow_follower,
    };

    run_for(DEBT_FORGIVEN);
    struct machine *leader = member_find(true, NULL), *follower = member_find(false, NULL);
    if (!leader || !follower || !member_find(false, follower))
        violated("fewer than three members of the healthy cluster serve");
    else if (chance(3) == 0)
        check_sick_leader_without_majority(leader);
    else
        checks[chance(sizeof checks / sizeof checks[0])](leader, follower);
}
