/* SPDX-License-Identifier: Apache-2.0 */
/* Completes removals. A removal first stores the node's exclusion in the replica (admission.c), and then
 * takes the node out of raft's configuration. So a member that is excluded is a pending removal, and every
 * node can see that, whatever has happened to the leader that began it.
 *
 * The member reports that it is not ready, and gets a few seconds for load balancers to notice. Then the
 * current leader removes it, or admits it again if the cluster would have no majority without it. */
#include <stdlib.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

enum {
    LOOK_EVERY_US = 200000,
    DRAIN_US = 5000000,
    SETTLE_ELECTIONS = 2, /* a new leader needs this long to know which members answer */
};

bool removal_is_pending(struct cluster *c, int id)
{
    const struct peer *p = peer_find(c, id);

    return p && p->remove_at_us != 0;
}

/* Returns the command that waits for the removal of `id`, which the caller must answer, or NULL. */
static struct proposal *command_take(struct cluster *c, int id)
{
    struct proposal *command = c->removal.id == id ? c->removal.command : NULL;

    if (command)
        c->removal.command = NULL;
    return command;
}

/* --- undoing a removal --- */

struct readmission {
    struct proposal proposal;
    struct cluster *cluster;
    struct proposal *command; /* may be NULL */
    struct why refusal;
};

/* After a failure the member is still excluded, so a later step decides again. */
static void on_readmitted(struct proposal *done)
{
    struct readmission *r = container_of(done, struct readmission, proposal);
    struct cluster *c = r->cluster;

    json_decref(done->result);
    c->change_busy = false;
    c->removal.look_at_us = 0;
    if (r->command && done->err == ERR_NOT_LEADER)
        forward_to_next_leader(c, r->command);
    else if (r->command && done->err)
        proposal_finish(c, r->command, done->err, &done->why, NULL, 0);
    else if (r->command)
        proposal_finish(c, r->command, ERR_CONFLICT, &r->refusal, NULL, 0);
    free(r);
}

static void readmit(struct cluster *c, int id, const struct why *refusal)
{
    struct readmission *r = calloc(1, sizeof *r);

    check(r != NULL);
    log_warn("cluster", "node %d remains a member: %s", id, refusal->text);
    *r = (struct readmission){ .cluster = c, .command = command_take(c, id), .refusal = *refusal };
    json_t *args = r->command ? json_incref(r->command->args) : json_pack("{s:i}", "id", id);
    r->proposal =
        (struct proposal){ .op = "member.admit", .args = args, .home = &c->loop, .on_done = on_readmitted };
    c->change_busy = true;
    cluster_propose(c, &r->proposal);
}

/* --- completing a removal --- */

static void removal_complete(struct cluster *c, int id)
{
    bool is_self = id == c->options->id;
    struct why refusal;

    if (members_refuse_removal(c, id, &refusal) != OK) {
        readmit(c, id, &refusal);
    } else if (!is_self) {
        if (members_keep_up_without(c, id)) /* or else wait: the member that is behind recovers, or stalls */
            members_change(c, false, id, NULL, command_take(c, id));
    } else if (successor_choose(c)) {
        handover_begin(c, 0);
    } else {
        fail(&refusal, ERR_CONFLICT, "no other member can become the leader");
        readmit(c, id, &refusal);
    }
}

static void pending_removals_find(struct cluster *c, uint64_t now_us)
{
    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        bool takes_traffic = p->up || p->id == c->options->id;
        if (!p->id || !node_is_member(c, p->id, NULL) || !admission_excludes(c, p->id))
            p->remove_at_us = 0;
        else if (!p->remove_at_us)
            p->remove_at_us = takes_traffic ? now_us + DRAIN_US : now_us;
    }
    atomic_store(&c->is_leaving, admission_excludes(c, c->options->id));
}

/* Answers the waiting command if this node has nothing left to do for it. */
static void command_settle(struct cluster *c)
{
    int id = c->removal.id;
    struct why why;

    if (!c->removal.command || (c->leader && removal_is_pending(c, id)))
        return;
    struct proposal *command = command_take(c, id);
    if (!c->leader)
        forward_to_next_leader(c, command);
    else if (!node_is_member(c, id, NULL))
        proposal_finish(c, command, OK, NULL, members_status(c), 0);
    else
        proposal_finish(c, command,
                        fail(&why, ERR_CONFLICT, "node %d was added again while it was being removed", id),
                        &why, NULL, 0);
}

void removal_step(struct cluster *c)
{
    uint64_t now_us = clock_mono_us();

    if (now_us < c->removal.look_at_us)
        return;
    c->removal.look_at_us = now_us + LOOK_EVERY_US;
    pending_removals_find(c, now_us);
    command_settle(c);

    uint64_t settled_us = c->elected_us + (uint64_t)SETTLE_ELECTIONS * c->options->election_ms * 1000;
    if (!members_may_change(c) || now_us < settled_us)
        return;
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->remove_at_us && now_us >= p->remove_at_us) {
            removal_complete(c, p->id);
            return;
        }
}

void removal_await(struct cluster *c, int id, struct proposal *command)
{
    c->removal = (struct removal){ .id = id, .command = command };
}

void removal_stop(struct cluster *c)
{
    struct proposal *command = command_take(c, c->removal.id);

    if (command)
        proposal_finish(c, command, ERR_NOT_LEADER, NULL, NULL, 0);
}
