/* SPDX-License-Identifier: Apache-2.0 */
/* The public functions of pantera/cluster.h. They pass proposals from any thread to the cluster
 * thread, and answer questions from atomics. */
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"

static void on_propose(struct task *task)
{
    struct proposal *p = container_of(task, struct proposal, task);
    struct cluster *c = p->cluster;
    if (c->stopping)
        proposal_finish(c, p, ERR_NOT_LEADER, NULL, NULL, 0);
    else if (strncmp(p->op, "cluster.", 8) == 0)
        members_command(c, p);
    else
        batch_enqueue(c, p);
}

void cluster_propose(struct cluster *c, struct proposal *p)
{
    p->cluster = c;
    p->next = NULL;
    p->err = OK;
    p->why.text[0] = 0;
    p->result = NULL;
    p->index = 0;
    p->has_changed = false;
    p->deadline_ms = clock_mono_ms() + (p->timeout_ms ? p->timeout_ms : 10000);
    p->task.run = on_propose;
    atomic_fetch_add(&c->proposals, 1);
    loop_post(&c->loop, &p->task);
}

static void on_finished(struct task *task)
{
    struct proposal *p = container_of(task, struct proposal, task);
    struct cluster *c = p->cluster;
    p->on_done(p); /* may free the proposal */
    atomic_fetch_sub(&c->proposals, 1);
}

bool cluster_idle(const struct cluster *c)
{
    return atomic_load(&((struct cluster *)(uintptr_t)c)->proposals) == 0;
}

/* Answers a proposal of this process or of a peer, exactly once. Takes `result`. */
void proposal_finish(struct cluster *c, struct proposal *p, enum err e, const struct why *why, json_t *result,
                     uint64_t index)
{
    p->err = e;
    if (why)
        p->why = *why;
    p->result = result;
    p->index = index;
    json_decref(p->args);
    p->args = NULL;
    if (forward_is_remote(p)) {
        forward_answer(c, p);
        return;
    }
    p->task.run = on_finished;
    loop_post(p->home, &p->task);
}

bool cluster_current(const struct cluster *c)
{
    /* acquire: earlier reads from the replica must not move behind this load */
    atomic_thread_fence(memory_order_acquire);
    return clock_mono_us() < atomic_load(&((struct cluster *)(uintptr_t)c)->current_until_us);
}

bool cluster_is_migrating(const struct cluster *c)
{
    return atomic_load(&((struct cluster *)(uintptr_t)c)->is_below_floor);
}

bool cluster_is_leader(const struct cluster *c)
{
    return atomic_load(&((struct cluster *)(uintptr_t)c)->is_leader);
}

const struct seal_key *cluster_seal_key(const struct cluster *c)
{
    static const struct seal_key none; /* this node has no replica yet */
    const struct seal_key *keys = atomic_load(&((struct cluster *)(uintptr_t)c)->keys);
    return keys ? keys : &none;
}
const char *cluster_data_dir(const struct cluster *c)
{
    return c->options->data_dir;
}
int cluster_node_id(const struct cluster *c)
{
    return c->options->id;
}
const char *cluster_name(const struct cluster *c)
{
    return c->cluster_id;
}
bool cluster_is_leaving(const struct cluster *c)
{
    return atomic_load(&((struct cluster *)(uintptr_t)c)->is_leaving);
}

unsigned cluster_recoveries(const struct cluster *c)
{
    return c->recoveries;
}
bool cluster_is_remote(const struct cluster *c)
{
    return c->options->is_remote;
}

bool cluster_alone(const struct cluster *c)
{
    return c->alone;
}

enum disk_state cluster_disk(const struct cluster *c)
{
    int others = atomic_load(&((struct cluster *)(uintptr_t)c)->worst_disk);
    enum disk_state own = disk_state(c->disk);
    return others > (int)own ? DISK_LOW : own;
}

json_t *cluster_unreachable(const struct cluster *c)
{
    json_t *ids = json_array();

    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        int id = atomic_load(&c->f_unreachable[i]);
        if (id)
            json_array_append_new(ids, json_integer(id));
    }
    return ids;
}

int cluster_member_without_libs3(const struct cluster *c)
{
    return atomic_load(&c->f_without_libs3);
}

void cluster_figures(const struct cluster *shared, struct cluster_figures *ret)
{
    struct cluster *c = (struct cluster *)(uintptr_t)shared;
    *ret = (struct cluster_figures){
        .term = atomic_load(&c->f_term),
        .last_index = atomic_load(&c->f_last),
        .commit_index = atomic_load(&c->f_commit),
        .applied_index = atomic_load(&c->f_applied),
        .batches = atomic_load(&c->f_batches),
        .ops = atomic_load(&c->f_ops),
        .snapshots = atomic_load(&c->f_snapshots),
        .elections = atomic_load(&c->f_elections),
        .lease_waits = atomic_load(&c->f_lease_waits),
        .log_bytes = atomic_load(&c->f_log_bytes),
        .state = atomic_load(&c->f_state),
        .leader_id = atomic_load(&c->f_leader),
        .members = atomic_load(&c->f_members),
        .reachable = atomic_load(&c->f_reachable),
        .slow = atomic_load(&c->f_slow),
        .lag_us = atomic_load(&c->f_lag_us),
        .round_trip_us = atomic_load(&c->f_round_trip_us),
        .damaged = atomic_load(&c->f_damaged),
        .disputed = atomic_load(&c->f_disputed),
        .key_file_incomplete = atomic_load(&c->key_file_incomplete),
        .compared_rows = atomic_load(&c->f_compared_rows),
        .compared_ms = atomic_load(&c->f_compared_ms),
        .set_aside_ms = c->set_aside_ms,
        .commit_times = &c->commit_times,
        .write_times = &c->guard.write_times,
    };
}

void proposal_discard(struct proposal *p)
{
    json_decref(p->result);
    free(p);
}
