/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that write and read settings through any node, and compare what they are told with what was
 * acknowledged before. Each value is written once, so a value tells which write it comes from. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "tests/simulation/scenario.h"

enum { MOST_VALUES = 100000 };
enum { TIMED_WRITES = 20, SLOW_WRITES_ALLOWED = 6, SLOW_WRITE = 20 * MS, LONGEST_BREAK = 200 * MS };

enum fate { NEVER_RUN, UNKNOWN, ACKNOWLEDGED };

static struct {
    enum fate fate[MOST_VALUES]; /* by value */
    uint64_t run[MOST_VALUES];   /* the write's result (runs.c), if acknowledged */
    int name[MOST_VALUES], group[MOST_VALUES];
    int count;
    uint64_t think_us;
    uint64_t acknowledged[NAMES]; /* the run of the newest acknowledged write */
    bool looking;
    bool wrote[SIM_NODES], read[SIM_NODES]; /* since clients_look */
} history;

struct client {
    int number;
    struct machine *node;
    unsigned life;
    int epoch; /* in which the request found its group */
    /* a write */
    struct proposal proposal;
    int value;
    bool is_acknowledged;
    /* a read */
    int name;
    uint64_t must_see; /* the run of the newest write that was acknowledged when the read began */
};

void clients_name(int name, char ret[32])
{
    snprintf(ret, 32, "simulated.%d", name);
}

static void next_request(void *arg);

static void think(struct client *c)
{
    at(chance(history.think_us), NULL, next_request, c);
}

/* --- writes --- */

static void acknowledged(const struct client *c, uint64_t run)
{
    if (!run)
        violated("the write of value %d is acknowledged without its result", c->value);
    check_visible(c->node->group, c->proposal.index);
    history.fate[c->value] = ACKNOWLEDGED;
    history.run[c->value] = run;
    if (run > history.acknowledged[c->name])
        history.acknowledged[c->name] = run;
    if (history.looking)
        history.wrote[c->node->id - 1] = true;
}

static void on_done(struct proposal *p)
{
    struct client *c = p->arg;
    uint64_t run = (uint64_t)json_integer_value(p->result);
    json_decref(p->result);
    trace("client %d: value %d: %s, entry %llu, run %llu", c->number, c->value, err_name(p->err),
          (unsigned long long)p->index, (unsigned long long)run);
    c->is_acknowledged = p->err == OK;
    if (p->err == OK)
        acknowledged(c, run);
    else if (p->err == ERR_NOT_LEADER || p->err == ERR_UNAVAILABLE ||
             (p->err == ERR_CONFLICT && c->node->group))
        history.fate[c->value] = NEVER_RUN;
    else if (p->err != ERR_OUTCOME_UNKNOWN)
        violated("a write ends with %s: %s", err_name(p->err), p->why.text);
    else if (clock_mono_ms() < p->deadline_ms && !c->node->cluster->stopping)
        violated("node %d gives up the write of value %d before its deadline", c->node->id, c->value);
    c->value = NOBODY;
    at(chance(history.think_us), NULL, next_request, c);
}

static void write_value(void *arg)
{
    struct client *c = arg;
    char name[32];
    clients_name(c->name, name);
    c->proposal = (struct proposal){ .op = "setting.put",
                                     .args = json_pack("{s:s, s:i, s:b}", "name", name, "value", c->value,
                                                       "is_recorded", true),
                                     .home = &c->node->home,
                                     .on_done = on_done,
                                     .arg = c };
    if (chance(4) == 0)
        json_object_set_new(c->proposal.args, "background", json_true());
    if (!world.quiet && chance(8) == 0) /* so that deadlines also pass during an election */
        c->proposal.timeout_ms = (unsigned)between(1, 2000);
    if (c->node->group)
        groups_fence(c->proposal.args, c->epoch);
    cluster_propose(c->node->cluster, &c->proposal);
}

static void write_begins(struct client *c)
{
    c->value = history.count++;
    history.fate[c->value] = UNKNOWN;
    history.name[c->value] = c->name;
    history.group[c->value] = c->node->group;
    at_thread(0, c->node, write_value, c);
}

/* --- reads --- */

struct answer {
    struct client *client;
    int value;
};

/* The value was read before this is asked, as every handler does it. */
static void answer(void *arg)
{
    struct answer a = *(struct answer *)arg;
    struct client *c = a.client;
    free(arg);
    c->value = NOBODY;
    think(c);
    if (!cluster_current(c->node->cluster))
        return; /* 503 */
    if (history.looking)
        history.read[c->node->id - 1] = true;
    if (a.value < 0) {
        if (c->must_see)
            violated("node %d has no value of setting %d, although run %llu is acknowledged", c->node->id,
                     c->name, (unsigned long long)c->must_see);
    } else if (history.fate[a.value] == NEVER_RUN) {
        violated("node %d has value %d, whose write was said never to have run", c->node->id, a.value);
    } else if (history.fate[a.value] == ACKNOWLEDGED && history.run[a.value] < c->must_see) {
        violated("node %d answers with value %d of run %llu, although run %llu was acknowledged before",
                 c->node->id, a.value, (unsigned long long)history.run[a.value],
                 (unsigned long long)c->must_see);
    }
}

