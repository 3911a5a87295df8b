/* SPDX-License-Identifier: Apache-2.0 */
/* Hands all writes to the replica to one thread, so that a slow statement, disk or checkpoint delays neither
 * heartbeats nor leases (ADR 0027). The thread runs one job at a time, and the cluster thread chooses each:
 *
 *   1. apply the first committed entry of the backlog; for this node's own entry, commit its batch
 *   2. roll back a batch whose entry was not proposed, or has an unknown outcome
 *   3. do a few milliseconds of local upkeep, at most once a tick
 *   4. on the leader, run the next batch (batch.c)
 *
 * libraft takes an entry for applied as soon as it is in the backlog, so all other code asks node_applied. */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"
#include "pantera/meta/erasure.h"
#include "pantera/base/work.h"

struct committed_entry {
    struct committed_entry *next;
    uint64_t index, added_us;
    struct entry entry;
    bool is_own;             /* the open batch has its changes */
    bool was_skipped;        /* it does not fit this replica (agreement.c) */
    unsigned char payload[]; /* and the receipts */
};

/* --- jobs --- */

static void replica_state_refresh(struct cluster *c)
{
    const struct meta *meta = c->writer.meta;

    c->replica.applied = meta_applied(meta);
    meta_history(meta, &c->replica.history);
    c->replica.schema = meta_schema(meta);
    c->replica.is_below_floor = meta_is_below_floor(meta);
    atomic_store(&c->is_below_floor, c->replica.is_below_floor);
    c->replica.has_open_batch = meta_batch_open(meta);
}

static void job_run(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, writer.work);

    c->writer.job->run(c, c->writer.meta);
}

static void job_done(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, writer.work);
    struct writer *w = &c->writer;
    const struct writer_job *job = w->job;

    w->job = NULL;
    replica_state_refresh(c);
    if (job->done)
        job->done(c);
    if (w->is_stopped)
        uv_sem_post(&w->stopped);
}

void writer_submit(struct cluster *c, const struct writer_job *job)
{
    struct writer *w = &c->writer;

    check(!w->job && !w->is_stopped);
    w->job = job;
    w->job_began_us = clock_mono_us();
    work_submit_to(WORK_WRITER, &w->work, &c->loop, job_run, job_done);
}

/* --- committed entries --- */

void writer_add_entry(struct cluster *c, uint64_t index, const struct entry *e)
{
    struct writer *w = &c->writer;
    struct committed_entry *added = malloc(sizeof *added + e->payload_size + e->receipts_size);

    check(added != NULL);
    *added = (struct committed_entry){ .index = index, .entry = *e, .is_own = batch_is_ours(c, e->batch_id) };
    added->added_us = clock_mono_us();
    if (e->payload_size)
        memcpy(added->payload, e->payload, e->payload_size);
    if (e->receipts_size)
        memcpy(added->payload + e->payload_size, e->receipts, e->receipts_size);
    added->entry.payload = added->payload;
    added->entry.receipts = added->payload + e->payload_size;
    *w->backlog_tail = added;
    w->backlog_tail = &added->next;
    w->backlog_bytes += e->payload_size;
}

static void backlog_drop_first(struct writer *w)
{
    struct committed_entry *first = w->backlog;

    w->backlog = first->next;
    if (!w->backlog)
        w->backlog_tail = &w->backlog;
    w->backlog_bytes -= first->entry.payload_size;
    free(first);
}

static void apply_run(struct cluster *c, struct meta *meta)
{
    struct committed_entry *first = c->writer.backlog;
    const struct entry *e = &first->entry;
    uint32_t migration;

    meta_next_entry(meta, e->kind == ENTRY_NOOP ? 0 : e->batch_id);
    if (meta_batch_open(meta) && first->is_own) {
        meta_batch_commit(meta, first->index);
        return;
    }
    if (meta_batch_open(meta))
        meta_batch_rollback(meta);
    if (e->kind == ENTRY_CHAINED)
        first->was_skipped = !meta_apply_chained(meta, first->index, e->chain, e->payload, e->payload_size);
    else if (e->kind == ENTRY_CHANGESET)
        meta_apply_changeset(meta, first->index, e->payload, e->payload_size);
    else if (e->kind == ENTRY_MIGRATE && entry_migration(e, &migration))
        meta_apply_migration(meta, first->index, (int)migration);
    /* Snapshots and copies need the index in the file, even if the entry has changed nothing. */
    meta_note_applied(meta, first->index);
    meta_store_applied(meta);
}

