/* SPDX-License-Identifier: Apache-2.0 */
/* Threads with a libuv loop and a task queue, and a thread pool for blocking work.
 * What:      the cluster thread and each HTTP worker is a `struct loop`. Other threads reach it
 *            only by posting a task.
 * Threads:   loop_post and work_submit are for any thread, the rest for the loop's own thread.
 * Ownership: embed the task or work item in your own struct. The memory is yours again when its
 *            callback begins. */
#ifndef PANTERA_LOOP_H
#define PANTERA_LOOP_H

#include <stddef.h>
#include <uv.h>

#include "pantera/base/err.h"

#define container_of(ptr, type, member) ((type *)((char *)(ptr)-offsetof(type, member)))

struct task {
    struct task *next;
    void (*run)(struct task *task); /* on the loop's thread */
};

struct loop {
    uv_loop_t uv;
    uv_async_t wake;
    uv_mutex_t lock;
    struct task *head, **tail;
    uv_thread_t thread;
    int index; /* of the worker; -1 for the cluster thread */
    const char *name;
    void (*on_stop)(struct loop *loop);
};

void loop_init(struct loop *loop, const char *name, int index);
void loop_post(struct loop *loop, struct task *task); /* any thread; tasks run in order */
/* Starts the thread and waits until it has called `setup(loop, arg)`. The loop runs until
 * loop_stop. */
void loop_start(struct loop *loop, void (*setup)(struct loop *loop, void *arg), void *arg);
void loop_stop(struct loop *loop); /* any thread; closes all open handles, later */
void loop_join(struct loop *loop);
/* Closes all open handles of a loop that has no thread of its own. */
void loop_release(struct loop *loop);
/* For tests: runs the loop and its tasks on this thread until `*done`. */
void loop_run_until(struct loop *loop, const volatile bool *done);

/* The pool for blocking work. It is not libuv's pool, because raft needs that one for its log files.
 * work_submit is for short work, such as a write or an fsync. work.h has the queues for all other work. */
struct work {
    struct work *next;
    struct loop *home;
    void (*run)(struct work *work);  /* on a pool thread; may only use the struct around `work` */
    void (*done)(struct work *work); /* on home's thread */
    struct task task;
    size_t memory_bytes; /* private: claimed before `run` runs */
};
void work_pool_start(unsigned threads); /* for short work; 0: by the node's cores */
void work_pool_stop(void);              /* waits until running work has ended */
bool work_pool_idle(void);              /* each submitted work has had its `done`; any thread */
void work_submit(struct work *work, struct loop *home, void (*run)(struct work *),
                 void (*done)(struct work *));

#endif
