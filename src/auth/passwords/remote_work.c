/* SPDX-License-Identifier: Apache-2.0 */
/* Threads for blocking calls to other servers. They are apart from the work pool, because a server that hangs
 * must not delay fsync or the passwords of local users. A thread exists only while there is work. */
#include <pthread.h>
#include <stdatomic.h>

#include "src/auth/passwords/remote.h"

enum { THREADS = 8, QUEUE = 64 };

static struct {
    pthread_mutex_t lock;
    struct work *head, **tail;
    unsigned threads, waiting;
    bool stopped;
} queue = { .lock = PTHREAD_MUTEX_INITIALIZER, .tail = &queue.head };

static _Atomic unsigned pending; /* submitted, and `done` has not returned yet */

static void on_ran(struct task *task)
{
    struct work *work = container_of(task, struct work, task);
    work->done(work);
    pending--;
}

/* NULL: the queue is empty, and the calling thread must end. */
static struct work *queue_take(void)
{
    pthread_mutex_lock(&queue.lock);
    struct work *work = queue.head;
    if (work) {
        queue.waiting--;
        if (!(queue.head = work->next))
            queue.tail = &queue.head;
    } else {
        queue.threads--;
    }
    pthread_mutex_unlock(&queue.lock);
    return work;
}

static void *thread_main(void *arg)
{
    pthread_setname_np(pthread_self(), "remote");
    for (struct work *work; (work = queue_take());) {
        work->run(work);
        loop_post(work->home, &work->task);
    }
    return NULL;
}

bool remote_work_submit(struct work *work, struct loop *home, void (*run)(struct work *),
                        void (*done)(struct work *))
{
    pthread_t thread;
    *work = (struct work){ .home = home, .run = run, .done = done, .task.run = on_ran };
    pthread_mutex_lock(&queue.lock);
    bool taken = !queue.stopped && queue.waiting < QUEUE;
    if (taken && queue.threads < THREADS && pthread_create(&thread, NULL, thread_main, NULL) == 0) {
        pthread_detach(thread);
        queue.threads++;
    }
    taken = taken && queue.threads > 0;
    if (taken) {
        pending++;
        queue.waiting++;
        *queue.tail = work;
        queue.tail = &work->next;
    }
    pthread_mutex_unlock(&queue.lock);
    return taken;
}

void remote_work_stop(void)
{
    pthread_mutex_lock(&queue.lock);
    queue.stopped = true;
    pthread_mutex_unlock(&queue.lock);
}

bool remote_work_idle(void)
{
    return pending == 0;
}
