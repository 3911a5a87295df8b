/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one job in a helper, from the server's side. Nothing that a helper sends is trusted. */
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "pantera/base/claim.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/metrics.h"
#include "src/sandbox/internal.h"

/* A job with more input gets a helper of its own, whose end returns all its memory to the system. */
#define LARGE_FROM MIB(4)
#define HELPER_BYTES_MAX MIB(4000) /* more than it can allocate */
/* A helper watches its own processor time. This limit is for one that has been taken over. */
enum { WALL_MS_MAX = 5 * 60 * 1000, QUESTIONS_MAX = 256 };

static bool enabled, filtered; /* set before the threads start */
static _Atomic uint64_t job_count;

void sandbox_enable(void)
{
    enabled = true;
    filtered = confine_is_possible();
    if (!filtered)
        log_warn("sandbox", "this kernel does not support seccomp filters; uploads and indexes are still "
                            "parsed in separate processes, but those processes can open files and sockets");
}

static void memory_serve(struct parcel *p)
{
    if (!parcel_cover(p) || !parcel_turn(p))
        return;
    size_t allowed = claim_size() - p->received;
    PARCEL_NUMBER(p, allowed);
}

static void questions_serve(struct parcel *p, const struct sandbox_job *job, void *call)
{
    for (unsigned count = 0; parcel_turn(p);) {
        enum helper_message message = HELPER_DONE;
        PARCEL_BELOW(p, message, HELPER_MESSAGES);
        PARCEL_BELOW(p, p->helper_bytes, HELPER_BYTES_MAX);
        if (message == HELPER_DONE)
            return;
        if (message == HELPER_NEEDS_MEMORY) {
            memory_serve(p);
            continue;
        }
        parcel_require(p, job->serve && count++ < QUESTIONS_MAX);
        if (!p->state && job->serve)
            job->serve(p, call);
    }
}

/* The result counts only if the parcel has no error afterwards. */
static enum err exchange(struct parcel *p, struct job_head *head, void *call, struct why *why)
{
    enum err e = OK;

    head->wall_ms = clock_wall_ms();
    head->memory_bytes = claim_size();
    job_head_parcel(p, head);
    head->job->arguments(p, call);
    questions_serve(p, head->job, call);
    if (p->state)
        return ERR_INTERNAL;
    PARCEL_NUMBER(p, e);
    parcel_require(p, !e || err_valid((int)e));
    parcel_chars(p, why->text, sizeof why->text);
    PARCEL_BELOW(p, why->cause, CAUSE_END);
    parcel_chars(p, why->culprit, sizeof why->culprit);
    for (char *at = why->text; *at; at++) /* some formats put the text into the status line */
        if (*at == '\r' || *at == '\n')
            *at = ' ';
    head->job->results(p, call, e);
    parcel_turn(p);
    return e;
}

static enum failure failure_of(enum parcel_state state, int status)
{
    if (state == PARCEL_INVALID)
        return FAILURE_RESULT;
    if (state == PARCEL_LATE)
        return FAILURE_TIME;
    if (state == PARCEL_NO_DESCRIPTOR || status < 0)
        return FAILURE_KILLED;
    if (WIFSIGNALED(status))
        return WTERMSIG(status) == SIGSYS    ? FAILURE_SYSTEM_CALL
               : WTERMSIG(status) == SIGKILL ? FAILURE_KILLED
                                             : FAILURE_CRASH;
    switch (WEXITSTATUS(status)) {
    case EXIT_NO_TIME: return FAILURE_TIME;
    case EXIT_NO_MEMORY: return FAILURE_MEMORY;
    case EXIT_SYSTEM_CALL: return FAILURE_SYSTEM_CALL;
    case EXIT_NOT_CONFINED: return FAILURE_KILLED;
    default: return FAILURE_CRASH;
    }
}

/* A helper that has written a file could change it later, after the server has taken its digest. */
static bool has_written(const struct parcel *p)
{
    struct stat file;

    return p->output_fd >= 0 && (fstat(p->output_fd, &file) || file.st_size > 0);
}

/* Together, idle helpers may keep a sixteenth of the node's memory. */
static bool has_grown(const struct parcel *p)
{
    return p->helper_bytes > memory_part(1) / HELPERS_IDLE_MAX;
}

/* True if an idle helper has ended, for example because the kernel needed its memory. */
static bool has_ended(struct helper *h)
{
    return h->used && poll(&(struct pollfd){ .fd = h->parcel.socket, .events = POLLIN }, 1, 0) != 0;
}

enum err sandbox_run(const struct sandbox_job *job, void *call, const struct sandbox_order *o,
                     struct why *why)
{
    struct helper *h;

    if (!enabled)
        return job->run(call, why);
    enum err e = failure_recall(job, o, why);
    if (e)
        return e;
    while ((h = helper_take(o->repo, o->input_bytes >= LARGE_FROM, why)) && has_ended(h))
        helper_end(h);
    if (!h)
        return ERR_UNAVAILABLE;
    struct job_head head = { .job = job, .cpu_ms = o->cpu_ms, .fault = fault_choose(job, o->repo) };
    job_count++;
    parcel_begin(&h->parcel, o->arena, job->result_most, WALL_MS_MAX);
    e = exchange(&h->parcel, &head, call, why);
    enum parcel_state state = h->parcel.state;
    if (state == PARCEL_NO_MEMORY) {
        helper_end(h);
        return memory_refuse(why);
    }
    if (state)
        return failure_report(job, o, failure_of(state, helper_end(h)), why);
    if (o->share)
        memory_keep(o->share, o->arena, h->parcel.received);
    if (h->large || !*o->repo || has_grown(&h->parcel) || has_written(&h->parcel)) {
        helper_end(h);
    } else {
        helper_notes_log(h);
        helper_return(h);
    }
    return e;
}

void sandbox_metrics(struct scrape *s)
{
    metric_set(s, METRIC_SANDBOX_FILTERED, filtered, NULL);
    metric_set(s, METRIC_SANDBOX_JOBS_TOTAL, (double)job_count, NULL);
    pool_metrics(s);
    failures_metrics(s);
}
