/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the versions of a batch from their documents, with one change of each document.
 *
 * Only a worker can change a document, so the job's thread hands it a call and waits:
 *   call_run (job) → call_begin (worker) → the edit (pool) → call_end (worker) → call_return (job) */
#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/packages/removal.h"
#include "src/jobs/retention/run.h"

struct document_edit {
    struct releases_edit edit;
    struct unlisting *unlisting;
    const char *path;
    json_t *owners;         /* {path of a file: the index of its version in the batch} */
    bool is_repair;         /* the files are gone, so no name can save their releases */
    unsigned release_count; /* that the edit has removed */
    json_t *removed; /* [[index of a version, path]]: the files of the releases that the edit has removed */
};

struct unlisting {
    struct run *run;
    struct document_edit *documents;
    unsigned count;
};

/* --- calls to the worker --- */

struct worker_call {
    struct task task;
    struct job *job;
    struct repo_ref repo;
    struct document_edit *document;
    void (*start)(struct worker_call *call, const struct repo *repo);
    const char *request_id;
    struct http_listener_options listener; /* names the worker for the request */
    struct http_request *req;
    enum err err;
    struct why why;
    volatile bool is_done;
};

static void call_return(struct task *task)
{
    container_of(task, struct worker_call, task)->is_done = true;
}

static void call_release(struct task *task)
{
    struct worker_call *call = container_of(task, struct worker_call, task);

    http_own_end(call->req);
    call->task.run = call_return;
    loop_post(&call->job->worker.loop, &call->task);
}

/* The caller may still use the request, so a task ends it. */
static void call_end(enum err e, const struct why *why, void *arg)
{
    struct worker_call *call = arg;

    call->err = e;
    if (e != OK && why)
        call->why = *why;
    call->task.run = call_release;
    loop_post(&call->job->host->loop, &call->task);
}

static void call_begin(struct task *task)
{
    struct worker_call *call = container_of(task, struct worker_call, task);
    struct worker *w = call->job->host;
    const struct repo *repo = repo_ref_get(w->registry, &call->repo);

    call->listener.context = w;
    call->req = http_own_request(w->http, &call->listener, call->request_id);
    if (repo)
        call->start(call, repo);
    else
        call_end(ERR_NOT_FOUND, NULL, call);
}

/* Notes a failure in the run. */
static enum err call_run(struct document_edit *document,
                         void (*start)(struct worker_call *call, const struct repo *repo))
{
    struct run *r = document->unlisting->run;
    struct worker_call call = { .task.run = call_begin,
                                .job = r->job,
                                .repo.id = r->rules->repo_id,
                                .document = document,
                                .start = start,
                                .request_id = run_request_id(r, &r->batch.arena) };

    snprintf(call.repo.name, sizeof call.repo.name, "%s", r->rules->repo);
    loop_post(&r->job->host->loop, &call.task);
    loop_run_until(&r->job->worker.loop, &call.is_done);
    if (call.err != OK)
        run_fail(r, document->edit.package, call.err, &call.why);
    return call.err;
}

static void on_changed(struct http_request *req, enum err e, const struct why *why)
{
    call_end(e, why, container_of(req->listener, struct worker_call, listener));
}

static void change_start(struct worker_call *call, const struct repo *repo)
{
    package_model_change(package_change_in_background(call->req, repo, on_changed), &call->document->edit);
}

static void suite_wait_start(struct worker_call *call, const struct repo *repo)
{
    package_indexes_wait(call->req, repo, call->document->path, call_end, call);
}

/* --- the edit, on a pool thread while the job's thread waits --- */

/* The index of the version that the release goes with, or NULL. */
static json_t *owner_of(const struct document_edit *document, const struct release *release)
{
    for (unsigned i = 0; i < release->file_count && (i == 0 || document->edit.model->needs_all_files); i++) {
        json_t *owner = json_object_get(document->owners, release->files[i].path);
        if (owner)
            return owner;
    }
    return NULL;
}

static struct doomed_version *version_at(const struct document_edit *document, const json_t *index)
{
    return &document->unlisting->run->batch.list[json_integer_value(index)];
}

/* A version can have got a tag since its verdict. */
static void named_spare(const struct document_edit *document, const struct releases *all)
{
    const struct package_model *model = document->edit.model;
    json_t *named = judge_named(&document->unlisting->run->judge, all), *index;
    const char *path;

    json_object_foreach (document->owners, path, index) {
        struct doomed_version *doomed = version_at(document, index);
        if (json_object_get(named, doomed->verdict.version) &&
            strcmp(model->path(all->arena, doomed->verdict.package), document->path) == 0)
            doomed->stays = true;
    }
}

/* The files of the first release go in the same commit. That lets `keep_deleted` keep the old document, from
 * which all of the releases can be restored. */
