/* SPDX-License-Identifier: Apache-2.0 */
/* Queues for log lines (standard output) and for texts for people (standard error). Callers copy
 * their lines into buffers of bounded size, and one thread writes them. If nobody reads the
 * output, only that thread waits. Lines that do not fit are dropped and counted, and later one
 * line reports their number. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "pantera/base/log.h"
#include "src/base/log/log_terminal.h"

enum {
    QUEUE_BYTES = 1 << 20,
    REPORT_BYTES = 4096, /* kept free for the line that reports dropped lines */
    PAUSE_MS = 5,        /* after each write, so that the next write has many lines */
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t filled, written;
    char *waiting, *writing; /* swapped when the thread has written all of `writing` */
    size_t length;           /* of `waiting` */
    char said[4096];         /* for standard error */
    size_t said_length;
    bool started, busy;  /* busy: the thread is writing or pausing, so it needs no wake-up */
    uint64_t unreported; /* lines dropped since the last report */
    char path[4096];     /* of standard output if that is a file, else "" */
} queue = { .lock = PTHREAD_MUTEX_INITIALIZER, .filled = PTHREAD_COND_INITIALIZER };

static _Atomic uint64_t dropped;
static _Thread_local bool reporting;

static void count_dropped(uint64_t lines)
{
    atomic_fetch_add(&dropped, lines);
    queue.unreported += lines;
}

uint64_t log_dropped(void)
{
    return atomic_load(&dropped);
}

/* False if the output is closed or its disk is full. */
static bool write_all(int fd, const char *text, size_t length, size_t *ret_written)
{
    size_t at = 0;
    while (at < length) {
        ssize_t n = write(fd, text + at, length - at);
        if (n > 0) {
            at += (size_t)n;
        } else if (n < 0 && errno == EAGAIN) { /* our parent process made the pipe non-blocking */
            struct pollfd out = { .fd = fd, .events = POLLOUT };
            poll(&out, 1, -1);
        } else if (n == 0 || errno != EINTR) {
            break;
        }
    }
    *ret_written = at;
    return at == length;
}

static bool write_lines(const char *text, size_t length, size_t *ret_written)
{
    if (!isatty(STDOUT_FILENO))
        return write_all(STDOUT_FILENO, text, length, ret_written);
    size_t readable_length, ignored;
    char *readable = log_for_terminal(text, length, &readable_length);
    bool good = write_all(STDOUT_FILENO, readable, readable_length, &ignored);
    free(readable);
    *ret_written = good ? length : 0;
    return good;
}

static uint64_t count_lines(const char *text, size_t length)
{
    uint64_t lines = 0;
    for (size_t i = 0; i < length; i++)
        lines += text[i] == '\n';
    return lines;
}

/* Runs on the writing thread. Dropped lines are newer than all lines that were waiting, so the
 * report follows these. */
static void report_dropped(uint64_t lines)
{
    reporting = true;
    log_event(LOG_WARN, "log", "log lines were dropped because standard output was not read fast enough",
              "lines", "l", (long long)lines, NULL);
    reporting = false;
}

/* Call it with the lock held. Releases the lock while it writes. */
static void write_said(void)
{
    char text[sizeof queue.said];
    size_t length = queue.said_length, written;
    memcpy(text, queue.said, length);
    queue.said_length = 0;
    pthread_mutex_unlock(&queue.lock);
    write_all(STDERR_FILENO, text, length, &written);
    pthread_mutex_lock(&queue.lock);
}

static void *write_queue(void *arg)
{
    static const struct timespec pause = { .tv_nsec = PAUSE_MS * 1000000L };
    pthread_mutex_lock(&queue.lock);
    for (;;) {
        queue.busy = false;
        pthread_cond_broadcast(&queue.written);
        while (!queue.length && !queue.said_length)
            pthread_cond_wait(&queue.filled, &queue.lock);
        queue.busy = true;
        write_said();
        char *text = queue.waiting;
        size_t length = queue.length, written;
        queue.waiting = queue.writing;
        queue.writing = text;
        queue.length = 0;
        pthread_mutex_unlock(&queue.lock);
        bool good = write_lines(text, length, &written);
        pthread_mutex_lock(&queue.lock);
        if (!good)
            count_dropped(count_lines(text + written, length - written));
        uint64_t lost = good ? queue.unreported : 0;
        queue.unreported -= lost;
        pthread_mutex_unlock(&queue.lock);
        if (lost)
            report_dropped(lost);
        nanosleep(&pause, NULL);
        pthread_mutex_lock(&queue.lock);
    }
    return NULL;
}

