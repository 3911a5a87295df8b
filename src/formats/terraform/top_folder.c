/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the name of the one folder at the top of a module's archive. GitHub's archives have such a folder,
 * and addresses write it as a star. Clients do not expand a star in a registry's answer.
 *
 *   top_folder_find opens the archive → on_opened → search_run (pool) → reading_run (sandbox) → search_end */
#include "src/formats/terraform/top_folder.h"

#include <string.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/sandbox.h"
#include "pantera/worker.h"

struct reading {
    int fd;
    int64_t size;
    struct arena *arena;
    const char *folder;
};

struct top_folder_search {
    struct request_task task;
    struct work work;
    struct reading reading;
    const char *path;
    top_folder_cb *done;
    enum err err;
    struct why why;
};

/* --- in the sandbox --- */

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct reading *r = arg;
    const char *slash = strchr(m->path, '/');

    if (!m->file || !m->plain || !slash)
        return ARCHIVE_SKIP;
    r->folder = arena_strndup(r->arena, m->path, (size_t)(slash - m->path));
    return ARCHIVE_STOP;
}

static enum err reading_run(void *call, struct why *why)
{
    struct reading *r = call;
    const struct archive_visit visit = { .member = on_member, .arg = r };

    budget_begin((size_t)r->size);
    return budget_end(archive_walk(r->fd, ARCHIVE_TAR | ARCHIVE_ZIP, NULL, &visit, why), "the archive", why);
}

static void reading_arguments(struct parcel *p, void *call)
{
    struct reading *r = call;

    parcel_file(p, &r->fd);
    PARCEL_NUMBER(p, r->size);
    if (parcel_arrives(p))
        r->arena = parcel_arena(p);
}

static void reading_results(struct parcel *p, void *call, enum err e)
{
    parcel_text_or_null(p, &((struct reading *)call)->folder);
}

static const struct sandbox_job top_folder_job = { .name = "top-folder",
                                                   .call_size = sizeof(struct reading),
                                                   .result_most = MIB(1),
                                                   .arguments = reading_arguments,
                                                   .run = reading_run,
                                                   .results = reading_results };

/* --- in the server --- */

static void search_run(struct work *work)
{
    struct top_folder_search *s = container_of(work, struct top_folder_search, work);
    const struct sandbox_order order = { .repo = s->task.repo.name,
                                         .file = s->path,
                                         .arena = &s->task.arena,
                                         .input_bytes = (size_t)s->reading.size,
                                         .content = s->path,
                                         .content_size = strlen(s->path),
                                         .blame = ERR_UPSTREAM };

    s->err = sandbox_run(&top_folder_job, &s->reading, &order, &s->why);
    close(s->reading.fd);
    /* The name becomes part of an address, in which clients decode nothing. */
    const char *folder = s->reading.folder;
    if (s->err != ERR_UNAVAILABLE && (s->err || !folder || strpbrk(folder, "?#*%\r\n")))
        s->err = fail(&s->why, ERR_UPSTREAM,
                      "cannot determine the top-level folder of the upstream archive '%.150s'", s->path);
}

static void search_end(struct work *work)
{
    struct top_folder_search *s = container_of(work, struct top_folder_search, work);

    if (s->task.req)
        s->done(s->task.req, s->err, &s->why, s->reading.folder);
    task_free(&s->task);
}

static void on_opened(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct top_folder_search *s = arg;

    s->reading = (struct reading){ .fd = fd, .size = size, .arena = &s->task.arena };
    if (e == OK) {
        work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = (size_t)size }, &s->work,
                           &s->task.worker->loop, search_run, search_end);
        return;
    }
    /* NOT_FOUND would say that upstream lacks the archive, but it has only just been evicted. */
    s->err = fail(&s->why, e == ERR_NOT_FOUND ? ERR_UNAVAILABLE : e, "%s", why_text(why, e));
    search_end(&s->work);
}

void top_folder_find(struct http_request *req, const struct repo *repo, const char *path, top_folder_cb *done)
{
    struct top_folder_search *s = task_new(sizeof *s, req, repo);

    s->path = arena_strdup(&s->task.arena, path);
    s->done = done;
    registry_fd(s->task.worker, repo, s->path, INT64_MAX, on_opened, s);
}
