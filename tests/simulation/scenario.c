/* SPDX-License-Identifier: Apache-2.0 */
/* Founds a cluster of three, lets clients work while random faults happen, heals everything, and then
 * expects that the cluster works and that all replicas are equal. */
#include "tests/simulation/scenario.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum {
    FAULTS_FOR = 20 * SECOND,
    HEALS_WITHIN = 30 * SECOND,
    REPAIRED_WITHIN = 100 * SECOND, /* the comparison rests for a minute between its rounds */
    PROBATION = 30 * SECOND,        /* of a remote member whose link was unstable */
    QUIET = 2 * SECOND,
};

struct scenario scenario;

/* --- faults --- */

struct machine *scenario_any(void)
{
    struct machine *m;
    do
        m = &world.machines[chance(SIM_NODES)];
    while (!m->wanted);
    return m;
}

/* Every other start is one of a newer version. */
static void start_again(void *arg)
{
    struct machine *m = arg;
    if (chance(2) && !m->runs)
        operator_upgrades(m);
    else if (chance(2) && !m->runs)
        operator_goes_back(m);
    if (m->wanted || m->member)
        machine_start(m);
}

static void crash_it(struct machine *m)
{
    /* A copy from the founding would lead alone until it meets another node; see docs/reliability.md. */
    bool copied = m->cluster && m->cluster->running && !m->group && operator_satisfied() && chance(2);
    machine_end(m, chance(2) ? KILLED : POWER_LOST);
    if (copied)
        machine_back_up(m);
    at(between(50 * MS, 3 * SECOND), NULL, start_again, m);
}

static void crash(void)
{
    crash_it(scenario_any());
}

static void crash_all(void)
{
    bool power = chance(2);
    for (unsigned i = 0; i < SIM_NODES; i++) {
        machine_end(&world.machines[i], power ? POWER_LOST : KILLED);
        at(between(50 * MS, 2 * SECOND), NULL, start_again, &world.machines[i]);
    }
}

static void stop_well(void)
{
    struct machine *m = scenario_any();
    machine_stop(m);
    at(between(50 * MS, SECOND), NULL, start_again, m);
}

static void pause_it(struct machine *m)
{
    uint64_t us = chance(2) ? between(1, 200 * MS) : between(200 * MS, 4 * SECOND);
    trace("node %d pauses for %llu ms", m->id, (unsigned long long)us / MS);
    if (m->paused_until_us < world.now_us + us)
        m->paused_until_us = world.now_us + us;
}

static void pause_one(void)
{
    pause_it(scenario_any());
}

static void heal_network(void *arg)
{
    trace("the network is whole");
    for (int from = 1; from <= SIM_NODES; from++)
        for (int to = 1; to <= SIM_NODES; to++)
            network_cut(from, to, false);
}

static void cut_off(const struct machine *m)
{
    int a = m->id, ways = (int)chance(3); /* from it, to it, or both */
    bool whole = chance(2);
    int other = scenario_any()->id;
    for (int b = 1; b <= SIM_NODES; b++) {
        if (b == a || machine_of(b)->group != m->group || (!whole && b != other))
            continue;
        trace("cut: node %d %s node %d", a, ways == 0 ? "→" : ways == 1 ? "←" : "↔", b);
        if (ways != 1)
            network_cut(a, b, true);
        if (ways != 0)
            network_cut(b, a, true);
    }
    at(between(100 * MS, 5 * SECOND), NULL, heal_network, NULL);
}

static void cut_network(void)
{
    cut_off(scenario_any());
}

/* The first moments of a leader are the most delicate ones: much of it is not decided yet. */
static void hunt(void *arg)
{
    struct machine *m = arg;
    if (world.now_us > FAULTS_FOR)
        return;
    trace("node %d has just been elected", m->id);
    if (chance(2))
        crash_it(m);
    else if (chance(2))
        pause_it(m);
    else
        cut_off(m);
}

void scenario_elected(struct machine *m)
{
    if (chance(3) == 0)
        at(chance(4) ? chance(5 * MS) : chance(100 * MS), NULL, hunt, m);
}

static void slow_network(void)
{
    uint64_t most = chance(2) ? 400 : chance(2) ? 5 * MS : 60 * MS;
    trace("packets take up to %llu µs", (unsigned long long)most);
    network_delay(most / 8, most);
}

static void slow_disk(void)
{
    struct machine *m = scenario_any();
    uint64_t most = chance(2) ? 600 : chance(2) ? 10 * MS : 120 * MS;
    if (m->log)
        log_disk_delay(m, most);
    trace("writes of node %d take up to %llu µs", m->id, (unsigned long long)most);
}

static void jump_clock(void)
{
    struct machine *m = scenario_any();
    m->wall_offset_ms += (int64_t)between(0, 7200000) - 3600000;
    trace("the clock of node %d is off by %lld ms", m->id, (long long)m->wall_offset_ms);
}

