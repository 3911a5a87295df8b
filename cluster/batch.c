/* SPDX-License-Identifier: Apache-2.0 */
/* Group commit on the leader. The writer runs waiting operations in one open transaction until the budget is
 * spent, and its changeset becomes one log entry. When raft has committed the entry, the writer commits the
 * transaction. The answers are sent when a majority and every member with a lease have applied the entry.
 *
 *   queue → EXECUTING (the writer) → IN FLIGHT (raft) → FENCING (the replicas) → answered
 *
 * Only one batch executes or is in flight at a time. This also avoids libraft's starvation (guard.h,
 * rule 4). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"
#include "pantera/base/crash.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/meta/batch.h"
#include "pantera/meta/replay.h"

enum { SLOW_OPERATION_US = 1000000 };

struct outcome {
    struct proposal *proposal; /* NULL once it is answered */
    /* The writer has its own name and arguments, because it may outlive an abandoned proposal. */
    char op[64];
    json_t *args;
    uint64_t attempt_id;
    enum err err;
    struct why why;
    json_t *result;
};

struct batch {
    struct batch *next;
    struct raft_apply apply;
    struct cluster *cluster;
    uint64_t id, index, began_us, proposed_us, fenced_us;
    int64_t now_ms;
    const struct seal_key *key;
    const void *changes; /* of the open transaction */
    size_t changes_size;
    struct buf receipts;
    char suspect[SUSPECT_BYTES]; /* describes the operation that the writer runs */
    bool has_receipts;
    bool is_background;
    atomic_bool is_abandoned; /* its proposals have gone back while the writer was running it */
    bool waited;              /* its answers had to wait for a member */
    bool voters_have_it;
    atomic_uint executed;
    unsigned count;
    struct outcome outcomes[];
};

void batch_enqueue(struct cluster *c, struct proposal *p)
{
    if (c->stopping || c->queued >= LIMIT_PENDING_OPS) {
        proposal_finish(c, p, ERR_NOT_LEADER, NULL, NULL, 0);
        return;
    }
    p->flags = meta_op_flags(p->op, p->args);
    p->next = NULL;
    *c->queue_tail = p;
    c->queue_tail = &p->next;
    c->queued++;
}

bool batch_is_ours(struct cluster *c, uint64_t batch_id)
{
    return c->in_flight && c->in_flight->id == batch_id;
}

bool batch_is_under_way(const struct cluster *c)
{
    return (c->executing || c->in_flight || c->fencing) && !progress_is_stalled(c);
}

/* Call it before the answers, after which only the proposers' threads may touch the arguments. */
static void arguments_release(struct batch *b)
{
    for (unsigned i = 0; i < b->count; i++) {
        json_decref(b->outcomes[i].args);
        b->outcomes[i].args = NULL;
    }
}

/* After a background step, other writes come first for as long as the step has taken. */
static void batch_free(struct cluster *c, struct batch *b)
{
    uint64_t now = clock_mono_us();
    if (b->is_background)
        c->background_at_us = now + (now - b->began_us);
    for (unsigned i = 0; i < b->count; i++)
        json_decref(b->outcomes[i].result);
    buf_free(&b->receipts);
    free(b);
}

static void outcome_answer(struct cluster *c, const struct batch *b, struct outcome *o)
{
    o->proposal->has_changed = b->changes_size > 0;
    proposal_finish(c, o->proposal, o->err, &o->why, o->result, b->index);
    o->proposal = NULL;
    o->result = NULL;
}

/* Answers all proposals of a batch with their outcomes. Frees it. */
static void answer(struct cluster *c, struct batch *b)
{
    for (struct outcome *o = b->outcomes; o < b->outcomes + b->count; o++)
        if (o->proposal)
            outcome_answer(c, b, o);
    batch_free(c, b);
}

/* This leader cannot confirm the batch. The node that has proposed each operation finds out what became of
 * it. Frees the batch. */
static void leave_in_doubt(struct cluster *c, struct batch *b)
{
    bool is_committed = b->index != 0 && b->changes_size > 0;

    for (struct outcome *o = b->outcomes; o < b->outcomes + b->count; o++) {
        if (!o->proposal)
            continue;
        if (b->has_receipts && !forward_is_remote(o->proposal))
            forward_own_in_doubt(c, o->proposal, is_committed && !o->err, o->result);
        else
            proposal_finish(c, o->proposal, ERR_OUTCOME_UNKNOWN, NULL, NULL, 0);
    }
    batch_free(c, b);
}

