/* SPDX-License-Identifier: Apache-2.0 */
/* The operator: adds and removes members, empties or restores a data folder, installs new versions, and
 * hands leadership over. It repeats a command until the cluster is as wanted, as a controller does. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/meta/upgrade.h"
#include "tests/simulation/scenario.h"

enum { LOOK_EVERY = 400 * MS };

struct command {
    struct proposal proposal;
    struct machine *node;
    unsigned life;
    char op[32], address[32];
    int id;
    uint64_t until_us;
};

static struct command *under_way;

static void on_answer(struct proposal *p)
{
    struct command *c = p->arg;
    json_decref(p->result);
    trace("%s %d: %s %s", p->op, c->id, err_name(p->err), p->why.text);
    if (under_way == c)
        under_way = NULL;
    free(c);
}

static void propose(void *arg)
{
    struct command *c = arg;
    c->proposal = (struct proposal){ .op = c->op,
                                     .args = json_pack("{s:i, s:s}", "id", c->id, "address", c->address),
                                     .home = &c->node->home,
                                     .on_done = on_answer,
                                     .arg = c };
    if (strcmp(c->op, "cluster.add") == 0 && machine_of(c->id)->distance_us)
        json_object_set_new(c->proposal.args, "is_remote", json_true());
    cluster_propose(c->node->cluster, &c->proposal);
}

struct machine *operator_leader(void)
{
    for (unsigned i = 0; i < GROUP_NODES; i++) {
        struct machine *m = &world.machines[i];
        if (m->runs && m->cluster && m->cluster->running && m->cluster->leader && !m->is_split_off)
            return m;
    }
    return NULL;
}

void operator_sends(struct machine *m, const char *op, int id)
{
    struct command *c = calloc(1, sizeof *c);
    check(c != NULL);
    *c = (struct command){ .node = m, .life = m->life, .id = id, .until_us = world.now_us + 15 * SECOND };
    snprintf(c->op, sizeof c->op, "%s", op);
    snprintf(c->address, sizeof c->address, "node-%d:1", id);
    under_way = c;
    at_thread(0, m, propose, c);
}

/* Asks any member. A node outside of the cluster would only let the command run into its deadline. */
static void command(const char *op, int id)
{
    struct machine *m = scenario_any(), *l = operator_leader();
    if (l && !node_is_member(l->cluster, m->id, NULL))
        return;
    if (under_way && world.now_us < under_way->until_us && under_way->node->life == under_way->life)
        return;
    if (m->runs && m->cluster)
        operator_sends(m, op, id);
}

void operator_hands_over(void)
{
    command("cluster.transfer", 0);
}

/* --- members --- */

static bool as_wanted(struct machine *m, struct cluster *c)
{
    int role = RAFT_SPARE;
    bool member = node_is_member(c, m->id, &role);
    const struct peer *p = peer_find(c, m->id);
    /* A founder joins by itself, unless it was removed. An add with an unknown outcome can have ended the
     * exclusion and nothing more, so it is repeated until the node is a member. */
    m->needs_adding = !member && (m->needs_adding || m->id > FOUNDERS || (p && p->excluded));
    if (m->wanted && m->needs_adding)
        command("cluster.add", m->id);
    else if (m->wanted && !m->runs)
        machine_start(m);
    else if (!m->wanted && member)
        command(c->options->id == m->id ? "cluster.transfer" : "cluster.remove",
                c->options->id == m->id ? 0 : m->id);
    if (member && role == (m->distance_us ? RAFT_VOTER : RAFT_STANDBY))
        violated("node %d has the wrong role", m->id);
    return m->wanted ? member && role != RAFT_SPARE && !removal_is_pending(c, m->id) : !member;
}

static bool satisfied, has_left;

static void look(void *arg)
{
    if (has_left)
        return;
    struct machine *l = operator_leader();
    satisfied = l != NULL;
    for (unsigned i = 0; l && i < GROUP_NODES; i++) {
        struct machine *m = &world.machines[i];
        bool good = as_wanted(m, l->cluster);
        good = good && !l->cluster->raft.configuration_uncommitted_index &&
               guard_own_applied(&l->cluster->guard);
        satisfied = satisfied && good;
        m->member = node_is_member(l->cluster, m->id, NULL) || (m->member && !good);
        if (!m->wanted && good && m->runs) {
            machine_end(m, KILLED);
            machine_wipe(m);
        }
    }
    at(LOOK_EVERY, NULL, look, NULL);
}

void operator_begins(void)
{
    at(LOOK_EVERY, NULL, look, NULL);
}

void operator_leaves(void)
{
    has_left = true;
}

bool operator_satisfied(void)
{
    return satisfied;
}

