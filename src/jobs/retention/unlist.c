/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the versions of a batch that documents list. One commit changes a document and deletes the files of
 * the versions that it drops. So a run can end after any commit, and `keep_deleted` keeps the document from
 * which these versions can be restored.
 *
 * Only a worker can change a document, so the job's thread hands it a call and waits:
 *   call_post (job) → call_begin (worker) → the edit (pool) → call_end (worker) → call_return (job)
 *
 * A *document* is a package's index, and a *release* is an entry in it. listed_versions_delete finds the
 * documents of the batch, and group_change changes them; releases_unlist is the edit. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/packages/removal.h"
#include "src/jobs/retention/run.h"

/* The indexes of a whole repository (suite.h) name deleted files until they are written again. So the
 * documents that share one such write are changed at the same time, and their commits follow each other
 * closely. */
enum { DOCUMENTS_PER_SUITE_WRITE = 50 };
/* For the other formats. Each change waits for the bucket twice, but uploads queue behind its edit. */
enum { DOCUMENTS_AT_ONCE = 8 };

struct document_edit;
typedef void call_start_fn(struct document_edit *document, const struct repo *repo);

struct worker_call {
    struct task task;
    struct job *job;
    struct repo_ref repo;
    call_start_fn *start;
    const char *request_id;
    struct http_listener_options listener; /* names the worker for the request */
    struct http_request *req;
    enum err err;
    struct why why;
    volatile bool is_done;
};

struct document_edit {
    struct releases_edit edit;
    struct run *run;
    const char *path;
    json_t *owners;    /* {path of a file: the index of its version in the batch} */
    json_t *spared;    /* {path of a file: the same}, for the versions that have got a name */
    json_t *deletions; /* one for each version that the edit has dropped */
    struct worker_call call;
};

struct document_edits {
    struct document_edit *list;
    unsigned count;
};

/* --- calls to the worker --- */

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
        call->start(container_of(call, struct document_edit, call), repo);
    else
        call_end(ERR_NOT_FOUND, NULL, call);
}

static void call_post(struct document_edit *document, call_start_fn *start)
{
    struct run *r = document->run;
    struct worker_call *call = &document->call;

    *call = (struct worker_call){ .task.run = call_begin,
                                  .job = r->job,
                                  .repo.id = r->rules->repo_id,
                                  .start = start,
                                  .request_id = run_request_id(r, &r->batch.arena) };
    snprintf(call->repo.name, sizeof call->repo.name, "%s", r->rules->repo);
    loop_post(&r->job->host->loop, &call->task);
}

static enum err call_wait(struct document_edit *document)
{
    loop_run_until(&document->run->job->worker.loop, &document->call.is_done);
    return document->call.err;
}

static void on_changed(struct http_request *req, enum err e, const struct why *why)
{
    call_end(e, why, container_of(req->listener, struct worker_call, listener));
}

static void change_start(struct document_edit *document, const struct repo *repo)
{
    struct upload *u =
        package_change_in_background(document->call.req, repo, document->deletions, on_changed);

    package_model_change(u, &document->edit);
}

static void suite_wait_start(struct document_edit *document, const struct repo *repo)
{
    package_indexes_wait(document->call.req, repo, document->path, call_end, &document->call);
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
    return &document->run->batch.list[json_integer_value(index)];
}

/* A version can have got a tag since its verdict. */
static void named_spare(const struct document_edit *document, const struct releases *all)
{
    const struct package_model *model = document->edit.model;
    json_t *named = judge_named(&document->run->judge, all), *index;
    const char *path;

    json_object_foreach (document->owners, path, index) {
        const struct verdict *v = &version_at(document, index)->verdict;
        if (json_object_get(named, v->version) &&
            strcmp(model->path(all->arena, v->package), document->path) == 0)
            json_object_set(document->spared, path, index);
    }
}

static bool is_staying(const struct document_edit *document, const struct doomed_version *doomed)
{
    for (unsigned i = 0; i < doomed->verdict.file_count; i++)
        if (json_object_get(document->spared, doomed->verdict.files[i]->path))
            return true;
    return doomed->stays;
}

/* `files` is {path: ANY_DATE} for the files that the version's releases name, with the hidden ones. */
static void version_drop(struct document_edit *document, const struct verdict *v, json_t *files,
                         struct upload *u)
{
    const char *path;
    json_t *date;

    for (unsigned i = 0; i < v->file_count; i++)
        if (json_object_get(document->owners, v->files[i]->path))
            json_object_set_new(files, v->files[i]->path, json_integer(v->files[i]->changed_ms));
    if (v->file_count > BATCH_FILES_MAX) { /* too many for one commit, also when a client deletes them */
        json_object_foreach (files, path, date)
            upload_delete(u, arena_strdup(&u->arena, path), true);
        return;
    }
    json_t *deletion = deletion_append(document->run, document->deletions);
    json_object_foreach (files, path, date)
        deletion_add(deletion, path, (struct file_dates_seen){ json_integer_value(date), ANY_DATE });
}