static void to_fence(struct cluster *c, struct batch *b)
{
    b->next = NULL;
    b->fenced_us = clock_mono_us();
    *c->fencing_tail = b;
    c->fencing_tail = &b->next;
}

enum { AGREEMENT_WITHIN_US = 10000000 };

static bool is_agreed(struct cluster *c, const struct batch *b)
{
    return node_applied(c) >= b->index && agreement_reaches(c, b->index);
}

/* Answers the operations that need not wait for remote members. Nothing is acknowledged to a client here, so
 * acked_index stays. */
static void answer_early(struct cluster *c)
{
    for (struct batch *b = c->fencing; b; b = b->next) {
        if (b->voters_have_it)
            continue;
        if (!is_agreed(c, b) || !lease_voters_have_applied(c, b->index))
            return;
        b->voters_have_it = true;
        for (struct outcome *o = b->outcomes; o < b->outcomes + b->count; o++)
            if (o->proposal->flags & OP_AMONG_NODES)
                outcome_answer(c, b, o);
    }
}

/* Answers batches in log order. An entry that no majority has applied may still be skipped (agreement.c). */
void batch_fence_step(struct cluster *c)
{
    while (c->fencing) {
        struct batch *b = c->fencing;
        bool agreed = is_agreed(c, b);
        if (!agreed && c->leader && clock_mono_us() - b->fenced_us < AGREEMENT_WITHIN_US)
            return;
        if (agreed && lease_holder_behind(c, b->index)) {
            if (!b->waited)
                atomic_fetch_add(&c->f_lease_waits, 1);
            b->waited = true;
            answer_early(c);
            return;
        }
        if (agreed && b->waited)
            remote_lapses_note(c, b->index, b->fenced_us);
        c->fencing = b->next;
        if (!c->fencing)
            c->fencing_tail = &c->fencing;
        if (agreed && b->index > c->acked_index)
            c->acked_index = b->index;
        if (agreed)
            answer(c, b);
        else
            leave_in_doubt(c, b);
    }
}

void batch_committed(struct cluster *c, uint64_t index)
{
    c->in_flight->index = index;
}

/* --- the entry in flight --- */

static void on_applied(struct raft_apply *req, int status, void *result)
{
    struct batch *b = req->data;
    struct cluster *c = b->cluster;
    c->in_flight = NULL;
    if (status == 0) {
        histogram_add(&c->commit_times, clock_mono_us() - b->proposed_us);
        pace_committed(c, b->index, b->proposed_us, clock_mono_us());
        proposal_queue_gather(c, b->count);
        to_fence(c, b);
        return;
    }
    log_warn("cluster", "cannot confirm that a batch of %u writes was committed: %s", b->count,
             raft_strerror(status));
    leave_in_doubt(c, b);
}

static bool propose(struct cluster *c, struct batch *b, enum entry_kind kind, const void *data, size_t size)
{
    struct raft_buffer buf;
    struct meta_history history = c->replica.history;
    struct entry e = { .kind = kind,
                       .batch_id = b->id,
                       .payload = data,
                       .payload_size = size,
                       .chain = history.chain,
                       .receipts = b->receipts.data,
                       .receipts_size = b->receipts.length };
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
        node_fatal(c, "raft_apply rejected an entry");
    return false;
}

/* An entry takes the replica up to its schema. An upgrade has one for each migration, so that none delays
 * writes for long. A new cluster gets all its tables at once, unless it has a node of the previous release,
 * which would run only the last migration. */
static void propose_migration(struct cluster *c)
{
    bool is_at_once = c->replica.schema == 0 && c->migrating_to > SCHEMA_FLOOR;
    int number = is_at_once ? c->migrating_to : c->replica.schema + 1;
    struct batch *b = calloc(1, sizeof *b);
    check(b != NULL);
    b->cluster = c;
    b->id = batch_id_new(clock_wall_ms());
    unsigned char payload[4] = { (unsigned char)number, (unsigned char)(number >> 8),
                                 (unsigned char)(number >> 16), (unsigned char)(number >> 24) };
    if (!propose(c, b, ENTRY_MIGRATE, payload, sizeof payload))
        free(b);
}

