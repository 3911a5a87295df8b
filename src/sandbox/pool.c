/* SPDX-License-Identifier: Apache-2.0 */
/* The server's pool of sandboxed helper processes. It launches the fork server (starter.c) for the first job,
 * gets helpers from it, and keeps idle ones for a while. Each pool thread uses at most one helper, so their
 * number needs no limit. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/fault.h"
#include "pantera/base/log.h"
#include "pantera/base/memory.h"
#include "pantera/base/metrics.h"
#include "pantera/base/portable.h"
#include "pantera/base/resources.h"
#include "src/sandbox/internal.h"

#define HELPER_BASE_BYTES KIB(512) /* page tables, and the starter's pages that it has changed */
enum { IDLE_MS = 20000, STARTER_TIMEOUT_MS = 60000, NOTES_BYTES = 8192 };

static pthread_mutex_t starter_lock = PTHREAD_MUTEX_INITIALIZER, idle_lock = PTHREAD_MUTEX_INITIALIZER;
static pid_t starter_pid; /* 0: it does not run */
static struct parcel starter = { .in_server = true };
static struct helper *idle[HELPERS_IDLE_MAX]; /* the longest idle first */
static unsigned idle_count;
static _Atomic uint64_t helper_count, started_count, peak_bytes;

/* ends[0] is the server's. Returns 0 or an errno value. */
static int sockets_open(int ends[2])
{
    const struct timeval second = { .tv_sec = 1 };

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return errno;
    check(!setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &second, sizeof second) &&
          !setsockopt(ends[0], SOL_SOCKET, SO_SNDTIMEO, &second, sizeof second));
    return 0;
}

/* --- the starter; the caller holds starter_lock --- */

/* It gets no other descriptors, and of the node's environment only the path to its libraries, because the
 * environment holds secrets. Returns 0 or an errno value. */
static int starter_spawn(int socket)
{
    static char program[] = SANDBOX_PROGRAM, zone[] = "TZ=UTC0";
    static char asan[] = "ASAN_OPTIONS=max_allocation_size_mb=3072:allocator_may_return_null=1";
    static char tsan[] = "TSAN_OPTIONS=max_allocation_size_mb=3072:allocator_may_return_null=1";
    char *arguments[] = { program, NULL }, *environment[] = { zone, asan, tsan, NULL, NULL };
    char **free_place = &environment[SANITIZED ? 3 : 1], launcher[PATH_MAX];
    posix_spawn_file_actions_t files;
    posix_spawnattr_t options;
    sigset_t none, all;

    free_place[0] = free_place[1] = NULL;
    for (char **entry = environ; *entry; entry++)
        if (strncmp(*entry, "LD_LIBRARY_PATH=", strlen("LD_LIBRARY_PATH=")) == 0)
            *free_place = *entry;
    sigemptyset(&none);
    sigfillset(&all);
    check(!posix_spawnattr_init(&options) && !posix_spawnattr_setsigmask(&options, &none) &&
          !posix_spawnattr_setsigdefault(&options, &all) &&
          !posix_spawnattr_setflags(&options, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF) &&
          !posix_spawn_file_actions_init(&files));
    /* In the portable archive, the running file is the dynamic linker. */
    const char *file = portable_path("bin/panterad", launcher) ? launcher : "/proc/self/exe";
    int error = posix_spawn_file_actions_adddup2(&files, socket, STDIN_FILENO);
    if (!error)
        error = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    if (!error)
        error = posix_spawn(&starter_pid, file, &files, &options, arguments, environment);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&options);
    return error;
}