static void hold_upgrade(void)
{
    operator_holds(true);
}

static void fail_reads(void)
{
    bad_disk_fails_reads(chance(4) ? 3 * SECOND : 8 * SECOND);
}

static void some_fault(void *arg)
{
    static void (*const faults[])(void) = { crash,
                                            crash,
                                            stop_well,
                                            pause_one,
                                            pause_one,
                                            cut_network,
                                            cut_network,
                                            slow_network,
                                            slow_disk,
                                            operator_hands_over,
                                            handovers_overlap,
                                            operator_resizes,
                                            operator_removes_by_mistake,
                                            operator_replaces_a_disk,
                                            jump_clock,
                                            hold_upgrade,
                                            fail_reads,
                                            sick_disk_strikes,
                                            sick_disk_strikes,
                                            sick_disk_strikes };
    if (world.now_us > FAULTS_FOR)
        return;
    void (*fault)(void) = faults[chance(sizeof faults / sizeof faults[0])];
    if (chance(25) == 0)
        crash_all();
    else if (scenario.bad_disks &&
             (fault == operator_resizes || fault == operator_replaces_a_disk || chance(3) == 0))
        bad_disk_strikes();
    else
        fault();
    at(between(10 * MS, scenario.groups ? SECOND : 2 * SECOND), NULL, some_fault, NULL);
}

/* --- a seed --- */

void __real_guard_install(struct guard *g, struct raft *r, const struct guard_hooks *hooks);
void __wrap_guard_install(struct guard *g, struct raft *r, const struct guard_hooks *hooks);
void __wrap_guard_install(struct guard *g, struct raft *r, const struct guard_hooks *hooks)
{
    __real_guard_install(g, r, hooks);
    g->disabled_rules = scenario.disabled_rules;
}

/* A seed has about a thousand entries, and real nodes take a snapshot after twenty thousand. */
static unsigned log_divisor;

void __real_raft_set_snapshot_threshold(struct raft *r, unsigned n);
void __wrap_raft_set_snapshot_threshold(struct raft *r, unsigned n);
void __wrap_raft_set_snapshot_threshold(struct raft *r, unsigned n)
{
    __real_raft_set_snapshot_threshold(r, n / log_divisor + 1);
}

void __real_raft_set_snapshot_trailing(struct raft *r, unsigned n);
void __wrap_raft_set_snapshot_trailing(struct raft *r, unsigned n);
void __wrap_raft_set_snapshot_trailing(struct raft *r, unsigned n)
{
    __real_raft_set_snapshot_trailing(r, n / log_divisor + 2);
}

static void begin(uint64_t seed, const char *dir)
{
    world.seed = seed;
    world.random[0] = seed * 0x9e3779b97f4a7c15ull + 1;
    world.random[1] = seed ^ 0xbf58476d1ce4e5b9ull;
    for (unsigned i = 0; i < 16; i++)
        chance(2);
    log_divisor = chance(3) ? (unsigned)between(100, 1000) : 1;
    scenario.bad_disks = !scenario.groups && chance(3) == 0;
    scenario.timeouts_differ = !scenario.groups && chance(2);
    bool upgrades = !scenario.remote && !scenario.bad_disks && chance(3);
    json_object_seed(1);
    replica_disk_begin();
    network_begin();
    for (int i = 0; i < SIM_NODES; i++) {
        struct machine *m = &world.machines[i];
        m->id = i + 1;
        m->rate = 1 + ((double)chance(8001) - 4000) / 1e6; /* leases allow 1 % between two clocks */
        snprintf(m->dir, sizeof m->dir, "%s/%d", dir, m->id);
        check(mkdir(m->dir, 0700) == 0);
        m->group = i / GROUP_NODES;
        m->wanted = i % GROUP_NODES < FOUNDERS && (scenario.groups || !m->group);
        m->schema = meta_schema_newest();
        if (scenario.remote && m->id > FOUNDERS && !m->group && (m->id == GROUP_NODES || chance(2))) {
            m->distance_us = between(10 * MS, 90 * MS);
            m->wanted = true;
        }
        if (m->wanted && upgrades) /* a node that is added later must know the schema of that time */
            m->schema = (int)between(SCHEMA_FLOOR, (uint64_t)m->schema);
        at(chance(500 * MS), NULL, start_again, m);
    }
    operator_begins();
    if (scenario.groups)
        groups_keep_moving(NULL);
}

static void heal(void)
{
    trace("no more faults");
    heal_network(NULL);
    network_delay(50, 400);
    for (unsigned i = 0; i < SIM_NODES; i++) {
        world.machines[i].paused_until_us = 0;
        sick_disk_heals(&world.machines[i]);
        world.machines[i].reads_fail_until_us = 0;
        if (world.machines[i].log)
            log_disk_delay(&world.machines[i], 600);
        if (world.machines[i].wanted)
            machine_start(&world.machines[i]);
    }
}