/* Nobody can outvote the only voter, so its own replica must never skip one of its entries. */
static enum entry_kind changeset_kind(const struct cluster *c)
{
    return voters_count(c) > 1 ? ENTRY_CHAINED : ENTRY_CHANGESET;
}

/* --- on the writer's thread --- */

static void execute_one(const struct batch *b, struct meta *meta, struct outcome *o)
{
    uint64_t began_us = clock_mono_us();
    crash_if_planted("op", o->op);
    /* The operation changes its arguments, and it may have to run again in another batch. */
    o->err = meta_batch_run(meta, o->op, json_deep_copy(o->args), b->now_ms, b->key, &o->result, &o->why);
    uint64_t took_us = clock_mono_us() - began_us;
    if (took_us >= SLOW_OPERATION_US)
        log_warn("cluster", "%s took %llu ms; other writes had to wait", o->op,
                 (unsigned long long)took_us / 1000);
    if (o->err && o->err != ERR_NOT_FOUND && o->err != ERR_CONFLICT)
        log_debug("cluster", "%s: %s", o->op, why_text(&o->why, o->err));
}

/* Returns false if the batch has no room for further receipts. */
static bool execute_watched(struct batch *b, struct meta *meta, struct outcome *o)
{
    operation_suspect(o->op, o->args, b->suspect);
    o->err = quarantine_refuses(b->cluster, b->suspect, &o->why);
    if (o->err)
        return true;
    crash_watch(b->suspect);
    execute_one(b, meta, o);
    bool has_room = o->err || !b->has_receipts || receipt_append(&b->receipts, o->attempt_id, o->result);
    crash_watch(NULL);
    return has_room;
}

static void execute_run(struct cluster *c, struct meta *meta)
{
    struct batch *b = c->executing;
    meta_batch_begin(meta);
    while (b->executed < b->count && !b->is_abandoned) {
        struct outcome *o = &b->outcomes[b->executed];
        bool has_room = execute_watched(b, meta, o);
        if (o->err == ERR_TOO_BIG && b->executed > 0)
            break; /* it may fit into an entry of its own */
        b->executed++;
        if (!has_room || meta_batch_is_spent(meta))
            break;
    }
    meta_batch_changeset(meta, &b->changes, &b->changes_size);
    if (b->changes_size == 0)
        meta_batch_rollback(meta);
}

/* --- before and after the writer --- */

/* Shortens the batch to `count` operations. The others wait again, in their old order. */
static void return_operations(struct cluster *c, struct batch *b, unsigned count)
{
    while (b->count > count) {
        struct outcome *o = &b->outcomes[--b->count];
        proposal_queue_return(c, o->proposal);
        json_decref(o->result);
    }
}

/* The writer rolls back an open batch that is not in flight. */
static void execute_done(struct cluster *c)
{
    struct batch *b = c->executing;
    c->executing = NULL;
    arguments_release(b);
    if (b->is_abandoned) {
        batch_free(c, b);
        return;
    }
    return_operations(c, b, b->executed);
    atomic_fetch_add(&c->f_ops, b->count);
    if (b->changes_size == 0) { /* no changes, so no entry; the fence applies as for reads */
        b->index = node_applied(c);
        to_fence(c, b);
    } else if (!propose(c, b, changeset_kind(c), b->changes, b->changes_size)) {
        return_operations(c, b, 0);
        batch_free(c, b);
    }
}

/* The operation at `culprit` fails, if there is one. The others wait again. */
static void abandon(struct cluster *c, struct batch *b, unsigned culprit, enum err e, const struct why *why)
{
    b->is_abandoned = true;
    for (unsigned i = b->count; i-- > 0;) {
        if (i == culprit)
            proposal_finish(c, b->outcomes[i].proposal, e, why, NULL, 0);
        else
            proposal_queue_return(c, b->outcomes[i].proposal);
    }
}

void batch_abandon(struct cluster *c)
{
    struct batch *b = c->executing;
    struct why why;
    if (!b || b->is_abandoned)
        return;
    /* The operation that hangs here could do the same to each further leader. */
    unsigned hanging = progress_is_stalled(c) ? atomic_load(&b->executed) : b->count;
    fail(&why, ERR_UNAVAILABLE, "the write timed out and was not saved");
    abandon(c, b, hanging, ERR_UNAVAILABLE, &why);
}

