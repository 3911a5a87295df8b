/* SPDX-License-Identifier: Apache-2.0 */
/* Uploaded build contexts. Each is an upload session (pantera/registry/session.h) of the project's repository
 * that is never committed. So every node can read it, it has no name that the project's viewers could
 * download, and it is deleted after a day if no build has used it.
 *
 * Both routes check the caller in a flow (flow.h), and then move the bytes through a stage:
 *
 *   POST   upload_admit → on_admitted reads the body → on_received opens a session → on_opened appends the
 *          body to it → on_appended replies
 *   GET    download_admit → on_download_admitted joins the session's parts → on_joined asks for their file →
 *          fd_keep duplicates its descriptor → on_fd_kept sends it */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "api/hosting/hosting.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/registry/session.h"
#include "pantera/worker/task.h"

#define CONTEXT_BYTES_MAX MIB(512)
#define LIFETIME_MS (24LL * 3600 * 1000)
#define NOT_ZSTD "the build context must be a tar archive compressed with zstd: tar -c . | zstd"

static const char *scope_of(struct arena *a, const char *service)
{
    return arena_printf(a, "build context of %s", service);
}

/* --- for deployments --- */

void upload_check(struct flow *f, const char *id)
{
    const struct repo *repo = registry_repo(f->worker->registry, f->project);
    struct session session;

    if (!repo || session_find(f->worker->registry, &f->scratch, repo, id, &session) != OK ||
        strcmp(session.scope, scope_of(&f->scratch, f->name)) != 0)
        flow_error(f, ERR_NOT_FOUND,
                   "upload not found; it may have expired or already been used, so upload it again");
}

static void on_discarded(enum err e, const struct why *why, void *result)
{
    flow_resume(result); /* After an error, the upload expires by itself. */
}

static void discard_start(struct flow_result *result, const void *id)
{
    struct flow *f = result->flow;
    const struct repo *repo = registry_repo(f->worker->registry, f->project);

    if (repo)
        session_cancel(f->worker, repo, id, on_discarded, result);
    else
        flow_resume(result);
}

void upload_discard(struct flow *f, const char *id)
{
    flow_await(f, "discard the upload", discard_start, id);
}

/* --- a transfer in either direction --- */

struct transfer {
    struct request_task task;
    struct stage *stage; /* NULL before it exists, and after the session has taken it */
    char id[37];
    int fd;
};

static struct transfer *transfer_begin(struct http_request *req, const struct repo *repo)
{
    struct transfer *t = task_begin(sizeof *t, req, NULL);

    t->task.repo = repo_ref_of(repo);
    t->fd = -1;
    return t;
}

static void transfer_end(struct transfer *t, enum err e, const struct why *why)
{
    if (e != OK && t->task.req)
        reply_fail(t->task.req, e, why);
    if (t->stage)
        stage_drop(t->stage);
    if (t->fd >= 0)
        close(t->fd);
    task_free(&t->task);
}

/* --- POST: from the user --- */

struct receiving { /* in the request's arena */
    const char *project, *service;
    size_t checked_bytes;
};

static void on_appended(enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;

    if (e == OK)
        t->stage = NULL;
    if (e == OK && t->task.req)
        reply_done(t->task.req, 200,
                   json_pack("{s:s, s:o}", "upload_id", t->id, "expires_at",
                             api_time(clock_wall_ms() + LIFETIME_MS)));
    transfer_end(t, e, why);
}

static void on_opened(enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;
    const struct repo *repo = repo_ref_get(t->task.worker->registry, &t->task.repo);

    if (e == OK && repo && t->task.req)
        session_append(t->task.req, repo, t->id, 0, t->stage, on_appended, t);
    else
        transfer_end(t, e != OK ? e : ERR_NOT_FOUND, why);
}

static const unsigned char zstd_magic[] = { 0x28, 0xb5, 0x2f, 0xfd };

