/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until the sets contain a change, and sees to it that some node writes
 * them: the one whose client waits, or the leader if that node has failed. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "src/packages/suite/suite_build.h"

enum { TICK_MS = 5, PAUSE_MOST_MS = 500, PATIENCE_MS = 60000 };

static const struct suite_kind *(*find_kind)(const char *format);

void suite_set_kinds(const struct suite_kind *(*find)(const char *format))
{
    find_kind = find;
}

const struct suite_kind *suite_kind_of(const struct repo *repo)
{
    return find_kind && repository_kind(repo) == REPO_LOCAL ? find_kind(repo->format) : NULL;
}

/* --- a change --- */

static atomic_uint wait_count; /* of all workers */
static atomic_bool waits_stopped;

void suite_waits_stop(void)
{
    waits_stopped = true;
}

bool suite_waits_idle(void)
{
    return wait_count == 0;
}

struct wait {
    uv_timer_t timer;
    struct worker *worker;
    struct repo_ref repo;
    char *package;
    int64_t serial;
    uint64_t stamp, begun_ms, tried_ms;
    unsigned pause_ms; /* until this node tries again to write the sets */
    suite_current_cb *done;
    void *arg;
};

static void on_closed(uv_handle_t *handle)
{
    struct wait *w = container_of((uv_timer_t *)handle, struct wait, timer);

    free(w->package);
    free(w);
    wait_count--;
}

static void wait_end(struct wait *w, enum err e, const struct why *why)
{
    uv_timer_stop(&w->timer);
    w->done(e, why, w->arg);
    uv_close((uv_handle_t *)&w->timer, on_closed);
}

static void on_tick(uv_timer_t *timer)
{
    struct wait *w = container_of(timer, struct wait, timer);
    uint64_t stamp = gen_get(GEN_QUEUE, (uint64_t)w->repo.id), now = clock_mono_ms();
    struct why why = { "" };

    if (stamp != w->stamp && index_queue_done(w->worker->reader, w->repo.id, w->package, w->serial)) {
        wait_end(w, OK, &why);
        return;
    }
    w->stamp = stamp;
    if (waits_stopped || now - w->begun_ms >= PATIENCE_MS) {
        wait_end(w,
                 fail(&why, ERR_UNAVAILABLE,
                      "'%.100s' was stored, but the indexes of '%.60s' could not be updated yet; the server "
                      "will retry",
                      w->package, w->repo.name),
                 &why);
    } else if (now - w->tried_ms >= w->pause_ms && !suite_is_building(w->repo.id)) {
        w->tried_ms = now;
        w->pause_ms = w->pause_ms * 2 + TICK_MS < PAUSE_MOST_MS ? w->pause_ms * 2 + TICK_MS : PAUSE_MOST_MS;
        suite_build(w->worker, &w->repo);
    }
}

void suite_wait(struct worker *worker, const struct repo_ref *repo, const char *package,
                suite_current_cb *done, void *arg)
{
    struct wait *w = calloc(1, sizeof *w);

    check(w != NULL);
    wait_count++;
    w->worker = worker;
    w->repo = *repo;
    w->package = strdup(package);
    check(w->package != NULL);
    w->serial = index_queue_serial(worker->reader, repo->id, package);
    w->stamp = UINT64_MAX; /* look at once */
    w->begun_ms = clock_mono_ms();
    w->done = done;
    w->arg = arg;
    check(uv_timer_init(&worker->loop.uv, &w->timer) == 0);
    check(uv_timer_start(&w->timer, on_tick, 0, TICK_MS) == 0);
}

/* --- orders that concern no package --- */

struct order {
    struct worker *worker;
    struct repo_ref repo;
    const char *name; /* in the queue */
    suite_current_cb *done;
    void *arg;
};

static void on_queued(enum err e, const struct why *why, void *arg)
{
    struct order *order = arg;

    if (e)
        order->done(e, why, order->arg);
    else
        suite_wait(order->worker, &order->repo, order->name, order->done, order->arg);
    free(order);
}

static void order_queue(struct worker *w, const struct repo *repo, const char *name, suite_current_cb *done,
                        void *arg)
{
    struct order *order = malloc(sizeof *order);

    check(order != NULL);
    *order = (struct order){ w, repo_ref_of(repo), name, done, arg };
    struct commit *c = commit_new(w, repo, NULL);
    if (suite_kind_of(repo))
        commit_queue(c, name);
    commit_run(c, on_queued, order);
}

void suite_sign_again(struct worker *w, const struct repo *repo, suite_current_cb *done, void *arg)
{
    order_queue(w, repo, SUITE_ROOTS, done, arg);
}

void suite_drop_earlier(struct worker *w, const struct repo *repo, suite_current_cb *done, void *arg)
{
    order_queue(w, repo, SUITE_EARLIER, done, arg);
}
