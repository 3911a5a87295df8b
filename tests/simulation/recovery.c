/* SPDX-License-Identifier: Apache-2.0 */
/* A recovery by mistake. One member is only cut off, but the operator takes the others for lost and lets it
 * continue alone. When the link returns, the majority must keep its data and continue to work. */
#include "tests/simulation/scenario.h"

enum {
    WRITE_EVERY = 200 * MS,
    CUT_NOTICED = 4 * SECOND, /* A node rejects a recovery until its connections have timed out. */
    RECOVERED_WITHIN = 5 * SECOND,
    WATCHED = 4 * SECOND,
};

static void recover(struct machine *m)
{
    unsigned recoveries = m->cluster->recoveries;

    m->is_split_off = true;
    operator_sends(m, "cluster.recover", 0);
    clients_write_beside(m, RECOVERED_WITHIN, WRITE_EVERY);
    if (!m->cluster || m->cluster->recoveries == recoveries)
        violated("node %d is cut off, but does not start a recovery", m->id);
}

/* The majority is without a lease for a moment, although it has not failed. */
static void majority_disturb(const struct machine *recovered)
{
    struct machine *m = scenario_any();

    if (m == recovered || !m->cluster)
        return;
    if (chance(2)) {
        operator_sends(m, "cluster.transfer", 0);
    } else {
        machine_end(m, KILLED);
        machine_start(m);
    }
}

void recovery_check_turn(const struct machine *m)
{
    const struct cluster *c = m->cluster;

    if (!scenario.keeps_replicas || m->distance_us)
        return;
    if (c->diverged || (!c->running && history_has_left(c->options)))
        violated("node %d gives up its replica, although it belongs to a working majority", m->id);
}

void recovery_check(void)
{
    struct machine *last = machine_of(GROUP_NODES);
    struct machine *m = last->distance_us && last->wanted && chance(4) ? last : scenario_any();

    /* The node loses its replica in the end, and that must not hide a difference. */
    run_until((world.stalls_end_us > world.now_us ? world.stalls_end_us : world.now_us) + SECOND);
    if (!replicas_are_equal(0))
        violated("the replicas or the members of the nodes differ before a recovery");
    network_isolate(m, true);
    clients_write_beside(m, CUT_NOTICED, WRITE_EVERY);
    if (!*world.violation)
        recover(m);
    scenario.keeps_replicas = true;
    network_isolate(m, false);
    clients_write_beside(m, WATCHED, WRITE_EVERY);
    majority_disturb(m);
    clients_write_beside(m, WATCHED, WRITE_EVERY);
    if (!clients_write_beside(m, WATCHED, WRITE_EVERY))
        violated("the majority does not work while node %d is recovered beside it", m->id);
    scenario.keeps_replicas = false;

    machine_end(m, KILLED);
    machine_wipe(m);
    m->is_split_off = false;
    machine_start(m);
}
