/* SPDX-License-Identifier: Apache-2.0 */
/* The thread pool for blocking work. libuv's own pool is left to raft, which writes its log
 * there. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "pantera/base/log.h"
#include "pantera/base/loop.h"

enum { DEFAULT_THREADS = 4, MOST_THREADS = 64 };

static struct {
    pthread_mutex_t lock;
    pthread_cond_t more;
    struct work *head, **tail;
    pthread_t threads[MOST_THREADS];
    unsigned thread_count;
    bool stopping;
} pool = { .lock = PTHREAD_MUTEX_INITIALIZER, .more = PTHREAD_COND_INITIALIZER };

static _Atomic unsigned pending; /* submitted work whose `done` has not returned */

static void on_ran(struct task *task)
{
    struct work *work = container_of(task, struct work, task);
    work->done(work);
    atomic_fetch_sub(&pending, 1);
}

bool work_pool_idle(void)
{
    return atomic_load(&pending) == 0;
}

static void *pool_main(void *arg)
{
    pthread_mutex_lock(&pool.lock);
    for (;;) {
        while (!pool.head && !pool.stopping)
            pthread_cond_wait(&pool.more, &pool.lock);
        if (!pool.head)
            break;
        struct work *work = pool.head;
        pool.head = work->next;
        if (!pool.head)
            pool.tail = &pool.head;
        pthread_mutex_unlock(&pool.lock);
        work->run(work);
        work->task.run = on_ran;
        loop_post(work->home, &work->task);
        pthread_mutex_lock(&pool.lock);
    }
    pthread_mutex_unlock(&pool.lock);
    return NULL;
}

void work_pool_start(unsigned threads)
{
    pthread_attr_t attributes;
    pthread_mutex_lock(&pool.lock);
    check(pool.thread_count == 0);
    pool.tail = &pool.head;
    pool.stopping = false;
    pool.thread_count = threads == 0 ? DEFAULT_THREADS : threads > MOST_THREADS ? MOST_THREADS : threads;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 512 << 10);
    for (unsigned i = 0; i < pool.thread_count; i++)
        if (pthread_create(&pool.threads[i], &attributes, pool_main, NULL))
            log_fatal("base", "cannot start the work pool");
    pthread_attr_destroy(&attributes);
    pthread_mutex_unlock(&pool.lock);
}

void work_pool_stop(void)
{
    pthread_mutex_lock(&pool.lock);
    unsigned count = pool.thread_count;
    pool.thread_count = 0; /* from now on work_submit calls `run` itself */
    pool.stopping = true;
    pthread_cond_broadcast(&pool.more);
    pthread_mutex_unlock(&pool.lock);
    for (unsigned i = 0; i < count; i++)
        pthread_join(pool.threads[i], NULL);
}

void work_submit(struct work *work, struct loop *home, void (*run)(struct work *),
                 void (*done)(struct work *))
{
    work->home = home;
    work->run = run;
    work->done = done;
    work->next = NULL;
    atomic_fetch_add(&pending, 1);
    pthread_mutex_lock(&pool.lock);
    if (pool.thread_count == 0) { /* the process is ending; only cleaning up is left */
        pthread_mutex_unlock(&pool.lock);
        work->run(work);
        work->task.run = on_ran;
        loop_post(home, &work->task);
        return;
    }
    *pool.tail = work;
    pool.tail = &work->next;
    pthread_cond_signal(&pool.more);
    pthread_mutex_unlock(&pool.lock);
}
