/* SPDX-License-Identifier: Apache-2.0 */
/* Group commit on the leader. All waiting operations run in one open transaction, and its changeset
 * becomes one log entry. When raft has committed the entry, the transaction is committed. The
 * answers are sent when a majority and every member with a lease have applied the entry (the fence).
 * Only one entry is in flight at a time: this also avoids libraft's starvation (guard.h, rule 4). */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/replay.h"

struct outcome {
    struct proposal *proposal;
    enum err err;
    struct why why;
    json_t *result;
};

struct batch {
    struct batch *next;
    struct raft_apply apply;
    struct cluster *cluster;
    uint64_t id, index, proposed_us, fenced_us;
    int migration;
    bool waited; /* its answers had to wait for a member */
    unsigned count;
    struct outcome outcomes[];
};

void batch_enqueue(struct cluster *c, struct proposal *p)
{
    if (c->stopping || c->queued >= LIMIT_PENDING_OPS) {
        proposal_finish(c, p, ERR_NOT_LEADER, NULL, NULL, 0);
        return;
    }
    p->next = NULL;
    *c->queue_tail = p;
    c->queue_tail = &p->next;
    c->queued++;
}

bool batch_is_ours(struct cluster *c, uint64_t batch_id)
{
    return c->in_flight && c->in_flight->id == batch_id;
}

/* Answers all proposals of a batch, with their own outcomes or with the error `all`. Frees it. */
static void answer(struct cluster *c, struct batch *b, enum err all)
{
    for (unsigned i = 0; i < b->count; i++) {
        struct outcome *o = &b->outcomes[i];
        if (all) {
            json_decref(o->result);
            proposal_finish(c, o->proposal, all, NULL, NULL, 0);
        } else {
            proposal_finish(c, o->proposal, o->err, &o->why, o->result, b->index);
        }
    }
    free(b);
}

static void to_fence(struct cluster *c, struct batch *b)
{
    b->next = NULL;
    b->fenced_us = clock_mono_us();
    *c->fencing_tail = b;
    c->fencing_tail = &b->next;
}

enum { AGREEMENT_WITHIN_US = 10000000 };

/* Answers batches in log order. An entry that no majority has applied may still be skipped (agreement.c). */
void batch_fence_step(struct cluster *c)
{
    while (c->fencing) {
        struct batch *b = c->fencing;
        bool agreed = agreement_reaches(c, b->index);
        if (!agreed && c->leader && clock_mono_us() - b->fenced_us < AGREEMENT_WITHIN_US)
            return;
        if (agreed && lease_holder_behind(c, b->index)) {
            if (!b->waited)
                atomic_fetch_add(&c->f_lease_waits, 1);
            b->waited = true;
            return;
        }
        c->fencing = b->next;
        if (!c->fencing)
            c->fencing_tail = &c->fencing;
        if (agreed && b->index > c->acked_index)
            c->acked_index = b->index;
        answer(c, b, agreed ? OK : ERR_OUTCOME_UNKNOWN);
    }
}

/* raft has committed the entry in flight: commits its transaction. */
void batch_applied(struct cluster *c, uint64_t index)
{
    struct batch *b = c->in_flight;
    b->index = index;
    if (b->migration)
        meta_apply_migration(c->meta, index, b->migration);
    else
        meta_batch_commit(c->meta, index);
}

/* --- gathering ---
 * A commit that stores files rewrites about twenty pages of the replica, and only a few more for each
 * further file. So when several clients upload at once, the next batch waits for as many operations as were
 * under way at the last commit, but only until GATHER_MS after it. One client alone never waits,
 * and any other operation starts the batch at once. */

enum { GATHER_MS = 5, GATHER_ENOUGH = 16 };

/* Not the operations of uploads in several steps: waiting makes their quick steps as slow as the others. */
static bool may_wait(const struct proposal *p)
{
    return strcmp(p->op, "artifact.put") == 0 || strcmp(p->op, "artifact.cache") == 0;
}

