/* SPDX-License-Identifier: Apache-2.0 */
/* A client that finds a layer already stored skips its upload, and sends the manifest later. A clean-up
 * must not delete the layer in between. So before the client gets its response, a commit claims the file.
 * That commit changes no content, but the leader orders it with all deletions: either the claim comes
 * first, or the client is told that the file is gone. See pantera/registry/reuse.h. */
#include "pantera/registry/reuse.h"

#include "pantera/meta/time.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/registry/ledger.h"
#include "pantera/registry/parts.h"
#include "pantera/worker.h"
#include "pantera/registry/task.h"
#include "src/registry/internal.h"
#include "src/registry/write/staging.h"

struct reuse {
    struct request_task task;
    registry_reuse_cb *done;
    void *arg;
};

static void on_noted(enum err e, const struct why *why, void *arg)
{
    struct reuse reuse = *(struct reuse *)arg;

    task_free(arg);
    if (reuse.task.req)
        reuse.done(e == ERR_PRECONDITION, reuse.arg);
}

int64_t registry_settled_ms(struct worker *w)
{
    return time_settled(w->reader);
}

bool registry_is_damaged(struct http_request *req, const struct repo *repo, const char *path)
{
    struct artifact_row row;

    return artifact_get(worker_of(req)->reader, &req->arena, repo->id, path, &row) == OK &&
           object_is_bad(worker_of(req), row.key);
}

enum reuse_kind {
    USE_CLAIMS, /* An unfinished push relies on the file. */
    USE_RENEWS, /* The file gets the date of a new upload. */
};

static void use_note(struct http_request *req, const struct repo *repo, const char *path, enum reuse_kind use,
                     registry_reuse_cb *done, void *arg)
{
    bool renews = use == USE_RENEWS;
    struct reuse *reuse = task_new(sizeof *reuse, req, NULL);
    struct commit *c = commit_new(worker_of(req), repo, NULL);

    reuse->done = done;
    reuse->arg = arg;
    commit_add(c, json_pack("{s:s, s:b, s:b}", "path", path, "exists", true, "renews", renews), "expect");
    if (!renews)
        commit_claim(c, path, CLAIM_ADD);
    commit_run(c, on_noted, reuse);
}

bool registry_reuse(struct http_request *req, const struct repo *repo, const char *path,
                    registry_reuse_cb *done, void *arg)
{
    struct worker *w = worker_of(req);
    struct artifact_row row;

    if (!download_is_use(req) || artifact_get(w->reader, &req->arena, repo->id, path, &row) != OK)
        return false;
    use_note(req, repo, path, USE_CLAIMS, done, arg);
    return true;
}

bool registry_renew(struct http_request *req, const struct repo *repo, const char *path,
                    registry_reuse_cb *done, void *arg)
{
    struct artifact_row row;

    if (!download_is_use(req) ||
        artifact_get(worker_of(req)->reader, &req->arena, repo->id, path, &row) != OK)
        return false;
    use_note(req, repo, path, USE_RENEWS, done, arg);
    return true;
}