void batch_crashed(struct cluster *c, const char *suspect)
{
    struct batch *b = c->executing;
    struct why why;
    if (!b || b->is_abandoned || suspect != b->suspect)
        return;
    enum err e = quarantine_refuses(c, suspect, &why);
    if (e)
        abandon(c, b, atomic_load(&b->executed), e, &why);
}

/* False: the proposal is answered, or is no operation. */
static bool admit(struct cluster *c, struct proposal *p)
{
    struct why why;
    int full_node;
    enum err e;
    if (strncmp(p->op, "cluster.", 8) == 0) {
        members_command(c, p); /* it was waiting for a leader, and this node leads now */
        return false;
    }
    receipt_barrier_admit(c, p);
    /* A member with a full disk cannot store the entry: its process would end, and again at every start. */
    if (lease_worst_disk(c, &full_node) == DISK_FULL && !(p->flags & OP_FREES_SPACE))
        e = fail(&why, ERR_NO_SPACE, "the disk on node %d is full; only deletions are allowed", full_node);
    else
        e = upgrade_refuses(c, p->op, p->args, &why);
    if (e)
        proposal_finish(c, p, e, &why, NULL, 0);
    return e == OK;
}

static void execute_waiting(struct cluster *c)
{
    static const struct writer_job execute_job = { execute_run, execute_done };
    struct proposal *taken[MOST_BATCH_OPS];
    unsigned taken_count = proposal_queue_take(c, taken), count = 0;
    for (unsigned i = 0; i < taken_count; i++)
        if (admit(c, taken[i]))
            taken[count++] = taken[i];
    if (count == 0)
        return;

    struct batch *b = calloc(1, sizeof *b + count * sizeof b->outcomes[0]);
    check(b != NULL);
    b->cluster = c;
    b->began_us = clock_mono_us();
    b->now_ms = clock_wall_ms();
    b->id = batch_id_new(b->now_ms);
    b->key = cluster_seal_key(c);
    b->is_background = taken[0]->flags & OP_BACKGROUND;
    b->has_receipts = !c->alone;
    buf_init(&b->receipts, ENTRY_RECEIPTS_MAX);
    b->count = count;
    for (unsigned i = 0; i < count; i++) {
        if (!forward_is_remote(taken[i]))
            taken[i]->attempt_id = ++c->next_forward_id;
        b->outcomes[i].attempt_id = taken[i]->attempt_id;
        b->outcomes[i].proposal = taken[i];
        snprintf(b->outcomes[i].op, sizeof b->outcomes[i].op, "%s", taken[i]->op);
        b->outcomes[i].args = json_incref(taken[i]->args);
    }
    if (b->is_background)
        c->background_at_us = UINT64_MAX; /* until batch_free knows how long it took */
    c->executing = b;
    writer_submit(c, &execute_job);
}

/* Proposes the next entry if none is in flight. Migrations come first, because
 * waiting operations may need them. */
void batch_step(struct cluster *c)
{
    if (c->in_flight || handover_is_under_way(c) || c->stopping || !guard_own_applied(&c->guard))
        return; /* a leader that stops leaves waiting operations to the next leader */
    if (!agreement_confirms_leader(c) || agreement_opponent(c) || c->health.outvoted)
        return; /* its rows may be wrong */
    if (crash_suspect())
        return; /* its memory may be damaged */
    if (!writer_is_free(c))
        return;
    if (upgrade_is_due(c))
        propose_migration(c);
    else if (c->queue && c->replica.schema >= SCHEMA_FLOOR && lease_leader_valid(c))
        execute_waiting(c);
}

/* Operations in the queue never ran: our own stay there for the new leader, those of peers go back
 * to the peers. raft's callback answers the batch in flight. */
void batch_return_operations(struct cluster *c)
{
    batch_abandon(c);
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
        leave_in_doubt(c, b);
    }
    while (c->fencing) {
        struct batch *b = c->fencing;
        c->fencing = b->next;
        leave_in_doubt(c, b);
    }
    c->fencing_tail = &c->fencing;
    forward_stop(c);
}
