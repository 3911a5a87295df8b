/* SPDX-License-Identifier: Apache-2.0 */
/* What the production code gets from the operating system and from libuv, on simulated time. The linker
 * takes these functions instead of those of src/base, src/http and libuv; three of the C library are
 * wrapped (tests/CMakeLists.txt). */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "pantera/base/disk.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/client/libs3.h"
#include "pantera/http/tls.h"
#include "tests/simulation/sim.h"

/* --- the C library --- */

int __wrap_clock_gettime(clockid_t clock, struct timespec *ret);
ssize_t __wrap_getrandom(void *ret, size_t size, unsigned flags);
int __wrap_execv(const char *path, char *const argv[]);

enum { YEAR_2026_S = 1767225600 };

int __wrap_clock_gettime(clockid_t clock, struct timespec *ret)
{
    const struct machine *m = world.at;
    uint64_t us = m ? machine_mono_us(m) : world.now_us;
    if (clock == CLOCK_REALTIME)
        us = (uint64_t)YEAR_2026_S * SECOND + world.now_us + (uint64_t)(m ? m->wall_offset_ms * MS : 0);
    *ret = (struct timespec){ .tv_sec = (time_t)(us / SECOND), .tv_nsec = (long)(us % SECOND) * 1000 };
    return 0;
}

ssize_t __wrap_getrandom(void *ret, size_t size, unsigned flags)
{
    unsigned char *at_byte = ret;
    for (size_t i = 0; i < size; i++)
        at_byte[i] = (unsigned char)chance(256);
    return (ssize_t)size;
}

int __wrap_execv(const char *path, char *const argv[])
{
    process_ends("to start over");
}

/* --- loops and threads --- */

static void run_task(void *arg)
{
    struct task *task = arg;
    task->run(task);
}

void loop_init(struct loop *loop, const char *name, int index)
{
    memset(loop, 0, sizeof *loop);
    loop->name = name;
    loop->index = index;
    loop->uv.data = world.at;
}

void loop_post(struct loop *loop, struct task *task)
{
    /* A thread wakes up within some microseconds; the tasks of a loop keep their order. */
    if (loop->index < 0)
        at(1, loop->uv.data, run_task, task);
    else
        at_thread(1, loop->uv.data, run_task, task);
}

void loop_start(struct loop *loop, void (*setup)(struct loop *loop, void *arg), void *arg)
{
    setup(loop, arg);
}

void loop_stop(struct loop *loop)
{
}

void loop_join(struct loop *loop)
{
}

static void run_work(void *arg)
{
    struct work *work = arg;
    work->run(work);
    work->task.run = NULL;
    at(1, work->home->uv.data, (void (*)(void *))(void *)work->done, work);
}

void work_submit(struct work *work, struct loop *home, void (*run)(struct work *),
                 void (*done)(struct work *))
{
    work->home = home;
    work->run = run;
    work->done = done;
    at_thread(between(10, 5 * MS), home->uv.data, run_work, work);
}

void work_submit_to(enum work_queue queue, struct work *work, struct loop *home, work_fn *run, work_fn *done)
{
    if (queue != WORK_WRITER) {
        work_submit(work, home, run, done);
        return;
    }
    *work = (struct work){ .home = home, .run = run, .done = done };
    writer_thread_submit(work);
}

/* --- libuv --- */

struct tick {
    uv_timer_t *timer;
    uint64_t start_id; /* another one: the timer was stopped or started again */
};

static uint64_t timer_starts;

static void plan_tick(uv_timer_t *timer, uint64_t ms);

static void on_tick(void *arg)
{
    struct tick tick = *(struct tick *)arg;
    free(arg);
    if (tick.timer->start_id != tick.start_id)
        return;
    if (tick.timer->repeat)
        plan_tick(tick.timer, tick.timer->repeat);
    tick.timer->timer_cb(tick.timer);
}

