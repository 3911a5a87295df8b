/* SPDX-License-Identifier: Apache-2.0 */
/* The threads for blocking work, in one queue for each kind. The threads for short work always run. The
 * others start when work comes, and end when they have been idle for a while. */
#include "pantera/base/work.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "pantera/base/claim.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/memory.h"
#include "pantera/base/metrics.h"
#include "pantera/base/resources.h"

#define PASSWORD_BYTES MIB(19) /* of Argon2 */
enum { IDLE_SECONDS = 20 };

static const struct queue_rules {
    const char *name;
    unsigned threads_least, threads_most; /* between them: one for each core */
    unsigned waiting_most;                /* for work_try_submit */
    enum memory_share results;            /* parsers wait while this share is full */
    enum work_queue large;                /* takes the parsers of large inputs; or 0 */
} rules[WORK_QUEUES] = {
    [WORK_SHORT] = { "short", 4, 16, 0, MEMORY_NONE },
    [WORK_PASSWORDS] = { "passwords", 2, 2, 128, MEMORY_NONE },
    [WORK_UPLOADS] = { "uploads", 4, 8, 0, MEMORY_UPLOADS, WORK_LARGE_UPLOADS },
    [WORK_LARGE_UPLOADS] = { "large_uploads", 2, 4, 0, MEMORY_UPLOADS },
    [WORK_REWRITES] = { "rewrites", 4, 8, 0, MEMORY_NONE, WORK_LARGE_REWRITES },
    [WORK_LARGE_REWRITES] = { "large_rewrites", 2, 4, 0, MEMORY_NONE },
    [WORK_INDEXES] = { "indexes", 4, 8, 0, MEMORY_NONE, WORK_LARGE_INDEXES },
    [WORK_LARGE_INDEXES] = { "large_indexes", 2, 4, 0, MEMORY_NONE },
    [WORK_AUDITS] = { "audits", 2, 4, 0, MEMORY_AUDITS },
    [WORK_LOADS] = { "loads", 1, 1, 0, MEMORY_NONE },
    [WORK_SEARCHES] = { "searches", 2, 8, 0, MEMORY_NONE },
    [WORK_UPKEEP] = { "upkeep", 8, 8, 0, MEMORY_NONE },
    [WORK_WRITER] = { "writer", 1, 1, 0, MEMORY_NONE },
    [WORK_DIRECTORY] = { "directory", 8, 8, 64, MEMORY_NONE },
    [WORK_MAIL] = { "mail", 2, 2, 200, MEMORY_NONE },
    [WORK_LIBS3] = { "libs3", 64, 64, 0, MEMORY_NONE },
    [WORK_NAMES] = { "names", 32, 32, 1024, MEMORY_NONE },
};

static struct queue {
    const struct queue_rules *rules;
    pthread_mutex_t lock;
    pthread_cond_t more, ended;
    struct work *head, **tail;
    unsigned threads_most;     /* 0: the pool does not run */
    unsigned threads, ending;  /* threads that take work; those that no longer do */
    unsigned running, waiting; /* work */
    bool closed;
} queues[WORK_QUEUES];

static _Atomic unsigned pending; /* submitted work whose `done` has not returned */

static void queues_init(void)
{
    for (unsigned i = 0; i < WORK_QUEUES; i++) {
        struct queue *q = &queues[i];
        q->rules = &rules[i];
        q->tail = &q->head;
        check(pthread_mutex_init(&q->lock, NULL) == 0 && pthread_cond_init(&q->more, NULL) == 0 &&
              pthread_cond_init(&q->ended, NULL) == 0);
    }
    queues[WORK_NAMES].threads_most = rules[WORK_NAMES].threads_most; /* also without work_pool_start */
}

static struct queue *queue_lock(enum work_queue queue)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, queues_init);
    pthread_mutex_lock(&queues[queue].lock);
    return &queues[queue];
}

/* --- threads --- */

static void on_ran(struct task *task)
{
    struct work *work = container_of(task, struct work, task);
    work->done(work);
    atomic_fetch_sub(&pending, 1);
}

static void work_run(struct work *work)
{
    struct loop *home = work->home; /* work without a home frees itself */

    work->run(work);
    if (home)
        loop_post(home, &work->task);
}

/* Waits, with the lock, for work. NULL: the thread must end. */
static struct work *queue_take(struct queue *q)
{
    bool idle = false;

    while (!q->head) {
        struct timespec until;
        if (!q->threads_most || (idle && q != &queues[WORK_SHORT]))
            return NULL;
        clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec += IDLE_SECONDS;
        idle = pthread_cond_clockwait(&q->more, &q->lock, CLOCK_MONOTONIC, &until) == ETIMEDOUT;
    }
    struct work *work = q->head;
    q->head = work->next;
    if (!q->head)
        q->tail = &q->head;
    return work;
}

/* Gives up the lock until the work has its memory. Meanwhile the work still counts as waiting. */
static void work_claim(struct queue *q, const struct work *work)
{
    pthread_mutex_unlock(&q->lock);
    if (q->rules->results)
        claim_await_share(q->rules->results);
    claim_begin(q == &queues[WORK_PASSWORDS] ? LANE_PASSWORDS : claim_lane_for(work->memory_bytes),
                work->memory_bytes);
    pthread_mutex_lock(&q->lock);
}

