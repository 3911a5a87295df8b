/* SPDX-License-Identifier: Apache-2.0 */
/* Holds a crashed thread until its suspect is passed on. A signal handler cannot use TLS or allocate memory,
 * so it only publishes a pointer and sleeps, and a healthy thread does the rest. */
#include "pantera/base/crash.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "pantera/base/err.h"
#include "pantera/base/fault.h"
#include "pantera/base/log.h"

enum {
    HANDLER_STACK_BYTES = 64 << 10,
    HOLD_MAX_MS = 2000, /* The crashed thread may hold a lock that the others need. */
    HOLD_STEP_MS = 10,
    LINGER_MS = 500, /* for the last messages and responses to leave */
};

/* SIGBUS is missing because it reports a failing disk, which is no fault of the work. */
static const int signals[] = { SIGSEGV, SIGABRT, SIGFPE, SIGILL, SIGTRAP };
static struct sigaction former_actions[NSIG];
static bool is_installed;
static pthread_key_t handler_stack_key;

static _Thread_local const char *volatile thread_suspect;
static _Thread_local bool has_handler_stack;
static const char *_Atomic crashed_suspect;
static atomic_bool is_released;

/* --- the crash --- */

void crash_hold(void)
{
    const char *none = NULL;

    if (!is_installed || !thread_suspect)
        return;
    atomic_compare_exchange_strong(&crashed_suspect, &none, thread_suspect);
    for (int waited_ms = 0; waited_ms < HOLD_MAX_MS && !is_released; waited_ms += HOLD_STEP_MS)
        poll(NULL, 0, HOLD_STEP_MS);
    poll(NULL, 0, LINGER_MS);
}

const char *crash_suspect(void)
{
    return crashed_suspect;
}

void crash_release(void)
{
    is_released = true;
}

/* A bad memory access happens again after the return, so a core dump or a sanitizer shows its real place. */
static void on_crash(int number, siginfo_t *info, void *context)
{
    bool happens_again = number == SIGSEGV && info->si_code > 0;

    crash_hold();
    sigaction(number, &former_actions[number], NULL);
    if (!happens_again)
        (void)raise(number);
}

/* --- a stack for the handler, because the thread's own may have overflowed --- */

static void handler_stack_free(void *memory)
{
    sigaltstack(&(stack_t){ .ss_flags = SS_DISABLE }, NULL);
    free(memory);
}

static void handler_stack_add(void)
{
    stack_t stack;

    check(sigaltstack(NULL, &stack) == 0);
    if (!(stack.ss_flags & SS_DISABLE)) /* A sanitizer has added one. */
        return;
    stack = (stack_t){ .ss_sp = malloc(HANDLER_STACK_BYTES), .ss_size = HANDLER_STACK_BYTES };
    check(stack.ss_sp && sigaltstack(&stack, NULL) == 0);
    check(pthread_setspecific(handler_stack_key, stack.ss_sp) == 0);
}

void crash_watch(const char *suspect)
{
    if (suspect && is_installed && !has_handler_stack) {
        handler_stack_add();
        has_handler_stack = true;
    }
    thread_suspect = suspect;
}

void crash_handlers_install(void)
{
    const struct sigaction action = { .sa_sigaction = on_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK };

    check(pthread_key_create(&handler_stack_key, handler_stack_free) == 0);
    is_installed = true;
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
        check(sigaction(signals[i], &action, &former_actions[signals[i]]) == 0);
}

/* --- planted crashes --- */

/* NOLINTNEXTLINE(misc-no-recursion): overflowing the stack is its purpose */
static size_t stack_overflow(size_t depth)
{
    volatile size_t frame[64] = { depth };

    return depth == SIZE_MAX ? 0 : stack_overflow(depth + 1) + frame[0];
}

static bool is_planted(const char *way, const char *kind, const char *name)
{
    char point[96];

    snprintf(point, sizeof point, "%s.%s.%s", way, kind, name);
    return fault(point) != 0;
}

void crash_if_planted(const char *kind, const char *name)
{
    if (!__atomic_load_n(&faults_armed, __ATOMIC_RELAXED))
        return;
    if (is_planted("overflow", kind, name))
        check(stack_overflow(0) == 0);
    check(!is_planted("abort", kind, name));
    if (is_planted("fatal", kind, name))
        log_fatal("base", "simulated failure from a test fault in %s", name);
}