static void apply_done(struct cluster *c)
{
    const struct committed_entry *first = c->writer.backlog;

    /* After a skipped entry, either this replica or the leader's is wrong. The leader finds out which. */
    if (first->entry.kind == ENTRY_CHAINED && !first->is_own)
        c->skipped_last_entry = first->was_skipped;
    if (first->was_skipped)
        atomic_store(&c->current_until_us, 0);
    progress_entry_applied(c, clock_mono_us() - first->added_us);
    agreement_applied(c);
    compare_applied(c);
    if (!first->was_skipped) /* If the majority has skipped it too, its operations must be sent again. */
        receipts_collect(c, first->entry.receipts, first->entry.receipts_size);
    outbox_applied(c, first->index, &first->entry);
    backlog_drop_first(&c->writer);
}

/* --- the other jobs --- */

static void rollback_run(struct cluster *c, struct meta *meta)
{
    meta_batch_rollback(meta);
}

static void idle_run(struct cluster *c, struct meta *meta)
{
    struct writer *w = &c->writer;

    w->has_idle_work = meta_idle(meta);
    if (w->erasable)
        meta_erasure_step(meta, w->erasable);
    w->pending_erasure = meta_erasure_pending(meta);
}

static void idle_done(struct cluster *c)
{
    c->replica.pending_erasure = c->writer.pending_erasure;
}

static const struct writer_job apply_job = { apply_run, apply_done };
static const struct writer_job rollback_job = { rollback_run, NULL };
static const struct writer_job idle_job = { idle_run, idle_done };

static bool idle_job_has_work(const struct cluster *c)
{
    return c->writer.has_idle_work || c->writer.idle_applied != c->replica.applied || compaction_erasable(c);
}

void writer_step(struct cluster *c)
{
    struct writer *w = &c->writer;
    uint64_t last_committed = raft_last_applied(&c->raft);

    if (w->job)
        return;
    /* libraft does not pass barriers and configurations to the state machine. A no-op moves the replica's
     * applied index past them. */
    if (writer_is_free(c) && last_committed > c->replica.applied && !c->diverged)
        writer_add_entry(c, last_committed, &(struct entry){ .kind = ENTRY_NOOP });
    if (w->backlog) {
        writer_submit(c, &apply_job);
    } else if (c->replica.has_open_batch) {
        if (!c->in_flight)
            writer_submit(c, &rollback_job);
    } else if (w->idle_is_due && idle_job_has_work(c)) {
        w->erasable = compaction_erasable(c);
        w->idle_is_due = false;
        w->idle_applied = c->replica.applied;
        writer_submit(c, &idle_job);
    }
}

/* --- state --- */

bool writer_is_free(const struct cluster *c)
{
    return !c->writer.job && !c->writer.backlog && !c->replica.has_open_batch;
}

uint64_t writer_work_age_us(const struct cluster *c)
{
    const struct writer *w = &c->writer;

    if (!w->job && !w->backlog)
        return 0;
    /* The first releases' migrations take long on every node, so another leader would not help. */
    if (w->job == &apply_job && w->backlog->entry.kind == ENTRY_MIGRATE && c->replica.is_below_floor)
        return 0;
    uint64_t since_us = w->job ? w->job_began_us : UINT64_MAX;
    if (w->backlog && w->backlog->added_us < since_us)
        since_us = w->backlog->added_us;
    return clock_mono_us() - since_us;
}

/* --- start and stop --- */

void writer_open(struct cluster *c)
{
    struct writer *w = &c->writer;

    w->meta = meta_open(c->options->data_dir);
    w->backlog_tail = &w->backlog;
    w->has_idle_work = true;
    uv_sem_init(&w->stopped, 0);
    replica_state_refresh(c);
}

void writer_stop(struct cluster *c)
{
    c->writer.is_stopped = true;
    if (!c->writer.job)
        uv_sem_post(&c->writer.stopped);
}

void writer_wait(struct cluster *c)
{
    uv_sem_wait(&c->writer.stopped);
}

void writer_close(struct cluster *c)
{
    struct writer *w = &c->writer;

    uv_sem_destroy(&w->stopped);
    while (w->backlog)
        backlog_drop_first(w);
    meta_close(w->meta);
}
