/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a table of periodic work. The rows are independent, so one that fails or hangs delays no other.
 * What:      schedules on the monotonic clock, back-off, and reports of each row's state (meta/periodic.h).
 * Not:       the rows (api/operate/periodic.def), and long jobs that have a thread (jobs.h).
 * Threads:   the loop of the worker that periodic_start got, unless a function says otherwise.
 * Ownership: the runner owns each `struct periodic_run`, which keeps its address. A row has one run at a
 *            time, and must end it exactly once.
 *
 *     void imports_sweep(struct periodic_run *run)
 *     {
 *         if (import_sweep_due(run->worker->reader, before_ms))
 *             periodic_propose(run, "import.sweep", args, periodic_again_if_changed);
 *         else
 *             periodic_done(run);
 *     } */
#ifndef PANTERA_WORKER_PERIODIC_H
#define PANTERA_WORKER_PERIODIC_H

#include "pantera/base/arena.h"
#include "pantera/worker.h"

struct periodic_run;
typedef void periodic_fn(struct periodic_run *run);

struct periodic_run {
    struct worker *worker;
    struct arena arena;       /* is released when the run ends */
    void *state;              /* for the row's own use; NULL at first */
    periodic_fn *cancel;      /* optional: cuts the run's waits short when the node stops */
    uint64_t term;            /* a new term means that other nodes may have led since the last run */
    uint64_t elapsed_ms;      /* since the row's last run in this term began; 0 for the first run */
    int64_t failures;         /* of the runs before this one, in a row, also under earlier leaders */
    uint64_t backoff_max_ms;  /* the row's value, which the run may lower */
    struct proposal proposal; /* the last one; its result is valid until the next one */
};

enum periodic_place { PERIODIC_LEADER, PERIODIC_EVERY_NODE };
#define PERIODIC_GC_INTERVAL 0 /* as `interval_ms`: the value of meta.gc.interval */

struct periodic_row {
    const char *name;
    periodic_fn *begin;
    enum periodic_place place;
    uint64_t interval_ms;    /* from the end of a run to the next run */
    uint64_t backoff_max_ms; /* after a failure the pause is a second, and doubles up to this limit */
    const char *description;
};

/* --- the runner; a process has one --- */

/* Borrows `rows`. A new leader runs all of them at once. */
void periodic_start(struct worker *w, const struct periodic_row *rows, unsigned count);
/* No further run begins, and the others end at their next step. Any thread. */
void periodic_stop(void);
bool periodic_idle(void); /* no run is under way; any thread */
uint64_t periodic_interval_ms(const struct periodic_row *row, const struct config *config);

/* --- the end of a run --- */

void periodic_done(struct periodic_run *run);
void periodic_again(struct periodic_run *run); /* a success, and the next run begins at once */
/* For `then` of a sweep: periodic_again if the operation has changed something, else periodic_done. */
void periodic_again_if_changed(struct periodic_run *run);
/* The run proves neither success nor failure, so the row keeps its state. It runs again within a second. */
void periodic_skip(struct periodic_run *run);
/* The error does not count if this node has lost the leadership. */
void periodic_fail(struct periodic_run *run, enum err e, const struct why *why);

/* --- the steps of a run. Each one shows that the run does not hang. If this node no longer leads, the
 *     run ends with periodic_skip, and `then` is not called. --- */

/* Calls `then` in a later turn of the loop. */
void periodic_continue(struct periodic_run *run, periodic_fn *then);
/* Takes `args`. Calls `then` after a success, and periodic_fail after an error. Skips the run if the cluster
 * is too old for the operation. */
void periodic_propose(struct periodic_run *run, const char *op, json_t *args, periodic_fn *then);
/* The same, but also calls `then` after an error, which is in run->proposal. */
void periodic_try(struct periodic_run *run, const char *op, json_t *args, periodic_fn *then);

/* --- for rows with work in parallel; also allowed between runs --- */

bool periodic_may_work(const struct periodic_run *run);
void periodic_wake(struct periodic_run *run); /* an idle row begins its next run at once */

#endif
