/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the manifests and layers that an image leaves behind when a request deletes it. The request
 * places an *order* on its own node (pantera/registry/parts.h):
 *
 *   jobs_collect_parts (worker) → thread_main → collect → parts_sweep → orders_answer → on_back (worker)
 *
 * This is the retention job's own code, so each thread has a `struct job`, which does not appear in the
 * list of jobs. One *collection* serves all waiting orders for its package, so deleting many images of one
 * name does not read its manifests once for each. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/jobs.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/meta/time.h"
#include "pantera/registry/parts.h"
#include "src/jobs/retention/run.h"

enum { THREADS_MAX = 4 };

struct queued_order {
    struct parts_order order;
    struct worker *host;
    char package[LIMIT_PATH + 1], released[LIMIT_PATH + 1];
    struct queued_order *next;
    const struct job *owner; /* the collection that has taken it; or NULL */
    struct task back;
    struct parts_collected sum;
    enum err err;
    struct why why;
};

static struct {
    pthread_mutex_t lock; /* for `first` and `threads`, and for `next` and `owner` of the orders */
    struct queued_order *first;
    unsigned threads;
    atomic_uint unanswered;
    atomic_bool is_stopping;
} collector = { .lock = PTHREAD_MUTEX_INITIALIZER };

void jobs_stop_collecting(void)
{
    atomic_store(&collector.is_stopping, true);
}

bool collector_idle(void)
{
    pthread_mutex_lock(&collector.lock);
    bool is_idle = collector.threads == 0 && atomic_load(&collector.unanswered) == 0;
    pthread_mutex_unlock(&collector.lock);
    return is_idle;
}

/* --- the queue; the caller has the lock --- */

static bool is_same_work(const struct queued_order *a, const struct queued_order *b)
{
    return a->order.repo.id == b->order.repo.id && strcmp(a->package, b->package) == 0 &&
           a->order.unnamed_before_ms == b->order.unnamed_before_ms &&
           a->order.is_quota_full == b->order.is_quota_full;
}

/* Gives the job the oldest order whose package is not being collected, and all equal orders. Orders are taken
 * from the front, so an equal order that is being served comes earlier in the queue. */
static const struct queued_order *orders_take(const struct job *job)
{
    for (struct queued_order *order = collector.first; order; order = order->next) {
        const struct queued_order *oldest = collector.first;
        while (!is_same_work(oldest, order))
            oldest = oldest->next;
        if (oldest->owner)
            continue;
        for (struct queued_order *equal = order; equal; equal = equal->next)
            if (is_same_work(equal, order))
                equal->owner = job;
        return order;
    }
    return NULL;
}

static void orders_answer(const struct job *job, enum err e, const struct why *why)
{
    for (struct queued_order **link = &collector.first; *link;) {
        struct queued_order *order = *link;
        if (order->owner != job) {
            link = &order->next;
            continue;
        }
        *link = order->next;
        order->err = e;
        order->why = *why;
        order->sum.seen = json_integer_value(json_object_get(job->progress, "seen"));
        order->sum.deleted = json_integer_value(json_object_get(job->progress, "parts"));
        order->sum.bytes = json_integer_value(json_object_get(job->progress, "bytes"));
        loop_post(&order->host->loop, &order->back);
    }
}

/* --- a collector's thread --- */

static void package_collect(struct run *r, const char *package)
{
    job_add(r->job, "seen", parts_sweep(r, package));
}

static void own_marks_add(const struct job *job, json_t *own_marks)
{
    pthread_mutex_lock(&collector.lock);
    for (const struct queued_order *order = collector.first; order; order = order->next)
        if (order->owner == job && order->order.released)
            json_object_set_new(own_marks, order->order.released, json_true());
    pthread_mutex_unlock(&collector.lock);
}

static enum err collect(struct job *job, const struct parts_order *order, struct why *why)
{
    struct meta_reader *reader = job->worker.reader;
    struct run r = { .job = job, .now_ms = time_settled(reader) };

    r.rules = retention_without_rules(reader, &job->arena, order->repo.name);
    if (!r.rules || r.rules->repo_id != order->repo.id)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    enum err e = read_only_check(reader, order->repo.id, why);
    if (e != OK)
        return e;
    judge_init(&r.judge, job, r.rules, r.now_ms);
    r.judge.abandoned = &collector.is_stopping;
    r.judge.order = order;
    own_marks_add(job, r.judge.own_marks);
    if (order->package)
        package_collect(&r, order->package);
    else
        run_packages_each(&r, false, package_collect);
    judge_release(&r.judge);
    if (r.stopped)
        return fail(
            why, ERR_UNAVAILABLE,
            "cleanup stopped because the node is shutting down or the repository has become read-only");
    return r.failed ? fail(why, ERR_UNAVAILABLE, "%s", r.why.text) : OK;
}

static enum err order_run(struct job *job, const struct queued_order *order, struct why *why)
{
    struct worker *w = &job->worker;

    job->host = order->host;
    w->config = order->host->config;
    w->cluster = order->host->cluster;
    w->reader = meta_reader_open(cluster_data_dir(w->cluster), why);
    if (!w->reader)
        return ERR_UNAVAILABLE;
    loop_init(&w->loop, "collector", -1);
    w->client = client_new(&w->loop);
    enum err e = collect(job, &order->order, why);
    client_free(w->client);
    loop_release(&w->loop);
    meta_reader_close(w->reader);
    return e;
}

static void *thread_main(void *unused)
{
    const struct queued_order *order;
    struct job job;

    pthread_mutex_lock(&collector.lock);
    while ((order = orders_take(&job))) {
        pthread_mutex_unlock(&collector.lock);
        struct why why = { "" };
        job = (struct job){ .kind = "collector" };
        arena_init(&job.arena);
        job.progress = json_in(&job.arena, json_object());
        enum err e = order_run(&job, order, &why);
        pthread_mutex_lock(&collector.lock);
        orders_answer(&job, e, &why);
        arena_release(&job.arena);
    }
    collector.threads--;
    pthread_mutex_unlock(&collector.lock);
    return NULL;
}

/* --- the worker's loop --- */

static void on_back(struct task *task)
{
    struct queued_order *queued = container_of(task, struct queued_order, back);

    if (queued->order.done)
        queued->order.done(queued->err, &queued->why, &queued->sum, queued->order.arg);
    free(queued);
    atomic_fetch_sub(&collector.unanswered, 1);
}

void jobs_collect_parts(struct worker *w, const struct parts_order *order)
{
    struct queued_order *queued = calloc(1, sizeof *queued), **last = &collector.first;
    pthread_t thread;

    check(queued != NULL);
    queued->order = *order;
    queued->host = w;
    queued->back.run = on_back;
    if (order->package) {
        snprintf(queued->package, sizeof queued->package, "%s", order->package);
        queued->order.package = queued->package;
    }
    if (order->released) {
        snprintf(queued->released, sizeof queued->released, "%s", order->released);
        queued->order.released = queued->released;
    }
    atomic_fetch_add(&collector.unanswered, 1);
    pthread_mutex_lock(&collector.lock);
    while (*last)
        last = &(*last)->next;
    *last = queued;
    if (collector.threads < THREADS_MAX) {
        check(pthread_create(&thread, NULL, thread_main, NULL) == 0);
        pthread_detach(thread);
        collector.threads++;
    }
    pthread_mutex_unlock(&collector.lock);
}
