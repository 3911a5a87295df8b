/* SPDX-License-Identifier: Apache-2.0 */
/* Restarts the node without a supervisor, for repairs that run only at a start, such as replacing a
 * damaged replica. The process executes the program again: sockets close on exec, and the pid stays. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/log.h"

enum { MAX_ARGUMENTS = 63 };

/* Returns only if it fails. A signal handler may call it. */
static void execute_again(void)
{
    char *argv[MAX_ARGUMENTS + 1] = { NULL }, text[8192];
    size_t count = 0;
    sigset_t none;
    int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return;
    ssize_t size = read(fd, text, sizeof text - 1);
    close(fd);
    if (size <= 0)
        return;
    text[size] = 0;
    for (char *at = text; at < text + size && count < MAX_ARGUMENTS; at += strlen(at) + 1)
        argv[count++] = at;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, NULL); /* the program would inherit this thread's mask */
    execv("/proc/self/exe", argv);
}

void node_restart(const char *reason)
{
    restart_on_crash(NULL);
    log_info("cluster", "restarting %s", reason);
    log_flush(1000);
    execute_again();
    log_fatal("cluster", "cannot restart: %s", strerror(errno));
}

/* --- after a crash --- */

static const int crash_signals[] = { SIGABRT, SIGSEGV, SIGBUS };
enum { CRASH_SIGNALS = sizeof crash_signals / sizeof *crash_signals };
static struct sigaction usual_actions[CRASH_SIGNALS];
static const char *crash_marker;

/* libraft crashes on some damaged logs. The marker file tells the next start about the crash (damage.c). */
static void on_crash(int number)
{
    if (open(crash_marker, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) >= 0)
        execute_again();
    _exit(128 + number);
}

void restart_on_crash(const char *marker_path)
{
    struct sigaction action = { .sa_handler = on_crash };

    if (marker_path) {
        crash_marker = marker_path;
        for (size_t i = 0; i < CRASH_SIGNALS; i++)
            sigaction(crash_signals[i], &action, &usual_actions[i]);
    } else if (crash_marker) {
        for (size_t i = 0; i < CRASH_SIGNALS; i++)
            sigaction(crash_signals[i], &usual_actions[i], NULL);
        crash_marker = NULL;
    }
}
