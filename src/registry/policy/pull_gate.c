/* SPDX-License-Identifier: Apache-2.0 */
/* Decides about the pulls of images: pantera/registry/pull_gate.h.
 *
 * A verdict looks at every package of an image, so it is made on the pool and then cached. Each worker makes
 * one at a time. When many machines pull a new image, the later ones find the first one's verdict.
 *
 *   registry_pull_check → the queue → check_evaluate (pool) → on_evaluated → check_end
 *
 * A cached verdict ends a check before or after the queue. A verdict is *provisional* while the leader has
 * not analyzed the manifest. The check then returns to the queue, until its deadline. */
#include "pantera/registry/pull_gate.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/work.h"
#include "pantera/meta/contents/refusal.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/registry/task.h"
#include "pantera/reply/explain.h"
#include "src/registry/internal.h"

enum {
    READING_WAIT_MS = 15000, /* for the leader to read a new manifest */
    POLL_MS = 100,
    REFUSAL_KEPT_MS = 10000, /* a block can end without a write */
};

struct cached_verdict {
    uint64_t generation;
    int64_t until_ms;
    struct why refusal; /* "": allowed */
};

struct pull_check {
    struct request_task task;
    struct pull_gate *gate;   /* NULL: the worker has stopped */
    struct pull_request pull; /* its pointers are invalid, except for the callbacks and `arg` */
    struct pulled_image image;
    const char *data_dir;
    struct cache_key key;
    uint64_t due_ms, deadline_ms; /* monotonic: the next attempt, and the end of all attempts */
    struct pull_check *next;

    struct work work;
    uint64_t generation;
    struct pull_verdict verdict;
    enum err err;
    struct why why;
};

struct pull_gate {
    uv_timer_t timer;
    struct cache verdicts;
    struct pull_check *queue, *running;
};

struct pull_gate *pull_gate_new(struct worker *w)
{
    struct pull_gate *gate = calloc(1, sizeof *gate);

    check(gate && uv_timer_init(&w->loop.uv, &gate->timer) == 0);
    gate->timer.data = gate;
    cache_open(&gate->verdicts, CACHE_RULES, NULL);
    return gate;
}

static void on_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void pull_gate_free(struct pull_gate *gate)
{
    if (gate->running)
        gate->running->gate = NULL;
    while (gate->queue) {
        struct pull_check *c = gate->queue;
        gate->queue = c->next;
        task_free(&c->task);
    }
    cache_close(&gate->verdicts);
    uv_close((uv_handle_t *)&gate->timer, on_timer_closed);
}

bool registry_gates_pulls(const struct repo *repo)
{
    return repo_entry_of(repo)->rules.gates_pulls;
}

/* --- answering --- */

/* GEN_REPO has the rules and the waivers. */
static uint64_t generation_now(void)
{
    return gen_get(GEN_CONTENTS, 0) + gen_get(GEN_REPO, 0);
}

/* Frees the check. */
static void check_end(struct pull_check *c, enum err e, struct why why)
{
    struct http_request *req = c->task.req;
    const struct pull_request pull = c->pull;

    if (req && e == OK)
        explain(req, "policy", c->task.repo.name, EXPLAIN_PASSED, "the pull policy allows this image");
    else if (req && e == ERR_FORBIDDEN)
        explain(req, "policy", c->task.repo.name, EXPLAIN_REFUSED, "%s", why.text);
    task_free(&c->task);
    if (req && e == OK)
        pull.allowed(pull.arg);
    else if (req)
        pull.refused(req, e, &why);
}

static bool check_end_from_cache(struct pull_check *c)
{
    const struct cached_verdict *known = cache_value(cache_find(&c->gate->verdicts, c->key));

    if (!known || known->generation != generation_now() || known->until_ms <= clock_wall_ms())
        return false;
    check_end(c, *known->refusal.text ? ERR_FORBIDDEN : OK, known->refusal);
    return true;
}

static void check_end_with_verdict(struct pull_check *c)
{
    struct cached_verdict *known = cache_value_add(&c->gate->verdicts, c->key, sizeof *known);
    enum err e = OK;

    known->generation = c->generation;
    known->until_ms = c->verdict.until_ms;
    if (c->verdict.refusal) {
        e = fail(&known->refusal, ERR_FORBIDDEN, "%s", c->verdict.refusal);
        known->until_ms = clock_wall_ms() + REFUSAL_KEPT_MS;
    }
    check_end(c, e, known->refusal);
}