void operator_resizes(void)
{
    struct machine *m = &world.machines[FOUNDERS + chance(GROUP_NODES - FOUNDERS)];
    m->wanted = !m->wanted;
    trace("node %d is %s", m->id, m->wanted ? "wanted" : "not wanted any more");
}

/* The operator does not repeat this command, so the cluster must complete or undo the removal by itself. */
void operator_removes_by_mistake(void)
{
    struct machine *m = scenario_any(), *l = operator_leader();
    if (!l || m->group || scenario.bad_disks)
        return;
    satisfied = false;
    command("cluster.remove", m->id);
}

/* --- a new disk, a new version --- */

/* Every member has all there is, so one of them may lose it. */
bool operator_all_have_all(void)
{
    const struct machine *l = operator_leader();
    for (unsigned i = 0; l && i < GROUP_NODES; i++) {
        const struct machine *m = &world.machines[i];
        if (m->wanted && (!m->runs || !m->cluster || !m->cluster->running || m->cluster->diverged ||
                          m->cluster->raft.last_stored != l->cluster->raft.last_stored))
            return false;
    }
    return l && satisfied;
}

void operator_replaces_a_disk(void)
{
    struct machine *m = scenario_any();
    if (m->group || !operator_all_have_all())
        return;
    machine_end(m, KILLED);
    machine_wipe(m); /* `look` starts it again */
    if (m->log_backup && chance(4))
        machine_restore(m);
}

void operator_upgrades(struct machine *m)
{
    m->schema = meta_schema_newest();
}

/* --- disputes --- */

bool operator_copies_are_confirmed(void)
{
    for (const struct machine *m = world.machines; m < world.machines + GROUP_NODES; m++)
        if (m->wanted && (!m->cluster || m->cluster->copied.origin))
            return false;
    return true;
}

bool operator_sees_dispute(void)
{
    return operator_leader() && *operator_leader()->cluster->health.dispute;
}

/* The operator sides with the two equal replicas, because they have all acknowledged writes. */
bool operator_ends_dispute(void)
{
    if (!operator_sees_dispute() || !operator_all_have_all() || operator_copies_are_confirmed())
        return false;
    struct machine *m = replicas_odd_one();
    if (!m)
        return false;
    machine_end(m, KILLED);
    machine_wipe(m);
    machine_start(m);
    return true;
}

/* --- a hold, and going back --- */

/* From the acknowledged hold until the operator begins to finalize: the schema that must stay. Else 0. */
static int held_schema;
static bool wants_hold;

static void on_decision_stored(struct proposal *p)
{
    if (p->err == OK && wants_hold && !held_schema && meta_applied(p->cluster->writer.meta) >= p->index) {
        held_schema = meta_schema(p->cluster->writer.meta);
        trace("the upgrade is held at schema %d", held_schema);
    }
    proposal_discard(p);
}

static void store_decision(void *arg)
{
    struct machine *m = arg;
    struct proposal *p = calloc(1, sizeof *p);
    check(p != NULL);
    *p = (struct proposal){ .op = "setting.put",
                            .args = json_pack("{s:s, s:{s:b}}", "name", UPGRADE_SETTING, "value", "hold",
                                              wants_hold),
                            .home = &m->home,
                            .on_done = on_decision_stored };
    cluster_propose(m->cluster, p);
}

void operator_holds(bool hold)
{
    struct machine *m = &world.machines[chance(FOUNDERS)];
    wants_hold = hold;
    if (!hold)
        held_schema = 0;
    if (machine_listens(m))
        at_thread(0, m, store_decision, m);
}

void operator_goes_back(struct machine *m)
{
    if (held_schema && m->id <= FOUNDERS)
        m->schema = held_schema;
}

void check_hold(const struct machine *m)
{
    if (held_schema && !m->group && meta_schema(m->cluster->writer.meta) > held_schema)
        violated("node %d has schema %d during a hold at %d", m->id, meta_schema(m->cluster->writer.meta),
                 held_schema);
}

/* Ends the hold. True when the cluster has the newest schema that all its members know. */
bool operator_finishes_upgrade(void)
{
    const struct machine *l = operator_leader();
    int common = meta_schema_newest();
    for (unsigned i = 0; i < GROUP_NODES; i++)
        if (world.machines[i].wanted && world.machines[i].schema < common)
            common = world.machines[i].schema;
    if (l && meta_schema(l->cluster->writer.meta) >= common)
        return true;
    operator_holds(false);
    return false;
}

int __real_meta_schema_known(void);
int __wrap_meta_schema_known(void);
int __wrap_meta_schema_known(void)
{
    return world.at && world.at->schema ? world.at->schema : __real_meta_schema_known();
}

int meta_schema_newest(void)
{
    return __real_meta_schema_known();
}