static void on_gathered(uv_timer_t *timer)
{
    container_of(timer, struct cluster, gathering)->crowd = 0;
}

static void gather_begin(struct cluster *c, const struct batch *committed)
{
    c->crowd = committed->count + c->queued;
    if (c->crowd > 1 && !c->stopping)
        uv_timer_start(&c->gathering, on_gathered, GATHER_MS, 0);
}

static bool is_gathering(const struct cluster *c)
{
    if (c->queued >= c->crowd || c->queued >= GATHER_ENOUGH)
        return false;
    for (const struct proposal *p = c->queue; p; p = p->next)
        if (!may_wait(p))
            return false;
    return true;
}

/* --- the entry in flight --- */

static void on_applied(struct raft_apply *req, int status, void *result)
{
    struct batch *b = req->data;
    struct cluster *c = b->cluster;
    c->in_flight = NULL;
    if (status == 0) {
        histogram_add(&c->commit_times, clock_mono_us() - b->proposed_us);
        pace_committed(c, b->index, b->proposed_us);
        gather_begin(c, b);
        to_fence(c, b);
        return;
    }
    log_warn("cluster", "batch of %u operations: %s; its outcome is unknown", b->count,
             raft_strerror(status));
    if (!b->migration && meta_batch_open(c->meta))
        meta_batch_rollback(c->meta);
    answer(c, b, ERR_OUTCOME_UNKNOWN);
}

static bool propose(struct cluster *c, struct batch *b, enum entry_kind kind, const void *data, size_t size)
{
    struct raft_buffer buf;
    struct meta_history history;
    meta_history(c->meta, &history);
    struct entry e = {
        .kind = kind, .batch_id = b->id, .payload = data, .payload_size = size, .chain = history.chain
    };
    if (!entry_encode(&e, &buf))
        return false;
    b->apply.data = b;
    b->proposed_us = clock_mono_us();
    guard_before_apply(&c->guard);
    c->in_flight = b;
    atomic_fetch_add(&c->f_batches, 1);
    atomic_fetch_add(&c->f_log_bytes, buf.len);
    int status = raft_apply(&c->raft, &b->apply, &buf, 1, on_applied);
    if (status == 0)
        return true;
    c->in_flight = NULL;
    raft_free(buf.base);
    if (status != RAFT_NOTLEADER)
        node_fatal(c, "raft_apply refused an entry");
    return false;
}

/* Deletions stay possible on a full disk, because they free space. */
static bool frees_space(const char *op)
{
    return text_has_suffix(op, ".delete") || strcmp(op, "garbage.done") == 0 ||
           strcmp(op, "repo.sweep") == 0 || strcmp(op, "token.sweep") == 0;
}

static struct proposal *take(struct cluster *c)
{
    struct proposal *p = c->queue;
    c->queue = p->next;
    if (!c->queue)
        c->queue_tail = &c->queue;
    c->queued--;
    return p;
}

static void run_one(struct cluster *c, struct outcome *o, struct proposal *p, int64_t now)
{
    o->proposal = p;
    json_t *args = p->args;
    p->args = NULL;
    int full_node;
    /* A member with a full disk cannot store the entry: its process would end, and again at every start. */
    if (lease_worst_disk(c, &full_node) == DISK_FULL && !frees_space(p->op)) {
        json_decref(args);
        o->err = fail(&o->why, ERR_NO_SPACE, "the disk of node %d is full; only deletions are possible",
                      full_node);
        return;
    }
    if ((o->err = upgrade_refuses(c, p->op, args, &o->why))) {
        json_decref(args);
        return;
    }
    o->err = meta_batch_run(c->meta, p->op, args, now, cluster_seal_key(c), &o->result, &o->why);
    if (o->err && o->err != ERR_NOT_FOUND && o->err != ERR_CONFLICT)
        log_debug("cluster", "%s: %s", p->op, why_text(&o->why, o->err));
}

