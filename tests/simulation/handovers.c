/* SPDX-License-Identifier: Apache-2.0 */
/* Two handovers that overlap. The first goes to a paused node, and expires. That node wakes up during the
 * second, so two candidates of one term each have the leader's permission to campaign. */
#include "tests/simulation/scenario.h"

enum {
    ROUNDS = 4,
    GAP_LEAST = 60 * MS, /* between the handovers; libraft notices the timeout only at its next tick */
    GAP_MOST = 200 * MS,
    WAKES_WITHIN = 20 * MS,
    ELECTED_WITHIN = 500 * MS,
};

static struct machine *voter_other_than(const struct machine *one, const struct machine *another)
{
    struct machine *m;

    do
        m = scenario_any();
    while (m->group || m->distance_us || m == one || m == another);
    return m;
}

static void hand_over_to(void *arg)
{
    const struct machine *successor = arg;
    struct machine *leader = operator_leader();

    if (leader)
        operator_sends(leader, "cluster.transfer", successor->id);
}

/* Returns the time until the first successor wakes up. */
static uint64_t overlap_begin(const struct machine *leader)
{
    struct machine *late = voter_other_than(leader, NULL), *chosen = voter_other_than(leader, late);
    uint64_t expired_us = (uint64_t)leader->timeouts.election_ms * MS + between(GAP_LEAST, GAP_MOST);
    uint64_t awake_us = expired_us + (chance(4) ? chance(MS / 2) : chance(WAKES_WITHIN));

    trace("handovers to nodes %d and %d overlap", late->id, chosen->id);
    if (late->paused_until_us < world.now_us + awake_us)
        late->paused_until_us = world.now_us + awake_us;
    hand_over_to(late);
    at(expired_us, NULL, hand_over_to, chosen);
    return awake_us;
}

void handovers_overlap(void)
{
    const struct machine *leader = operator_leader();

    if (leader)
        overlap_begin(leader);
}

/* The late successor gets votes only if no write has made its log outdated, so this needs an idle cluster. */
void handovers_check(void)
{
    for (int round = 0; round < ROUNDS && scenario_awaits_health("overlapping handovers"); round++)
        run_until(world.now_us + overlap_begin(operator_leader()) + ELECTED_WITHIN);
}
