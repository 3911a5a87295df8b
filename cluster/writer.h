/* SPDX-License-Identifier: Apache-2.0 */
/* cluster/writer.h: the thread that writes to the replica (ADR 0027). A part of internal.h, for the cluster
 * thread. */
#ifndef CLUSTER_WRITER_H
#define CLUSTER_WRITER_H

#include "pantera/base/loop.h"
#include "pantera/meta.h"

struct cluster;
struct entry;

/* The replica as the writer's last job has left it. The cluster thread reads this copy, because the next job
 * may be changing `struct meta`. */
struct replica_state {
    uint64_t applied;
    struct meta_history history;
    int schema;
    bool is_below_floor; /* floor.c */
    bool has_open_batch;
    int64_t pending_erasure; /* as of the last idle job (compaction.c) */
};

struct writer_job {
    void (*run)(struct cluster *c, struct meta *meta); /* on the writer's thread */
    void (*done)(struct cluster *c);                   /* on the cluster thread; may be NULL */
};

struct writer {
    struct meta *meta;
    struct work work;
    const struct writer_job *job; /* NULL: the thread is free */
    uint64_t job_began_us;
    struct committed_entry *backlog, **backlog_tail; /* in log order; the first one may be the job's */
    size_t backlog_bytes;
    bool idle_is_due; /* each tick sets it */
    bool has_idle_work;
    int64_t erasable, pending_erasure; /* the idle job's argument, and its result */
    uint64_t idle_applied;             /* the replica's last entry when the idle job began */
    bool is_stopped;
    uv_sem_t stopped;
};

void writer_open(struct cluster *c); /* opens the replica, or ends the process */
void writer_stop(struct cluster *c); /* begins no further job; the next start applies the backlog */
/* These two are for the thread that stops the cluster, before and after the end of its loop. */
void writer_wait(struct cluster *c); /* for the last job */
void writer_close(struct cluster *c);

/* Call it in log order. Copies the entry. */
void writer_add_entry(struct cluster *c, uint64_t index, const struct entry *e);
void writer_step(struct cluster *c); /* every turn of the loop */

/* True if the replica has all committed entries, no batch is open, and no job runs. */
bool writer_is_free(const struct cluster *c);
void writer_submit(struct cluster *c, const struct writer_job *job); /* only while no job runs */
uint64_t writer_work_age_us(const struct cluster *c); /* of its oldest work; 0 if the writer is idle */

#endif