static void propose_migration(struct cluster *c, int number)
{
    struct batch *b = calloc(1, sizeof *b);
    check(b != NULL);
    b->cluster = c;
    b->id = batch_id_new(clock_wall_ms());
    b->migration = number;
    unsigned char payload[4] = { (unsigned char)number, (unsigned char)(number >> 8),
                                 (unsigned char)(number >> 16), (unsigned char)(number >> 24) };
    if (!propose(c, b, ENTRY_MIGRATE, payload, sizeof payload))
        free(b);
}

/* Nobody can outvote the only voter, so its own replica must never skip one of its entries. */
static enum entry_kind changeset_kind(const struct cluster *c)
{
    return agreement_is_on(c) && voters_count(c) > 1 ? ENTRY_CHAINED : ENTRY_CHANGESET;
}

static void run_waiting(struct cluster *c)
{
    unsigned most = c->queued < MOST_BATCH_OPS ? c->queued : MOST_BATCH_OPS;
    struct batch *b = calloc(1, sizeof *b + most * sizeof b->outcomes[0]);
    check(b != NULL);
    b->cluster = c;
    int64_t now = clock_wall_ms();
    b->id = batch_id_new(now);
    const void *changes;
    size_t size;
    meta_batch_begin(c->meta);
    while (b->count < most && c->queue) {
        struct proposal *p = take(c);
        if (strncmp(p->op, "cluster.", 8) == 0)
            members_command(c, p); /* it was waiting for a leader, and this node leads now */
        else
            run_one(c, &b->outcomes[b->count++], p, now);
    }
    atomic_fetch_add(&c->f_ops, b->count);
    meta_batch_changeset(c->meta, &changes, &size);
    if (size > LIMIT_ENTRY - 64) {
        meta_batch_rollback(c->meta);
        answer(c, b, ERR_TOO_BIG);
    } else if (size == 0) { /* no changes, so no entry; the fence applies as for reads */
        meta_batch_rollback(c->meta);
        b->index = raft_last_applied(&c->raft);
        to_fence(c, b);
        batch_fence_step(c);
    } else if (!propose(c, b, changeset_kind(c), changes, size)) {
        meta_batch_rollback(c->meta);
        answer(c, b, ERR_NOT_LEADER);
    }
}

/* Proposes the next entry if none is in flight. Migrations come first, because
 * waiting operations may need them. A new cluster has no tables until all its members have said
 * which migrations they know. */
void batch_step(struct cluster *c)
{
    if (c->in_flight || c->handing || c->transferring || c->stopping || !guard_own_applied(&c->guard))
        return; /* a leader that stops leaves waiting operations to the next leader */
    if (!agreement_confirms_leader(c) || agreement_opponent(c) || c->health.outvoted)
        return; /* its rows may be wrong */
    if (upgrade_is_due(c))
        propose_migration(c, meta_schema(c->meta) + 1);
    else if (c->queue && meta_schema(c->meta) >= V0_1 && lease_leader_valid(c) && !is_gathering(c))
        run_waiting(c);
}

/* Operations in the queue never ran: our own stay there for the new leader, those of peers go back
 * to the peers. raft's callback answers the batch in flight. */
void batch_lost_leadership(struct cluster *c)
{
    for (struct proposal **at = &c->queue, *p; (p = *at);) {
        if (!forward_is_remote(p)) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        c->queued--;
        proposal_finish(c, p, ERR_NOT_LEADER, NULL, NULL, 0);
    }
    c->queue_tail = &c->queue;
    while (*c->queue_tail)
        c->queue_tail = &(*c->queue_tail)->next;
}

void batch_give_up(struct cluster *c)
{
    if (c->in_flight) {
        struct batch *b = c->in_flight;
        c->in_flight = NULL;
        answer(c, b, ERR_OUTCOME_UNKNOWN);
    }
    while (c->fencing) {
        struct batch *b = c->fencing;
        c->fencing = b->next;
        answer(c, b, ERR_OUTCOME_UNKNOWN);
    }
    c->fencing_tail = &c->fencing;
}