static void *thread_main(void *arg)
{
    struct queue *q = arg;

    pthread_setname_np(pthread_self(), q->rules->name);
    pthread_mutex_lock(&q->lock);
    for (struct work *work; (work = queue_take(q));) {
        if (work->memory_bytes)
            work_claim(q, work);
        q->waiting--;
        q->running++;
        pthread_mutex_unlock(&q->lock);
        work_run(work);
        claim_end();
        pthread_mutex_lock(&q->lock);
        q->running--;
    }
    q->threads--;
    q->ending++;
    pthread_mutex_unlock(&q->lock);
    OPENSSL_thread_stop(); /* now, because the process can exit as soon as the count is 0 */
    pthread_mutex_lock(&q->lock);
    q->ending--;
    pthread_cond_signal(&q->ended);
    pthread_mutex_unlock(&q->lock);
    return NULL;
}

/* The caller holds the lock. */
static bool thread_start(struct queue *q)
{
    pthread_attr_t attributes;
    pthread_t thread;

    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    bool started = pthread_create(&thread, &attributes, thread_main, q) == 0;
    pthread_attr_destroy(&attributes);
    q->threads += started;
    return started;
}

static size_t at_most(size_t value, size_t most)
{
    return value < most ? value : most;
}

void work_pool_start(unsigned threads)
{
    for (enum work_queue i = 0; i < WORK_NAMES; i++) {
        struct queue *q = queue_lock(i);
        check(q->threads_most == 0);
        q->threads_most = (unsigned)at_most(resources_get().cores, rules[i].threads_most);
        if (q->threads_most < rules[i].threads_least)
            q->threads_most = rules[i].threads_least;
        if (i == WORK_SHORT && threads)
            q->threads_most = threads;
        while (i == WORK_SHORT && q->threads < q->threads_most)
            if (!thread_start(q))
                log_fatal("base", "cannot start the worker threads");
        pthread_mutex_unlock(&q->lock);
    }
}

void work_pool_stop(void)
{
    for (enum work_queue i = 0; i < WORK_NAMES; i++) {
        struct queue *q = queue_lock(i);
        q->threads_most = 0;
        pthread_cond_broadcast(&q->more);
        while (q->threads || q->ending)
            pthread_cond_wait(&q->ended, &q->lock);
        pthread_mutex_unlock(&q->lock);
    }
}

bool work_pool_idle(void)
{
    return atomic_load(&pending) == 0;
}

/* --- submitting --- */

static bool queue_is_full(const struct queue *q)
{
    return q->closed || q->waiting + q->running >= q->rules->waiting_most + q->threads_most;
}

static bool queue_add(enum work_queue queue, struct work *work, bool bounded)
{
    struct queue *q = queue_lock(queue);
    bool added = q->threads_most && !(bounded && queue_is_full(q));

    if (added && q->waiting + q->running >= q->threads && q->threads < q->threads_most)
        added = thread_start(q) || q->threads > 0;
    if (added) {
        pending += work->home != NULL;
        q->waiting++;
        *q->tail = work;
        q->tail = &work->next;
    }
    pthread_mutex_unlock(&q->lock);
    if (added) /* after the unlock, or the thread would wake only to wait for the lock */
        pthread_cond_signal(&q->more);
    return added;
}

static void work_prepare(struct work *work, struct loop *home, work_fn *run, work_fn *done)
{
    *work = (struct work){ .home = home, .run = run, .done = done, .task.run = on_ran };
}

static void work_place(enum work_queue queue, struct work *work)
{
    if (queue_add(queue, work, false))
        return;
    work->memory_bytes = 0;
    if (queue_add(WORK_SHORT, work, false)) /* the system allows no further thread */
        return;
    pending += work->home != NULL;
    work_run(work); /* the process is ending; only cleaning up is left */
}

void work_submit_to(enum work_queue queue, struct work *work, struct loop *home, work_fn *run, work_fn *done)
{
    work_prepare(work, home, run, done);
    if (queue == WORK_PASSWORDS)
        work->memory_bytes = PASSWORD_BYTES;
    work_place(queue, work);
}

void work_submit(struct work *work, struct loop *home, work_fn *run, work_fn *done)
{
    work_submit_to(WORK_SHORT, work, home, run, done);
}

bool work_try_submit(enum work_queue queue, struct work *work, struct loop *home, work_fn *run, work_fn *done)
{
    work_prepare(work, home, run, done);
    return queue_add(queue, work, true);
}

void work_submit_parser(enum work_queue queue, struct work_input input, struct work *work, struct loop *home,
                        work_fn *run, work_fn *done)
{
    work_prepare(work, home, run, done);
    work->memory_bytes = claim_estimate(input.parsed);
    bool is_large = input.parsed + input.streamed >= LARGE_INPUT_FROM;
    work_place(is_large && rules[queue].large ? rules[queue].large : queue, work);
}

bool work_queue_full(enum work_queue queue)
{
    struct queue *q = queue_lock(queue);
    bool full = queue_is_full(q);

    pthread_mutex_unlock(&q->lock);
    return full;
}

void work_queue_close(enum work_queue queue)
{
    struct queue *q = queue_lock(queue);

    q->closed = true;
    pthread_mutex_unlock(&q->lock);
}

void work_metrics(struct scrape *s)
{
    for (enum work_queue i = 0; i < WORK_QUEUES; i++) {
        struct queue *q = queue_lock(i);
        metric_set(s, METRIC_WORK_JOBS, q->running, LABELS(rules[i].name, "running"));
        metric_set(s, METRIC_WORK_JOBS, q->waiting, LABELS(rules[i].name, "waiting"));
        pthread_mutex_unlock(&q->lock);
    }
}