void log_raw(const char *text, size_t length)
{
    size_t written, most = QUEUE_BYTES - (reporting ? 0 : REPORT_BYTES);
    pthread_mutex_lock(&queue.lock);
    if (!queue.started) {
        if (!write_lines(text, length, &written))
            count_dropped(1);
    } else if (queue.length + length > most) {
        count_dropped(1);
    } else {
        memcpy(queue.waiting + queue.length, text, length);
        queue.length += length;
        if (!queue.busy)
            pthread_cond_signal(&queue.filled);
    }
    pthread_mutex_unlock(&queue.lock);
}

void log_say(const char *fmt, ...)
{
    char text[1024];
    size_t written;
    va_list args;
    va_start(args, fmt);
    int n = vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    size_t length = n < 0 ? 0 : (size_t)n < sizeof text ? (size_t)n : sizeof text - 1;
    pthread_mutex_lock(&queue.lock);
    if (!queue.started) {
        write_all(STDERR_FILENO, text, length, &written);
    } else if (length <= sizeof queue.said - queue.said_length) {
        memcpy(queue.said + queue.said_length, text, length);
        queue.said_length += length;
        if (!queue.busy)
            pthread_cond_signal(&queue.filled);
    }
    pthread_mutex_unlock(&queue.lock);
}

void log_start(void)
{
    pthread_t thread;
    pthread_condattr_t monotonic;
    struct stat now;
    ssize_t n = readlink("/proc/self/fd/1", queue.path, sizeof queue.path - 1);
    bool file = n > 0 && fstat(STDOUT_FILENO, &now) == 0 && S_ISREG(now.st_mode);
    queue.path[file ? n : 0] = 0;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&queue.written, &monotonic);
    pthread_condattr_destroy(&monotonic);
    queue.waiting = malloc(QUEUE_BYTES);
    queue.writing = malloc(QUEUE_BYTES);
    check(queue.waiting && queue.writing);
    check(pthread_create(&thread, NULL, write_queue, NULL) == 0);
    pthread_detach(thread);
    pthread_mutex_lock(&queue.lock);
    queue.started = true;
    pthread_mutex_unlock(&queue.lock);
}

void log_flush(unsigned most_ms)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += (long)(most_ms % 1000) * 1000000;
    until.tv_sec += most_ms / 1000 + until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    pthread_mutex_lock(&queue.lock);
    while (queue.started && (queue.length || queue.said_length || queue.busy))
        if (pthread_cond_timedwait(&queue.written, &queue.lock, &until))
            break;
    pthread_mutex_unlock(&queue.lock);
}

/* --- rotation --- */

static enum err replace(int fd, int by, struct why *why)
{
    if (dup2(by, fd) >= 0)
        return OK;
    return fail(why, ERR_IO, "cannot replace descriptor %d: %s", fd, strerror(errno));
}

enum err log_reopen(struct why *why)
{
    struct stat old, errors;
    if (!queue.path[0] || fstat(STDOUT_FILENO, &old))
        return OK;
    mode_t mode = old.st_mode & 0777;
    int fd = open(queue.path, O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (fd >= 0)
        fchmod(fd, mode); /* as the old file, whatever the umask is */
    else if (errno == EEXIST)
        fd = open(queue.path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0)
        return fail(why, err_from_errno(errno), "cannot open the log '%.150s': %s", queue.path,
                    strerror(errno));
    bool same =
        fstat(STDERR_FILENO, &errors) == 0 && errors.st_dev == old.st_dev && errors.st_ino == old.st_ino;
    enum err e = replace(STDOUT_FILENO, fd, why);
    if (!e && same)
        e = replace(STDERR_FILENO, fd, why);
    close(fd);
    return e;
}