static enum err magic_check(struct http_request *req, const void *data, size_t size, struct why *why,
                            void *arg)
{
    struct receiving *r = arg;

    for (size_t i = 0; i < size && r->checked_bytes < sizeof zstd_magic; i++)
        if (((const unsigned char *)data)[i] != zstd_magic[r->checked_bytes++])
            return fail(why, ERR_BAD_REQUEST, NOT_ZSTD);
    return OK;
}

static void on_received(struct http_request *req, struct stage *stage, enum err e, const struct why *why,
                        void *arg)
{
    const struct receiving *r = arg;
    const struct repo *repo = registry_repo(worker_of(req)->registry, r->project);

    if (e != OK) {
        reply_fail(req, e, why);
    } else if (!repo || r->checked_bytes < sizeof zstd_magic) {
        stage_drop(stage);
        reply_fail_text(req, repo ? ERR_BAD_REQUEST : ERR_NOT_FOUND,
                        repo ? NOT_ZSTD : "the project no longer exists");
    } else {
        struct transfer *t = transfer_begin(req, repo);
        t->stage = stage;
        random_uuid(t->id);
        session_open(t->task.worker, repo, t->id, scope_of(&t->task.arena, r->service),
                     principal_of(req)->name, on_opened, t);
    }
}

static void upload_admit(struct flow *f)
{
    service_get(f);
    builds_check_enabled(f);
    if (!registry_repo(f->worker->registry, f->project))
        flow_error(f, ERR_NOT_FOUND, "the project no longer exists");
}

static void on_admitted(struct flow *f)
{
    if (!f->req || f->err != OK) {
        hosting_respond(f);
        return;
    }
    struct arena *a = &f->req->arena;
    struct receiving *r = arena_alloc(a, sizeof *r);
    r->project = arena_strdup(a, f->project);
    r->service = arena_strdup(a, f->name);
    stage_body(f->req, registry_repo(f->worker->registry, f->project), CONTEXT_BYTES_MAX, 0, magic_check,
               on_received, r);
}

HOSTING_ROUTE(hosting_uploads_post, upload_admit, PROJECT_OPERATOR, .on_end = on_admitted)

/* --- GET: to the build --- */

static void fd_close(void *fd)
{
    close(*(int *)fd);
}

static void on_sent(struct http_request *req, void *arg)
{
    http_reply_end(req);
}

static enum err fd_keep(int fd, struct why *why, void *arg)
{
    struct transfer *t = arg;

    t->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    return t->fd < 0 ? ERR_IO : OK;
}

static void on_fd_kept(enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;
    struct http_request *req = t->task.req;

    if (e == OK && req) {
        int *fd = arena_memdup(&req->arena, &t->fd, sizeof t->fd);
        t->fd = -1;
        http_on_end(req, fd_close, fd);
        http_reply_begin(req, 200, "application/zstd", stage_size(t->stage));
        http_reply_file(req, *fd, 0, stage_size(t->stage), on_sent, NULL);
    }
    transfer_end(t, e, why);
}

static void on_joined(struct stage *stage, enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;

    t->stage = stage;
    if (e == OK)
        stage_look(stage, CONTEXT_BYTES_MAX, fd_keep, on_fd_kept, t);
    else
        transfer_end(t, e, why);
}

/* Only the token with which this service's build pushes can read its context. */
static void download_admit(struct flow *f)
{
    const struct principal *p = principal_of(f->req);

    subject_read(f, SUBJECT_NAMED, f->req->params[0]);
    if (strcmp(p->name, flow_printf(f, PROJECT_OWNER "%s", f->project)) != 0 ||
        !may_image(p, f->project, f->name, IMAGE_PUSH))
        flow_error(f, ERR_FORBIDDEN, "a build context can only be downloaded by the service's build job");
    upload_check(f, f->item);
}

static void on_download_admitted(struct flow *f)
{
    if (f->err != OK) {
        reply_refuse(f->req, f->err, &f->why);
        return;
    }
    const struct repo *repo = registry_repo(f->worker->registry, f->project);
    session_join(f->worker, repo, f->item, NULL, 0, on_joined, transfer_begin(f->req, repo));
}

HOSTING_ROUTE(hosting_uploads_get, download_admit, .subject = SUBJECT_NONE, .on_end = on_download_admitted)
