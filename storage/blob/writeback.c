/* SPDX-License-Identifier: Apache-2.0 */
/* Flushes the cache's large files gradually, so that they do not delay the raft log. One thread flushes
 * STEP_BYTES of a file, and pauses. It finds the volume's rate as TCP finds that of a network: the pause
 * shrinks slowly while steps are quick, and doubles after a slow one. */
#include "writeback.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"

#define STEP_BYTES MIB(1)
/* Smaller files are left to the kernel, because each queued file holds a descriptor. */
#define FILE_BYTES_MIN MIB(4)
/* A volume of 125 MiB/s can write this backlog before the kernel starts its own write-back. */
#define BACKLOG_BYTES_MAX MIB(1024)
enum { SLOW_STEP_US = 12000, PAUSE_MIN_US = 200, PAUSE_MAX_US = 16000 };

struct writeback {
    TAILQ_ENTRY(writeback) link;
    int fd;
    uint64_t size, flushed;
    bool has_ended;
};

static struct {
    pthread_mutex_t lock;
    TAILQ_HEAD(, writeback) files;
    uint64_t backlog;
    bool is_running;
} all = { .lock = PTHREAD_MUTEX_INITIALIZER, .files = TAILQ_HEAD_INITIALIZER(all.files) };

struct step {
    struct writeback *file;  /* NULL: all files wait for their downloads */
    uint64_t offset, length; /* length 0: the file is done, and has left the list */
};

/* The oldest file comes first. False: there are no files, so the thread must end. */
static bool step_take(struct step *ret)
{
    pthread_mutex_lock(&all.lock);
    struct writeback *w = TAILQ_FIRST(&all.files);
    bool is_running = all.is_running = w != NULL;
    while (w && !w->has_ended && w->size - w->flushed < STEP_BYTES)
        w = TAILQ_NEXT(w, link);
    *ret = (struct step){ .file = w };
    if (w) {
        uint64_t left = w->size - w->flushed;
        ret->offset = w->flushed;
        ret->length = left < STEP_BYTES ? left : STEP_BYTES;
        w->flushed += ret->length;
        all.backlog -= ret->length;
        if (!left)
            TAILQ_REMOVE(&all.files, w, link);
    }
    pthread_mutex_unlock(&all.lock);
    return is_running;
}

static unsigned pause_after(unsigned pause_us, uint64_t step_us)
{
    uint64_t next_us =
        step_us < SLOW_STEP_US ? pause_us - pause_us / 100 : 2 * (uint64_t)pause_us + step_us / 8;

    if (next_us > PAUSE_MAX_US)
        return PAUSE_MAX_US;
    return next_us < PAUSE_MIN_US ? PAUSE_MIN_US : (unsigned)next_us;
}

static void *writeback_main(void *arg)
{
    unsigned pause_us = PAUSE_MAX_US;

    pthread_detach(pthread_self());
    for (struct step step; step_take(&step);) {
        if (!step.file) {
            usleep(PAUSE_MAX_US);
        } else if (!step.length) {
            close(step.file->fd);
            free(step.file);
        } else {
            uint64_t began_us = clock_mono_us();
            (void)sync_file_range(step.file->fd, (off_t)step.offset, (off_t)step.length,
                                  SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
            pause_us = pause_after(pause_us, clock_mono_us() - began_us);
            usleep(pause_us);
        }
    }
    return NULL;
}

struct writeback *writeback_begin(int fd, uint64_t size)
{
    struct writeback *w = size >= FILE_BYTES_MIN ? calloc(1, sizeof *w) : NULL;
    pthread_t thread;

    if (!w)
        return NULL;
    pthread_mutex_lock(&all.lock);
    if (!all.is_running)
        all.is_running = pthread_create(&thread, NULL, writeback_main, NULL) == 0;
    w->fd = all.is_running ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (w->fd >= 0) {
        TAILQ_INSERT_TAIL(&all.files, w, link);
    } else {
        free(w);
        w = NULL;
    }
    pthread_mutex_unlock(&all.lock);
    return w;
}

/* Call it with the lock. The rest of a file that is given up need not be written. */
static void backlog_drop(struct writeback *w)
{
    all.backlog -= w->size - w->flushed;
    w->flushed = w->size;
    TAILQ_REMOVE(&all.files, w, link); /* to the front, because its descriptor keeps its pages alive */
    TAILQ_INSERT_HEAD(&all.files, w, link);
}

bool writeback_add(struct writeback *w, uint64_t bytes)
{
    if (!w)
        return true;
    pthread_mutex_lock(&all.lock);
    w->size += bytes;
    all.backlog += bytes;
    bool has_room = all.backlog <= BACKLOG_BYTES_MAX;
    if (!has_room)
        backlog_drop(w);
    pthread_mutex_unlock(&all.lock);
    return has_room;
}

void writeback_end(struct writeback *w, bool is_kept)
{
    if (!w)
        return;
    pthread_mutex_lock(&all.lock);
    if (!is_kept)
        backlog_drop(w);
    w->has_ended = true;
    pthread_mutex_unlock(&all.lock);
}
