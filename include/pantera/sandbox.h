/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the code that reads foreign bytes in helper processes, which have no keys, files or network.
 * What:      a job is a function with a struct of arguments and results, its "call". sandbox_run copies the
 *            arguments to a helper, waits, and checks and copies the results back (docs/adr/0019).
 * Not here:  how data is copied (sandbox/parcel.h); the budget that the function keeps itself (budget.h).
 * Threads:   sandbox_run blocks, so call it on a pool thread. The other functions are for any thread.
 *
 *     static const struct sandbox_job job = { "chart", sizeof(struct reading), MIB(1), given, run, found };
 *     e = sandbox_run(&job, &reading, &(struct sandbox_order){ .repo = name, .arena = a, ... }, why); */
#ifndef PANTERA_SANDBOX_H
#define PANTERA_SANDBOX_H

#include "pantera/base/memory.h"
#include "pantera/sandbox/parcel.h"

struct scrape;

struct sandbox_job {    /* static const */
    const char *name;   /* for the log, metrics and fault points */
    size_t call_size;   /* the helper begins with a zeroed call */
    size_t result_most; /* bytes of memory that the server spends on the results */
    void (*arguments)(struct parcel *p, void *call);
    enum err (*run)(void *call, struct why *why);
    void (*results)(struct parcel *p, void *call, enum err e); /* `e` is what `run` has returned */
    /* In the server: reads a question of sandbox_ask, turns the parcel, and writes the answer; or NULL. */
    void (*serve)(struct parcel *p, void *call);
};

struct sandbox_order {
    /* A helper serves one repository in its whole life, so a package that takes it over learns and changes
     * nothing of other repositories. "": the helper runs only this job. */
    const char *repo;
    const char *file;        /* for messages */
    struct arena *arena;     /* gets the results */
    enum memory_share share; /* counts the results for as long as the arena has them; or MEMORY_NONE */
    size_t input_bytes;
    /* The input, or a digest of it. Input that has ended a helper is refused at once for a minute. */
    const void *content;
    size_t content_size;
    unsigned cpu_ms; /* 0: twice the time of the job's budget */
    enum err blame;  /* the error if the helper ends. BAD_REQUEST becomes TOO_BIG for time and memory */
};

/* Returns what `run` returns, or order.blame, or UNAVAILABLE if there is no helper or no memory. After those
 * two the call may have a part of the results. The helper's memory is part of the thread's claim (claim.h).
 * Without sandbox_enable, as in unit tests and fuzzers, it calls `run`. */
MUST_USE enum err sandbox_run(const struct sandbox_job *job, void *call, const struct sandbox_order *order,
                              struct why *why);
/* In a helper: begins a question to the job's `serve`. Write it, turn the parcel, read the answer, and
 * call sandbox_answered, which returns false if the answer is incomplete. */
struct parcel *sandbox_ask(void);
bool sandbox_answered(void);

/* Starts no process: the first job does. Warns if the kernel has no seccomp. */
void sandbox_enable(void);
/* Ends the helpers that have been idle for a while, or all idle ones. Call it every few seconds. */
void sandbox_tidy(bool all);
void sandbox_metrics(struct scrape *s);

/* The server starts its own program under this name, and main() must then call sandbox_main. */
#define SANDBOX_PROGRAM "pantera-sandbox"
_Noreturn void sandbox_main(void);

#endif