/* --- the queue --- */

/* Pool thread. The rules are read here, so that they are not older than the check's generation. */
static void check_evaluate(struct work *work)
{
    struct pull_check *c = container_of(work, struct pull_check, work);
    struct meta_reader *r = meta_reader_open(c->data_dir, &c->why);
    struct arena a;

    c->err = r ? OK : ERR_UNAVAILABLE;
    if (!r)
        return;
    arena_init(&a);
    sql_snapshot_begin(r);
    const struct pull_rules rules = pull_rules_read(r, &a, c->task.repo.name);
    c->verdict = pull_verdict_of(r, findings_cache_new(r, &a), &a, &rules, &c->image);
    c->verdict.refusal = arena_strdup_or_null(&c->task.arena, c->verdict.refusal);
    sql_snapshot_end(r);
    arena_release(&a);
    meta_reader_close(r);
}

static void queue_add(struct pull_check *c)
{
    struct pull_check **end = &c->gate->queue;

    while (*end)
        end = &(*end)->next;
    c->next = NULL;
    *end = c;
}

/* NULL: no check is due. */
static struct pull_check *queue_take(struct pull_gate *gate)
{
    uint64_t now_ms = clock_mono_ms();

    for (struct pull_check **at = &gate->queue; *at; at = &(*at)->next) {
        struct pull_check *c = *at;
        if (c->due_ms <= now_ms) {
            *at = c->next;
            return c;
        }
    }
    return NULL;
}

static void queue_run(uv_timer_t *timer);

static void on_evaluated(struct work *work)
{
    struct pull_check *c = container_of(work, struct pull_check, work);
    struct pull_gate *gate = c->gate;

    if (!gate) {
        task_free(&c->task);
        return;
    }
    gate->running = NULL;
    if (c->err != OK) {
        check_end(c, c->err, c->why);
    } else if (!c->verdict.is_provisional) {
        check_end_with_verdict(c);
    } else if (clock_mono_ms() < c->deadline_ms) {
        c->due_ms = clock_mono_ms() + POLL_MS;
        queue_add(c);
    } else {
        enum err e = fail(&c->why, ERR_UNAVAILABLE,
                          "only scanned images can be pulled from this repository, and this manifest has not "
                          "been analyzed yet; try again");
        check_end(c, e, c->why);
    }
    queue_run(&gate->timer);
}

static void queue_run(uv_timer_t *timer)
{
    struct pull_gate *gate = timer->data;
    struct pull_check *c;

    while (!gate->running && (c = queue_take(gate))) {
        if (!c->task.req) {
            task_free(&c->task);
        } else if (!check_end_from_cache(c)) {
            gate->running = c;
            c->generation = generation_now();
            work_submit_to(WORK_INDEXES, &c->work, &c->task.worker->loop, check_evaluate, on_evaluated);
        }
    }
    if (!gate->running && gate->queue)
        uv_timer_start(timer, queue_run, POLL_MS, 0);
}

void registry_pull_check(struct http_request *req, const struct pull_request *pull)
{
    struct worker *w = worker_of(req);

    if (!registry_gates_pulls(pull->repo) || download_is_for_scan(req, pull->member)) {
        pull->allowed(pull->arg);
        return;
    }
    struct pull_check *c = task_new(sizeof *c, req, pull->repo);
    struct arena *a = &c->task.arena;
    c->gate = w->registry->pull_gate;
    c->pull = *pull;
    c->image = (struct pulled_image){ pull->member->id, arena_strdup(a, pull->member->type),
                                      arena_strdup(a, pull->path), pull->is_disguised };
    c->data_dir = cluster_data_dir(w->cluster);
    c->key = cache_key_of_text(pull->repo->id, arena_printf(a, "%lld %d %s", (long long)pull->member->id,
                                                            pull->is_disguised, pull->path));
    c->deadline_ms = clock_mono_ms() + READING_WAIT_MS;
    if (check_end_from_cache(c))
        return;
    queue_add(c);
    queue_run(&w->registry->pull_gate->timer);
}
