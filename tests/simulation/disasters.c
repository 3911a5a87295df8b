/* SPDX-License-Identifier: Apache-2.0 */
/* Two disasters for a cluster of three that has healed. Nothing else happens meanwhile, so the checks can say
 * exactly which replicas must remain. */
#include "tests/simulation/scenario.h"

enum { LOOK_EVERY = 100 * MS, PASSING_ERROR = 3 * SECOND, WITHIN = 30 * SECOND, WATCHED = 8 * SECOND };

static void expect_soon(bool (*condition)(void), const char *complaint)
{
    uint64_t end_us = world.now_us + WITHIN;

    while (!*world.violation && !condition()) {
        run_until(world.now_us + LOOK_EVERY);
        if (world.now_us > end_us)
            violated("%s", complaint);
    }
}

static bool all_serve(void)
{
    for (struct machine *m = world.machines; m < world.machines + FOUNDERS; m++)
        if (!machine_serves(m))
            return false;
    return operator_all_have_all() && operator_copies_are_confirmed();
}

static bool any_serves(void)
{
    for (struct machine *m = world.machines; m < world.machines + FOUNDERS; m++)
        if (machine_serves(m))
            return true;
    return false;
}

static bool is_disputed(void)
{
    return operator_all_have_all() && operator_sees_dispute();
}

static void passing_errors(void)
{
    uint64_t copied[FOUNDERS];

    for (int i = 0; i < FOUNDERS; i++) {
        copied[i] = world.machines[i].cluster->copied.index;
        /* A node that has had many errors prefers a copy. */
        folder_drop(world.machines[i].cluster->options, "replica-returns");
    }
    bad_disk_fails_reads(PASSING_ERROR);
    for (int i = 0; i < FOUNDERS; i++)
        clients_write(&world.machines[i]);
    run_until(world.now_us + WATCHED);
    expect_soon(all_serve, "the cluster does not serve after read errors that have damaged nothing");
    for (int i = 0; i < FOUNDERS && !*world.violation; i++)
        if (world.machines[i].cluster->copied.index != copied[i])
            violated("node %d has given up an intact replica", i + 1);
}

static void wrong_row_and_lost_volume(void)
{
    uint64_t first = chance(FOUNDERS), step = between(1, 2);
    struct machine *good = &world.machines[first], *wrong = &world.machines[(first + step) % FOUNDERS];
    struct machine *lost = &world.machines[(first + 2 * step) % FOUNDERS];
    uint64_t copied = good->cluster->copied.index;

    trace("node %d has the last good replica", good->id);
    machine_end(lost, KILLED);
    machine_wipe(lost);
    machine_end(wrong, KILLED);
    bad_disk_changes_rows(wrong);
    machine_start(wrong);
    machine_start(lost);
    expect_soon(is_disputed, "nobody reports the wrong row");
    if (chance(2) && !*world.violation)
        clients_write(good); /* it may meet the wrong row */
    run_until(world.now_us + SECOND);
    if (chance(2)) { /* the nodes must remember which replica is a copy */
        for (struct machine *m = world.machines; m < world.machines + FOUNDERS; m++) {
            machine_end(m, KILLED);
            machine_start(m);
        }
    }
    run_until(world.now_us + WATCHED);
    if (!good->cluster || !good->cluster->running || good->cluster->diverged ||
        good->cluster->health.outvoted || good->cluster->copied.index != copied)
        violated("node %d has given up the last good replica", good->id);
    expect_soon(any_serves, "no node serves during the dispute");
    expect_soon(is_disputed, "the dispute is forgotten");
    expect_soon(operator_ends_dispute, "no single replica differs from the others");
    expect_soon(all_serve, "the cluster does not serve after the operator's decision");
}

void disasters_strike(void)
{
    expect_soon(all_serve, "a copy is not confirmed");
    if (!*world.violation)
        passing_errors();
    if (!*world.violation)
        wrong_row_and_lost_volume();
}
