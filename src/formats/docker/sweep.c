/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/sweep.c: format.sweep. In a proxy it deletes everything that is old, because it can be
 * fetched again. In a hosted repository it orders a collection of the blobs that no manifest names.
 *
 *   PAGE of the proxy's files → COMMIT the deletion of the old ones → next PAGE */
#include "pantera/format.h"
#include "pantera/registry/background.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/task.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

enum { PAGE = 200 };

struct sweep {
    struct request_task task;
    struct task turn;
    int64_t before_ms;
    struct swept *sum; /* valid while task.req is not NULL */
    registry_done_cb *done;
    char after[LIMIT_PATH + 1];
    struct parts_collected page; /* counts if its commit succeeds */
};

static void sweep_end(struct sweep *s, enum err e, const struct why *why)
{
    struct http_request *req = s->task.req;
    registry_done_cb *done = s->done;
    struct why text = why ? *why : (struct why){ "" };

    task_free(&s->task);
    if (req)
        done(req, e, &text);
}

static void sum_add(struct sweep *s, const struct parts_collected *more)
{
    if (!s->task.req)
        return;
    s->sum->seen += more->seen;
    s->sum->deleted += more->deleted;
    s->sum->bytes += more->bytes;
}

static void on_collected(enum err e, const struct why *why, const struct parts_collected *sum, void *arg)
{
    sum_add(arg, sum);
    sweep_end(arg, e, why);
}

static void on_page_done(enum err e, const struct why *why, void *arg)
{
    struct sweep *s = arg;

    if (e == OK)
        sum_add(s, &s->page);
    if (e != OK || s->page.seen < PAGE)
        sweep_end(s, e, why);
    else
        loop_post(&s->task.worker->loop, &s->turn);
}

static void page_delete(struct task *task)
{
    struct sweep *s = container_of(task, struct sweep, turn);
    const struct repo *repo = s->task.req ? task_repo(&s->task) : NULL;
    struct registry_file files[PAGE];

    if (!repo) {
        sweep_end(s, ERR_NOT_FOUND, NULL);
        return;
    }
    arena_reset(&s->task.arena);
    unsigned count = registry_files(s->task.worker->registry, &s->task.arena, repo, s->after, PAGE, files);
    struct commit *c = commit_new(s->task.worker, repo, s->task.req);
    commit_in_background(c);
    s->page = (struct parts_collected){ .seen = count };
    for (unsigned i = 0; i < count; i++) {
        snprintf(s->after, sizeof s->after, "%s", files[i].path);
        if (files[i].modified_ms >= s->before_ms || !commit_delete_unneeded(c, files[i].path))
            continue;
        s->page.deleted++;
        s->page.bytes += files[i].size;
    }
    if (s->page.deleted) {
        commit_run(c, on_page_done, s);
        return;
    }
    commit_drop(c);
    on_page_done(OK, NULL, s);
}

void oci_sweep(struct http_request *req, const struct repo *repo, int64_t before_ms, struct swept *sum,
               registry_done_cb *done)
{
    struct sweep *s = task_new(sizeof *s, req, repo);
    const struct parts_order order = {
        .repo = s->task.repo, .unnamed_before_ms = before_ms, .done = on_collected, .arg = s
    };

    s->turn.run = page_delete;
    s->before_ms = before_ms;
    s->sum = sum;
    s->done = done;
    if (repository_kind(repo) == REPO_LOCAL)
        parts_collect(s->task.worker, &order);
    else
        loop_post(&s->task.worker->loop, &s->turn);
}