static void plan_tick(uv_timer_t *timer, uint64_t ms)
{
    struct tick *tick = malloc(sizeof *tick);
    check(tick != NULL);
    *tick = (struct tick){ timer, timer->start_id };
    at((uint64_t)((double)(ms * MS) / world.at->rate) + chance(MS), world.at, on_tick, tick);
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *timer)
{
    memset(timer, 0, sizeof *timer);
    return 0;
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout_ms, uint64_t repeat_ms)
{
    timer->timer_cb = cb;
    timer->repeat = repeat_ms;
    timer->start_id = ++timer_starts;
    plan_tick(timer, timeout_ms);
    return 0;
}

int uv_timer_stop(uv_timer_t *timer)
{
    timer->start_id = 0;
    return 0;
}

int uv_check_init(uv_loop_t *loop, uv_check_t *handle)
{
    memset(handle, 0, sizeof *handle);
    return 0;
}

int uv_check_start(uv_check_t *handle, uv_check_cb cb)
{
    handle->check_cb = cb;
    world.at->check = handle;
    return 0;
}

int uv_prepare_init(uv_loop_t *loop, uv_prepare_t *handle)
{
    memset(handle, 0, sizeof *handle);
    return 0;
}

int uv_prepare_start(uv_prepare_t *handle, uv_prepare_cb cb)
{
    handle->prepare_cb = cb;
    world.at->prepare = handle;
    return 0;
}

/* A semaphore here is only the wait for one event: its first byte says that it has not come yet. */
int uv_sem_init(uv_sem_t *sem, unsigned value)
{
    *(bool *)sem = value == 0;
    return 0;
}

void uv_sem_post(uv_sem_t *sem)
{
    *(bool *)sem = false;
}

void uv_sem_wait(uv_sem_t *sem)
{
    run_while((const volatile bool *)sem);
}

void uv_sem_destroy(uv_sem_t *sem)
{
}

/* --- the log: a trace --- */

__attribute__((format(printf, 3, 0))) static void log_line(const char *level, const char *logger,
                                                           const char *fmt, va_list args)
{
    char text[2048];
    if (!world.trace)
        return;
    vsnprintf(text, sizeof text, fmt, args);
    trace("%s %s: %s", level, logger, text);
}

bool log_enabled(enum log_level level)
{
    return world.trace && level > LOG_DEBUG;
}

void log_write(enum log_level level, const char *logger, const char *fmt, ...)
{
    static const char *const names[] = { "debug", "info", "warn", "error" };
    va_list args;
    va_start(args, fmt);
    log_line(names[level], logger, fmt, args);
    va_end(args);
}

void log_event(enum log_level level, const char *logger, const char *message, ...)
{
    trace("%s: %s", logger, message);
}

void log_flush(unsigned most_ms)
{
}

void log_fatal(const char *logger, const char *fmt, ...)
{
    char text[2048];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (!world.at) {
        fprintf(stderr, "%s: %s\n", logger, text);
        abort();
    }
    if (world.at->reads_fail_until_us <= world.now_us)
        violated("node %d ends: %s: %s", world.at->id, logger, text);
    process_ends(text);
}

/* --- disks that have room, certificates that are valid --- */

struct disk *disk_watch_home(const char *folder)
{
    return NULL;
}

void disk_home_is_full(void)
{
}

bool disk_home(uint64_t *ret_free_bytes, uint64_t *ret_size_bytes)
{
    return false;
}

void disk_unwatch(struct disk *d)
{
}

enum disk_state disk_state(const struct disk *d)
{
    return DISK_OK;
}

enum err tls_context_new(bool server, const char *cert_file, const char *key_file, const char *ca_file,
                         struct tls_context **ret, struct why *why)
{
    *ret = NULL;
    return OK;
}

enum err tls_context_watch(struct tls_context *c, const char *use, const char *name, struct why *why)
{
    return OK;
}

void tls_context_free(struct tls_context *c)
{
}

/* The real one would bring in the HTTP client, which the simulation does not have. */
bool libs3_is_built_in(void)
{
    return true;
}