/* What each node believes, for a trace. */
static void describe(void)
{
    for (unsigned i = 0; i < SIM_NODES; i++) {
        const struct machine *m = &world.machines[i];
        const struct cluster *c = m->runs ? m->cluster : NULL;
        if (!c) {
            continue;
        } else if (!c->running) {
            trace("node %d has no replica", m->id);
            continue;
        }
        trace("node %d: state %d, term %llu, vote %llu, entries to %llu, committed %llu, applied %llu%s",
              m->id, (int)c->raft.state, c->raft.current_term, c->raft.voted_for, c->raft.last_stored,
              c->raft.commit_index, c->raft.last_applied, c->diverged ? ", diverged" : "");
        for (unsigned n = 0; n < MOST_MEMBERS; n++)
            if (c->peers[n].id)
                trace("  of node %d: %s%s, in term %llu it had applied entry %llu of term %llu",
                      c->peers[n].id, c->peers[n].up ? "connected" : "not connected",
                      c->peers[n].accepted ? "" : ", silent",
                      (unsigned long long)c->peers[n].hello.claim.term,
                      (unsigned long long)c->peers[n].hello.claim.applied,
                      (unsigned long long)c->peers[n].hello.claim.applied_term);
    }
}

static bool healed(void)
{
    if (scenario.remote && !operator_finishes_upgrade()) /* A hold can keep remote members out. */
        return false;
    return operator_satisfied() && clients_satisfied() && operator_finishes_upgrade();
}

static bool repaired(void)
{
    return operator_all_have_all() && replicas_are_equal(0);
}

static bool all_serve(void)
{
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m->wanted && !machine_serves(m))
            return false;
    return operator_all_have_all();
}

bool scenario_awaits_health(const char *occasion)
{
    uint64_t deadline_us = world.now_us + HEALS_WITHIN + (scenario.remote ? PROBATION : 0);

    while (!*world.violation && !all_serve()) {
        if (world.now_us > deadline_us) {
            describe();
            violated("%s: a node does not serve again, or a log stays behind", occasion);
        }
        run_until(world.now_us + 100 * MS);
    }
    return !*world.violation;
}

/* These sequences are too rare among random faults. */
static void invariants_check(void)
{
    handovers_check();
    if (scenario.timeouts_differ) {
        timeouts_check();
        timeouts_reset();
    }
    if (chance(2) && scenario_awaits_health("before a recovery"))
        recovery_check();
    scenario_awaits_health("after the planned faults");
}

/* The remote members stay in the configuration, but writes at home must become as fast as without them. */
static void remote_region_fails(void)
{
    run_until(world.now_us + QUIET);
    if (!replicas_are_equal(0))
        violated("the replicas or the members of the regions differ");
    operator_leaves();
    for (struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m->distance_us)
            machine_end(m, POWER_LOST);
    run_until(world.now_us + SECOND);
}

bool scenario_run(uint64_t seed, const char *dir)
{
    begin(seed, dir);
    clients_begin((unsigned)between(scenario.groups ? 10 : 1, 20), between(5, 400) * MS);
    at(between(100 * MS, 3 * SECOND), NULL, some_fault, NULL);
    run_until(FAULTS_FOR + 5 * SECOND);
    heal();
    clients_look();
    uint64_t deadline_us = FAULTS_FOR + HEALS_WITHIN + (scenario.remote ? PROBATION : 0);
    while (!*world.violation && !healed() && world.now_us < deadline_us) {
        if (scenario.bad_disks)
            operator_ends_dispute();
        run_until(world.now_us + 100 * MS);
    }
    if (!healed() && !*world.violation)
        describe();
    if (!healed())
        violated("the cluster does not work, %d s after the last fault", HEALS_WITHIN / SECOND);
    world.quiet = true;
    while (scenario.bad_disks && !*world.violation && !repaired() &&
           world.now_us < FAULTS_FOR + REPAIRED_WITHIN) {
        operator_ends_dispute();
        run_until(world.now_us + SECOND);
    }
    if (!*world.violation && !scenario.groups)
        invariants_check();
    if (!*world.violation && scenario.remote)
        remote_region_fails();
    if (!*world.violation)
        clients_check_speed();
    if (!*world.violation && !scenario.bad_disks && !scenario.groups && !scenario.remote)
        sick_disks_check();
    if (!*world.violation && scenario.bad_disks && !scenario.remote)
        disasters_strike();
    run_until(world.now_us + QUIET);
    for (int group = 0; group < SIM_GROUPS && !*world.violation; group++)
        if (!replicas_are_equal(group))
            violated("the replicas or the members of the nodes differ");
    if (!*world.violation)
        clients_check_outcomes();
    if (*world.violation)
        printf("seed %llu: %s\n", (unsigned long long)seed, world.violation);
    fflush(stdout);
    return !*world.violation;
}
