/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a helper: it confines itself, and then runs one job after the other. Its standard input is the
 * socket to the server. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/time.h>
#include <unistd.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/resources.h"
#include "src/sandbox/internal.h"

#define TICK_BYTES MIB(4) /* about what a parser allocates between two ticks */
enum { TICK_MS = 10, MIN_MS = 1000 };

static struct parcel parcel = { .socket = STDIN_FILENO };
static volatile sig_atomic_t running, asking, follows_budget, used_ms, allowed_ms;
static size_t inherited_bytes, allowed_bytes;

void job_head_parcel(struct parcel *p, struct job_head *h)
{
    parcel_address(p, &h->job);
    PARCEL_NUMBER(p, h->wall_ms);
    PARCEL_NUMBER(p, h->cpu_ms);
    PARCEL_NUMBER(p, h->fault);
    PARCEL_NUMBER(p, h->memory_bytes);
}

/* Without the pages that this process shares with the starter. */
static size_t used_bytes(void)
{
    size_t resident = memory_resident();

    return resident > inherited_bytes ? resident - inherited_bytes : 0;
}

static void message_begin(enum helper_message message, size_t bytes)
{
    PARCEL_NUMBER(&parcel, message);
    PARCEL_NUMBER(&parcel, bytes);
}

/* The kernel's figure includes what libraries allocate, so no parser has to report anything. The parser
 * stands still until the server answers, and the server ends it if the node has no memory. */
static void memory_watch(void)
{
    size_t needed = used_bytes() + TICK_BYTES;

    if (needed <= allowed_bytes)
        return;
    message_begin(HELPER_NEEDS_MEMORY, needed);
    parcel_turn(&parcel);
    PARCEL_NUMBER(&parcel, allowed_bytes);
    if (!parcel_turn(&parcel))
        _exit(EXIT_NO_MEMORY);
}

/* A parser should notice the end of its budget, and refuse the input with a precise message. This ends the
 * ones that do not. The budget grows while a job unpacks files, so only the helper knows the limit. */
static void on_tick(int number)
{
    if (!running)
        return;
    sig_atomic_t twice_ms = 2 * (sig_atomic_t)budget_time_ms();
    if (follows_budget && twice_ms > allowed_ms)
        allowed_ms = twice_ms;
    used_ms += TICK_MS;
    if (used_ms > allowed_ms)
        _exit(EXIT_NO_TIME);
    const int interrupted_errno = errno;
    if (!asking) /* otherwise the parcel is in use */
        memory_watch();
    errno = interrupted_errno;
}

static bool ticks_start(void)
{
    const struct timeval tick = { .tv_usec = TICK_MS * 1000L };

    return !sigaction(SIGPROF, &(struct sigaction){ .sa_handler = on_tick, .sa_flags = SA_RESTART }, NULL) &&
           !setitimer(ITIMER_PROF, &(struct itimerval){ tick, tick }, NULL);
}

struct parcel *sandbox_ask(void)
{
    asking = true;
    message_begin(HELPER_ASKS, used_bytes());
    return &parcel;
}

bool sandbox_answered(void)
{
    bool is_complete = parcel_turn(&parcel);

    asking = false;
    return is_complete;
}

static enum err job_run(const struct job_head *head, void *call, struct why *why)
{
    clock_wall_follow(head->wall_ms);
    used_ms = 0;
    follows_budget = !head->cpu_ms;
    allowed_ms = follows_budget ? MIN_MS : (sig_atomic_t)head->cpu_ms;
    allowed_bytes = head->memory_bytes;
    running = true;
    fault_commit(head->fault);
    enum err e = head->job->run(call, why);
    running = false;
    return e;
}

/* False: the server has closed the socket. */
static bool job_serve(struct arena *a)
{
    struct job_head head = { 0 };
    struct why why = { "" };

    parcel_begin(&parcel, a, SIZE_MAX, 0);
    job_head_parcel(&parcel, &head);
    if (parcel.state)
        return false;
    void *call = arena_alloc(a, head.job->call_size);
    head.job->arguments(&parcel, call);
    if (!parcel_turn(&parcel))
        return false;
    enum err e = job_run(&head, call, &why);
    message_begin(HELPER_DONE, used_bytes());
    PARCEL_NUMBER(&parcel, e);
    parcel_chars(&parcel, why.text, sizeof why.text);
    PARCEL_NUMBER(&parcel, why.cause);
    parcel_chars(&parcel, why.culprit, sizeof why.culprit);
    head.job->results(&parcel, call, e);
    return parcel_turn(&parcel);
}

void helper_main(bool large, uint64_t memory_bytes)
{
    struct arena a;

    if (memory_bytes) /* half of the node's memory; the budgets follow it */
        resources_set((struct resources){ .cores = 1, .memory_bytes = 2 * memory_bytes });
    memory_open();
    inherited_bytes = memory_resident();
    if (!ticks_start() || !confine(large, memory_bytes))
        _exit(EXIT_NOT_CONFINED);
    arena_init(&a);
    while (job_serve(&a))
        arena_reset(&a);
    _exit(EXIT_SUCCESS);
}
