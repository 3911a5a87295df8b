/* SPDX-License-Identifier: Apache-2.0 */
/* A model of the design beyond one Raft group (ADR 0017). The groups run the production code; routing
 * and moving exist only here. One repository, whose rows are settings, moves back and forth between two data
 * groups. The root group has its epoch, which tells where it is. Each data group has a state for it:
 *
 *   FILLING(e) → SERVING(e) → FROZEN(e) → FILLING(e + 2) → …
 *
 * Epoch and states only grow, and each write names the state that it expects. So a mover keeps nothing
 * but its next step: it may end at any time, be late, or run beside another one. */
#include <stdlib.h>

#include "storage/meta/artifacts/objects.h"
#include "tests/simulation/scenario.h"

#define EPOCH "simulated.epoch"
#define STATE "simulated.state"
#define FILLING(epoch) (3 * (epoch)-1)
#define SERVING(epoch) (3 * (epoch))
#define FROZEN(epoch) (3 * (epoch) + 1)

static int stored(struct txn *t, const char *name)
{
    json_t *value = setting_of(t, name);
    int number = (int)json_integer_value(value);
    json_decref(value);
    return number;
}

/* Gives setting.put two conditions, which the leader checks in the transaction of the write. */
enum err groups_check_conditions(struct txn *t, const json_t *args, struct why *why)
{
    const json_t *expects = json_object_get(args, "expects"), *value = json_object_get(args, "value");
    const char *name = json_string_value(json_object_get(args, "name"));

    if (expects && !scenario.without_fence && stored(t, STATE) != json_integer_value(expects))
        return fail(why, ERR_CONFLICT, "the repository has moved on");
    if (json_object_get(args, "grows") && stored(t, name) >= json_integer_value(value))
        return fail(why, ERR_CONFLICT, "another mover was faster");
    return OK;
}

/* --- routing --- */

/* False: the node would answer 503. */
static bool ask(struct machine *m, const char *name, int missing, int *ret)
{
    world.at = m;                                           /* its clock counts */
    bool can_read = m->reads_fail_until_us <= world.now_us; /* the process cannot end in this function */
    bool current = can_read && machine_listens(m) && cluster_current(m->cluster);
    if (current)
        *ret = machine_read(m, name, missing);
    world.at = NULL;
    return current;
}

static struct machine *any_of(int group)
{
    return &world.machines[(unsigned)group * GROUP_NODES + chance(FOUNDERS)];
}

static struct machine *any_for(int epoch)
{
    return any_of(1 + epoch % 2);
}

struct machine *groups_route(int *ret_epoch)
{
    return ask(any_of(0), EPOCH, 0, ret_epoch) ? any_for(*ret_epoch) : NULL;
}

uint64_t groups_delay(void)
{
    return chance(30) ? chance(5 * MS) : chance(3 * SECOND);
}

void groups_fence(json_t *args, int epoch)
{
    json_object_set_new(args, "expects", json_integer(SERVING(epoch)));
}

/* Frozen rows are still right for a request that has read this epoch: it began before the next one opened. */
bool groups_may_read(struct machine *m, int epoch)
{
    int state = machine_read(m, STATE, SERVING(0));
    return state == SERVING(epoch) || state == FROZEN(epoch);
}

/* --- moving --- */

/* A group opens only after the switch is acknowledged, because until then some nodes still read from the
 * old one. A mover first repeats these two steps of the last move, whose mover may have ended. */
enum step { SWITCH, OPEN, PREPARE, FREEZE, COPY, COPIED = COPY + NAMES - ROOT_NAMES };

struct mover {
    struct proposal proposal;
    int from; /* the epoch */
    enum step step;
    bool copied;
};

static json_t *growing(const char *name, int value)
{
    return json_pack("{s:s, s:i, s:b}", "name", name, "value", value, "grows", true);
}

/* NULL: the old group does not answer. */
static json_t *args_of(const struct mover *v)
{
    char name[32];
    int value;

    switch (v->step) {
    case PREPARE: return growing(STATE, FILLING(v->from + 1));
    case FREEZE: return growing(STATE, FROZEN(v->from));
    case OPEN: return growing(STATE, SERVING(v->from));
    case SWITCH: return growing(EPOCH, v->from);
    default: clients_name(ROOT_NAMES + (int)v->step - COPY, name);
    }
    if (!ask(any_for(v->from), name, NOBODY, &value))
        return NULL;
    return json_pack("{s:s, s:i, s:i}", "name", name, "value", value, "expects", FILLING(v->from + 1));
}

static void move(void *arg);

static void on_step(struct proposal *p)
{
    struct mover *v = p->arg;
    json_decref(p->result);
    trace("move from epoch %d, step %d: %s", v->from, (int)v->step, err_name(p->err));
    if (p->err == OK || p->err == ERR_CONFLICT)
        v->step++;
    at(groups_delay(), NULL, move, v);
}

static void propose(void *arg)
{
    cluster_propose(world.at->cluster, arg);
}

static void move(void *arg)
{
    struct mover *v = arg;
    if (v->step == COPIED)
        *v = (struct mover){ .from = v->from + 1, .copied = true };
    if ((v->copied && v->step == PREPARE) || world.quiet) {
        free(v);
        return;
    }
    struct machine *m =
        v->step == SWITCH ? any_of(0) : any_for(v->from + (v->step == PREPARE || v->step >= COPY));
    json_t *args = machine_listens(m) ? args_of(v) : NULL;
    v->proposal = (struct proposal){
        .op = "setting.put", .args = args, .home = &m->home, .on_done = on_step, .arg = v
    };
    if (args)
        in_process(m, propose, &v->proposal, false);
    else
        at(50 * MS, NULL, move, v);
}

void groups_keep_moving(void *arg)
{
    int epoch;
    if (groups_route(&epoch)) {
        struct mover *v = calloc(1, sizeof *v);
        check(v != NULL);
        v->from = epoch;
        move(v);
    }
    at(chance(1500 * MS), NULL, groups_keep_moving, NULL);
}