static void starter_end(void)
{
    close(starter.socket);
    kill(starter_pid, SIGKILL);
    while (waitpid(starter_pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    starter_pid = 0;
}

static enum err starter_start(struct why *why)
{
    uint64_t fingerprint = 0;
    int ends[2], error = sockets_open(ends);

    if (error)
        return fail(why, ERR_UNAVAILABLE, "the sandbox cannot be started: %s", strerror(error));
    error = starter_spawn(ends[1]);
    close(ends[1]);
    if (error) {
        close(ends[0]);
        starter_pid = 0;
        return fail(why, ERR_UNAVAILABLE, "the sandbox cannot be started: %s", strerror(error));
    }
    starter.socket = ends[0];
    starter.state = PARCEL_GOOD;
    parcel_begin(&starter, NULL, 0, STARTER_TIMEOUT_MS);
    parcel_turn(&starter);
    PARCEL_NUMBER(&starter, fingerprint);
    if (fingerprint == program_fingerprint())
        return OK;
    starter_end();
    return fail(why, ERR_UNAVAILABLE, "the sandbox cannot be started: %s",
                starter.state ? "its process has exited" : "the executable was replaced; restart this node");
}

static void request_begin(enum starter_request request)
{
    parcel_begin(&starter, NULL, 0, STARTER_TIMEOUT_MS);
    PARCEL_NUMBER(&starter, request);
}

static enum err fork_failed(int error, struct why *why)
{
    return fail(why, ERR_UNAVAILABLE, "the sandbox cannot start a helper process: %s", strerror(error));
}

/* AGAIN: the starter had ended. */
static enum err starter_fork(struct helper *h, int socket, int notes, struct why *why)
{
    enum err e = starter_pid ? OK : starter_start(why);

    if (e)
        return e;
    int error = fault("sandbox.fork");
    if (error)
        return fork_failed(error, why);
    uint64_t memory_bytes = resources_get().memory_limited ? memory_part(8) : 0;
    request_begin(STARTER_FORK);
    parcel_bool(&starter, &h->large);
    PARCEL_NUMBER(&starter, memory_bytes);
    parcel_descriptor(&starter, &socket);
    parcel_descriptor(&starter, &notes);
    parcel_turn(&starter);
    PARCEL_NUMBER(&starter, h->pid);
    if (starter.state) {
        starter_end();
        return fail(why, ERR_AGAIN, "the sandbox cannot be started: its process has exited");
    }
    if (h->pid < 0)
        return fork_failed(-h->pid, why);
    helper_count++;
    started_count++;
    return OK;
}

/* --- helpers --- */

static void helper_free(struct helper *h)
{
    close(h->parcel.socket);
    close(h->notes);
    free(h->repo);
    free(h);
}

static struct helper *helper_new(const char *repo, bool large, struct why *why)
{
    int sockets[2] = { -1, -1 }, notes[2] = { -1, -1 }, error = sockets_open(sockets);
    struct helper *h = calloc(1, sizeof *h);
    enum err e = ERR_AGAIN;

    check(h && (h->repo = strdup(repo)));
    if (error || pipe2(notes, O_CLOEXEC | O_NONBLOCK))
        e = fork_failed(errno, why);
    h->large = large;
    h->notes = notes[0];
    h->parcel.socket = sockets[0];
    h->parcel.in_server = true;
    pthread_mutex_lock(&starter_lock);
    for (int tries = 0; tries < 2 && e == ERR_AGAIN; tries++)
        e = starter_fork(h, sockets[1], notes[1], why);
    pthread_mutex_unlock(&starter_lock);
    close(sockets[1]);
    close(notes[1]);
    if (!e)
        return h;
    helper_free(h);
    return NULL;
}

/* A helper cannot write to the node's log itself, so it cannot forge lines there. */
void helper_notes_log(struct helper *h)
{
    char text[NOTES_BYTES], *rest = text;
    ssize_t size = read(h->notes, text, sizeof text - 1);

    text[size > 0 ? size : 0] = 0;
    for (char *line; (line = strsep(&rest, "\n"));)
        if (*line)
            log_event(LOG_WARN, "sandbox", line, "repository", "s", h->repo, NULL);
}

int helper_end(struct helper *h)
{
    int status = -1;
    long peak_kib = 0;

    pthread_mutex_lock(&starter_lock);
    if (starter_pid) {
        request_begin(STARTER_END);
        PARCEL_NUMBER(&starter, h->pid);
        parcel_turn(&starter);
        PARCEL_NUMBER(&starter, status);
        PARCEL_NUMBER(&starter, peak_kib);
        if (starter.state) {
            starter_end();
            status = -1;
        }
    }
    helper_count--;
    if (KIB(peak_kib) > peak_bytes)
        peak_bytes = KIB(peak_kib);
    pthread_mutex_unlock(&starter_lock);
    helper_notes_log(h);
    helper_free(h);
    return status;
}

/* The caller holds idle_lock. */
static struct helper *idle_remove(unsigned at)
{
    struct helper *h = idle[at];

    memory_withdraw(h->idle_bytes);
    for (idle_count--; at < idle_count; at++)
        idle[at] = idle[at + 1];
    return h;
}

static struct helper *expired_take(bool all)
{
    pthread_mutex_lock(&idle_lock);
    bool expired = idle_count && (all || idle[0]->idle_since_ms + IDLE_MS <= clock_mono_ms());
    struct helper *h = expired ? idle_remove(0) : NULL;
    pthread_mutex_unlock(&idle_lock);
    return h;
}

/* Under a limit of processes or descriptors, idle helpers give their places to the new one. */
static struct helper *helper_start(const char *repo, bool large, struct why *why)
{
    struct helper *h;

    while (!(h = helper_new(repo, large, why))) {
        struct helper *oldest = expired_take(true);
        if (!oldest) {
            log_error("sandbox", "%s", why->text);
            return NULL;
        }
        helper_end(oldest);
    }
    return h;
}

struct helper *helper_take(const char *repo, bool large, struct why *why)
{
    struct helper *h = NULL;

    pthread_mutex_lock(&idle_lock);
    for (unsigned i = idle_count; i-- && !h && !large;)
        if (strcmp(idle[i]->repo, repo) == 0)
            h = idle_remove(i);
    pthread_mutex_unlock(&idle_lock);
    return h ? h : helper_start(repo, large, why);
}

void helper_return(struct helper *h)
{
    h->used = true;
    h->idle_since_ms = clock_mono_ms();
    h->idle_bytes = HELPER_BASE_BYTES + h->parcel.helper_bytes;
    memory_promise(h->idle_bytes);
    pthread_mutex_lock(&idle_lock);
    struct helper *surplus = idle_count == HELPERS_IDLE_MAX ? idle_remove(0) : NULL;
    idle[idle_count++] = h;
    pthread_mutex_unlock(&idle_lock);
    if (surplus)
        helper_end(surplus);
}

void sandbox_tidy(bool all)
{
    for (struct helper *h; (h = expired_take(all));)
        helper_end(h);
    pthread_mutex_lock(&starter_lock);
    if (starter_pid && !helper_count)
        starter_end();
    pthread_mutex_unlock(&starter_lock);
}

void pool_metrics(struct scrape *s)
{
    metric_set(s, METRIC_SANDBOX_HELPERS, (double)helper_count, NULL);
    metric_set(s, METRIC_SANDBOX_STARTED_TOTAL, (double)started_count, NULL);
    metric_set(s, METRIC_SANDBOX_PEAK_BYTES, (double)peak_bytes, NULL);
}