static void read_value(void *arg)
{
    struct client *c = arg;
    char name[32];
    clients_name(c->name, name);
    if (!cluster_current(c->node->cluster) /* as api/gate.c */ ||
        (c->node->group && !groups_may_read(c->node, c->epoch))) {
        c->value = NOBODY;
        think(c);
        return;
    }
    struct answer *a = malloc(sizeof *a);
    check(a != NULL);
    *a = (struct answer){ c, machine_read(c->node, name, NOBODY) };
    at_thread(chance(3) ? 0 : chance(5 * MS), c->node, answer, a);
}

/* --- one request after the other --- */

/* The process ended before it answered: a write may have happened. */
static void look_after(void *arg)
{
    struct client *c = arg;
    if (c->value == NOBODY)
        return;
    if (c->node->life != c->life) {
        trace("client %d: no answer", c->number);
        c->value = NOBODY;
        think(c);
    } else {
        at(100 * MS, NULL, look_after, c);
    }
}

static void request_arrives(void *arg)
{
    struct client *c = arg;
    if (world.quiet)
        return;
    if (!c->node || !machine_listens(c->node)) {
        think(c);
        return;
    }
    c->life = c->node->life;
    if (chance(2) && history.count < MOST_VALUES - 2 * TIMED_WRITES) {
        write_begins(c);
    } else {
        c->value = MOST_VALUES;
        at_thread(0, c->node, read_value, c);
    }
    at(100 * MS, NULL, look_after, c);
}

static void next_request(void *arg)
{
    struct client *c = arg;
    c->name = (int)chance(NAMES);
    c->must_see = history.acknowledged[c->name];
    c->epoch = 0;
    bool routed = scenario.groups && c->name >= ROOT_NAMES;
    c->node = routed ? groups_route(&c->epoch) : &world.machines[chance(GROUP_NODES)];
    at(routed ? groups_delay() : 0, NULL, request_arrives, c);
}

void clients_begin(unsigned count, uint64_t think_us)
{
    history.think_us = think_us;
    for (unsigned i = 0; i < count; i++) {
        struct client *c = calloc(1, sizeof *c);
        check(c != NULL);
        c->number = (int)i;
        c->value = NOBODY;
        think(c);
    }
}

void clients_look(void)
{
    history.looking = true;
}

bool clients_satisfied(void)
{
    for (unsigned i = 0; i < SIM_NODES; i++)
        if (world.machines[i].runs && !(history.wrote[i] && history.read[i] && world.machines[i].cluster &&
                                        world.machines[i].cluster->running))
            return false;
    return true;
}

const bool *clients_write(struct machine *m)
{
    struct client *c = calloc(1, sizeof *c);
    check(c != NULL);
    c->node = m;
    write_begins(c);
    return &c->is_acknowledged;
}

bool clients_write_beside(const struct machine *left_out, uint64_t duration_us, uint64_t every_us)
{
    int first = history.count;
    for (uint64_t end_us = world.now_us + duration_us; world.now_us < end_us;) {
        struct machine *m = scenario_any();
        if (m != left_out && machine_listens(m))
            clients_write(m);
        run_until(world.now_us + every_us);
    }
    for (int value = first; value < history.count; value++)
        if (history.fate[value] == ACKNOWLEDGED)
            return true;
    return false;
}

void clients_check_outcomes(void)
{
    for (int value = 0; value < history.count; value++) {
        uint64_t run = runs_find(machine_of(history.group[value] * GROUP_NODES + 1), value);
        if (history.fate[value] == NEVER_RUN && run)
            violated("the write of value %d was said never to have run, but was applied", value);
        if (history.fate[value] == ACKNOWLEDGED && run != history.run[value])
            violated("the write of value %d was acknowledged as run %llu, but the replicas have run %llu",
                     value, (unsigned long long)history.run[value], (unsigned long long)run);
    }
}

/* A write that waits for a timer is correct, so no other check notices it. Some slow writes are allowed,
 * because a healthy disk stalls now and then. */
void clients_check_speed(void)
{
    unsigned slow = 0;
    if (world.now_us < world.stalls_end_us)
        run_until(world.stalls_end_us);
    for (int i = 0; i < TIMED_WRITES; i++) {
        struct client *c = calloc(1, sizeof *c);
        check(c != NULL);
        run_until(world.now_us + chance(LONGEST_BREAK));
        c->node = &world.machines[chance(FOUNDERS)];
        if (!machine_listens(c->node))
            continue;
        write_begins(c);
        run_until(world.now_us + SLOW_WRITE);
        slow += c->value != NOBODY;
        for (uint64_t end = world.now_us + SECOND; c->value != NOBODY && world.now_us < end;)
            run_until(world.now_us + MS); /* One stall must not delay the next writes too. */
    }
    if (slow > SLOW_WRITES_ALLOWED)
        violated("%u of %d writes to the healthy cluster take more than %d ms", slow, TIMED_WRITES,
                 SLOW_WRITE / MS);
}