static bool unlist_concerns(const struct releases_edit *edit, const char *path)
{
    return json_object_get(((const struct document_edit *)edit)->owners, path) != NULL;
}

static enum err releases_unlist(const struct releases_edit *edit, struct releases *all, struct upload *u,
                                struct why *why)
{
    struct document_edit *document = u->format; /* it begins with `edit` */
    const struct version_batch *batch = &document->run->batch;
    const struct releases before = *all;
    json_t **files = arena_alloc(all->arena, batch->count * sizeof(json_t *)); /* of each dropped version */

    named_spare(document, all);
    all->list = NULL;
    all->count = 0;
    json_object_clear(all->index);
    for (unsigned i = 0; i < before.count; i++) {
        const struct release *release = &before.list[i];
        json_t *owner = owner_of(document, release);
        if (!owner || is_staying(document, version_at(document, owner))) {
            releases_add(all, release);
            continue;
        }
        json_int_t index = json_integer_value(owner);
        if (!files[index])
            files[index] = json_in(all->arena, json_object());
        for (unsigned k = 0; k < release->file_count; k++)
            json_object_set_new(files[index], release->files[k].path, json_integer(ANY_DATE));
    }
    json_array_clear(document->deletions);
    for (unsigned i = 0; i < batch->count; i++)
        if (files[i])
            version_drop(document, &batch->list[i].verdict, files[i], u);
    deletions_log(document->run, document->deletions, DELETION_LOGGED_WHOLE);
    u->needless = all->count == before.count;
    return u->needless ? ERR_AGAIN : OK;
}

/* --- the job's thread --- */

static struct document_edit *document_for(struct run *r, struct document_edits *all, json_t *known,
                                          const char *package)
{
    struct arena *a = &r->batch.arena;
    const char *path = r->judge.model->path(a, package);

    if (!json_object_get(known, path)) {
        json_object_set_new(known, path, json_integer(all->count));
        all->list = arena_grow(a, all->list, all->count, sizeof *all->list);
        all->list[all->count++] =
            (struct document_edit){ .edit = { r->judge.model, package, releases_unlist, unlist_concerns },
                                    .run = r,
                                    .path = path,
                                    .owners = json_in(a, json_object()),
                                    .spared = json_in(a, json_object()),
                                    .deletions = json_in(a, json_array()) };
    }
    return &all->list[json_integer_value(json_object_get(known, path))];
}

static struct document_edits documents_find(struct run *r)
{
    struct arena *a = &r->batch.arena;
    json_t *known = json_in(a, json_object());
    struct document_edits all = { 0 };

    for (unsigned i = 0; i < r->batch.count; i++) {
        const struct verdict *v = &r->batch.list[i].verdict;
        for (unsigned k = 0; k < v->file_count; k++) {
            const char *path = v->files[k]->path;
            const char *package =
                package_at(r->job->worker.reader, a, r->rules->repo_id, r->judge.model, path);
            if (package)
                json_object_set_new(document_for(r, &all, known, package)->owners, path, json_integer(i));
        }
    }
    return all;
}

static void versions_keep(const struct document_edit *document, json_t *owners)
{
    const char *path;
    json_t *index;

    json_object_foreach (owners, path, index)
        version_at(document, index)->stays = true;
}

/* If the leader has refused the commit because a version has changed, the other versions get another try. */
static void change_finish(struct document_edit *document)
{
    struct run *r = document->run;
    enum err e = document->call.err;

    if (e == ERR_PRECONDITION) {
        versions_confirm(r);
        call_post(document, change_start);
        e = call_wait(document);
    }
    versions_keep(document, e == OK ? document->spared : document->owners);
    if (e != OK && e != ERR_PRECONDITION && run_goes_on(r))
        run_fail(r, document->edit.package, e, &document->call.why);
}

/* The first wait writes the indexes of the repository for all documents. */
static void suites_wait(struct run *r, struct document_edit *group, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        if (group[i].call.err != OK)
            continue;
        call_post(&group[i], suite_wait_start);
        if (call_wait(&group[i]) != OK) {
            run_fail(r, group[i].edit.package, group[i].call.err, &group[i].call.why);
            return;
        }
    }
}

/* The edits read the batch, so nothing changes it until all of them have ended. */
static void group_change(struct run *r, struct document_edit *group, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        call_post(&group[i], change_start);
    for (unsigned i = 0; i < count; i++)
        (void)call_wait(&group[i]);
    for (unsigned i = 0; i < count; i++)
        change_finish(&group[i]);
    if (r->judge.format->suite)
        suites_wait(r, group, count);
}

void listed_versions_delete(struct run *r)
{
    const struct document_edits all = documents_find(r);
    unsigned group_size = r->judge.format->suite ? DOCUMENTS_PER_SUITE_WRITE : DOCUMENTS_AT_ONCE, done = 0;

    while (done < all.count && run_goes_on(r)) {
        unsigned count = all.count - done < group_size ? all.count - done : group_size;
        group_change(r, &all.list[done], count);
        done += count;
    }
    for (; done < all.count; done++)
        versions_keep(&all.list[done], all.list[done].owners);
}
