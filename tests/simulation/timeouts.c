/* SPDX-License-Identifier: Apache-2.0 */
/* Values of election_ms and lease_ms that differ by node, and change when a node restarts. No node may serve
 * reads for longer than the others believe. */
#include "tests/simulation/scenario.h"

enum { ROUNDS = 4, WRITE_EVERY = 200 * MS, CUT_FOR = 5 * SECOND };

static const struct timeouts usual = { .election_ms = 500, .lease_ms = 500 };

void timeouts_choose(struct machine *m)
{
    static const unsigned elections_ms[] = { 300, 500, 500, 2000 };
    static const unsigned leases_ms[] = { 400, 500, 1500,
                                          4000 }; /* at least two of the longest round trips */

    if (!scenario.timeouts_differ) {
        m->timeouts = usual;
        return;
    }
    m->timeouts.election_ms = elections_ms[chance(sizeof elections_ms / sizeof *elections_ms)];
    m->timeouts.lease_ms = leases_ms[chance(sizeof leases_ms / sizeof *leases_ms)];
    trace("node %d gets election_ms %u and lease_ms %u", m->id, m->timeouts.election_ms,
          m->timeouts.lease_ms);
}

static void restart(struct machine *m)
{
    machine_end(m, chance(2) ? KILLED : POWER_LOST);
    machine_start(m);
}

/* One node is cut off while it has a lease or the promises of its followers. The others change their leader
 * or their timeouts, and then acknowledge writes as early as they can. */
static void change_behind_cut(void)
{
    struct machine *cut_off = scenario_any(), *leader = operator_leader();

    network_isolate(cut_off, true);
    if (chance(3) == 0) {
        operator_sends(leader, "cluster.transfer", 0);
    } else {
        for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
            if (m != cut_off && m->wanted && chance(3))
                restart(m);
    }
    clients_write_beside(cut_off, CUT_FOR, WRITE_EVERY);
    network_isolate(cut_off, false);
}

void timeouts_check(void)
{
    for (int round = 0; round < ROUNDS && scenario_awaits_health("a change of timeouts"); round++)
        change_behind_cut();
}

void timeouts_reset(void)
{
    scenario.timeouts_differ = false;
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m->wanted && scenario_awaits_health("a restart with the usual timeouts"))
            restart(m);
}