static enum err releases_unlist(const struct releases_edit *edit, struct releases *all, struct upload *u,
                                struct why *why)
{
    struct document_edit *document = u->format; /* it begins with `edit` */
    const struct releases before = *all;

    if (!document->is_repair)
        named_spare(document, all);
    json_array_clear(document->removed);
    all->list = NULL;
    all->count = 0;
    json_object_clear(all->index);
    for (unsigned i = 0; i < before.count; i++) {
        const struct release *release = &before.list[i];
        json_t *owner = owner_of(document, release);
        if (!owner || version_at(document, owner)->stays) {
            releases_add(all, release);
            continue;
        }
        for (unsigned k = 0; k < release->file_count; k++) {
            const char *path = release->files[k].path;
            json_array_append_new(document->removed, json_pack("[O, s]", owner, path));
            if (all->count == i)
                upload_delete(u, arena_strdup(&u->arena, path), true);
        }
    }
    document->release_count = before.count - all->count;
    u->needless = document->release_count == 0;
    return u->needless ? ERR_AGAIN : OK;
}

/* --- the job's thread --- */

static struct document_edit *document_for(struct unlisting *u, json_t *known, const char *package)
{
    struct arena *a = &u->run->batch.arena;
    const struct package_model *model = u->run->judge.model;
    const char *path = model->path(a, package);

    if (!json_object_get(known, path)) {
        json_object_set_new(known, path, json_integer(u->count));
        u->documents = arena_grow(a, u->documents, u->count, sizeof *u->documents);
        u->documents[u->count++] = (struct document_edit){ .edit = { model, package, releases_unlist },
                                                           .unlisting = u,
                                                           .path = path,
                                                           .owners = json_in(a, json_object()),
                                                           .removed = json_in(a, json_array()) };
    }
    return &u->documents[json_integer_value(json_object_get(known, path))];
}

static void documents_find(struct unlisting *u)
{
    struct run *r = u->run;
    struct arena *a = &r->batch.arena;
    json_t *known = json_in(a, json_object());

    for (unsigned i = 0; i < r->batch.count; i++) {
        const struct verdict *v = &r->batch.list[i].verdict;
        for (unsigned k = 0; k < v->file_count; k++) {
            const char *path = v->files[k]->path;
            const char *package =
                package_at(r->job->worker.reader, a, r->rules->repo_id, r->judge.model, path);
            if (package)
                json_object_set_new(document_for(u, known, package)->owners, path, json_integer(i));
        }
    }
}

static void document_unlist(struct document_edit *document)
{
    struct run *r = document->unlisting->run;
    const char *path;
    json_t *index;

    if (!run_goes_on(r) || call_run(document, change_start) != OK) {
        json_array_clear(document->removed);
        document->release_count = 0;
        json_object_foreach (document->owners, path, index)
            version_at(document, index)->stays = true;
    }
    for (size_t i = 0; i < json_array_size(document->removed); i++) {
        const json_t *file = json_array_get(document->removed, i);
        struct doomed_version *doomed = version_at(document, json_array_get(file, 0));
        if (!doomed->unlisted)
            doomed->unlisted = json_in(&r->batch.arena, json_array());
        json_array_append(doomed->unlisted, json_array_get(file, 1));
    }
}

/* The first wait writes the indexes of the repository for all documents. */
static void suites_wait(struct unlisting *u)
{
    for (unsigned i = 0; u->run->judge.format->suite && i < u->count; i++)
        if (json_array_size(u->documents[i].removed) && call_run(&u->documents[i], suite_wait_start) != OK)
            return;
}

struct unlisting *unlisting_begin(struct run *r)
{
    struct unlisting *u = arena_alloc(&r->batch.arena, sizeof *u);

    u->run = r;
    documents_find(u);
    for (unsigned i = 0; i < u->count; i++)
        document_unlist(&u->documents[i]);
    suites_wait(u);
    return u;
}

static void present_files_forget(struct document_edit *document)
{
    struct run *r = document->unlisting->run;
    struct artifact_row row;
    const char *path;
    json_t *index;
    void *next;

    json_object_foreach_safe (document->owners, next, path, index)
        if (artifact_get(r->job->worker.reader, &r->batch.arena, r->rules->repo_id, path, &row) == OK)
            json_object_del(document->owners, path);
}

void unlisting_end(struct unlisting *u)
{
    for (unsigned i = 0; i < u->count; i++) {
        struct document_edit *document = &u->documents[i];
        json_array_clear(document->removed);
        if (document->release_count <= 1) /* its files went with the change of the document */
            continue;
        present_files_forget(document);
        document->is_repair = true;
        (void)call_run(document, change_start);
    }
    suites_wait(u);
}
