/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the job `check` that repairs indexes and other files that the server derives from uploads
 * (pantera/registry/mend.h). It has two entry points:
 *
 *   - rebuild_object rebuilds the files that are stored in one lost object, which are called its *users*.
 *   - rebuilds_review goes through the hosted repositories. It handles the *records* that earlier rebuilds
 *     have left as hidden files: it lists the files again that a rebuild had to leave out
 *     (REBUILD_UNLISTED), and reports the notes (REBUILD_NOTES). A repair also reports files that are
 *     unlisted without a record.
 *
 * Only workers have the formats, so the job's thread hands each step to a worker and waits:
 *
 *   worker_call_run (job) → worker_call_begin (worker) → on_rebuilt (worker) → worker_call_back (job) */
#include <stdio.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/index_queue.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/packages/model.h"
#include "pantera/packages/removal.h"
#include "pantera/registry/mend.h"
#include "src/jobs/check.h"

enum {
    NOTES_SHOWN = 200,
    USERS = 64,
    ATTEMPTS = 3, /* for one file: a reset of its suite, a deletion, and one more for a race */
    POLL_INTERVAL_MS = 10,
    WAIT_MAX_MS = 60000
};

/* --- one file --- */

struct worker_call {
    struct task task;
    struct job *job;
    struct repo_ref repo;
    const char *path;
    const unsigned char *sha256;
    const struct relisting *relisting; /* instead of `path` and `sha256` */
    struct buf *loaded;                /* if set, `path` is only read into this buffer */
    enum err err;
    struct why why;
    volatile bool done;
};

static void worker_call_back(struct task *task)
{
    container_of(task, struct worker_call, task)->done = true;
}

static void on_rebuilt(enum err err, const struct why *why, void *arg)
{
    struct worker_call *e = arg;

    e->err = err;
    e->why = *why;
    e->task.run = worker_call_back;
    loop_post(&e->job->worker.loop, &e->task);
}

static void on_loaded(enum err err, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct worker_call *e = arg;

    on_rebuilt(err ? err : buf_add(e->loaded, data, size), why, e);
}

static void worker_call_begin(struct task *task)
{
    struct worker_call *e = container_of(task, struct worker_call, task);
    const struct repo *repo = repo_ref_get(e->job->host->registry, &e->repo);

    if (!repo)
        on_rebuilt(OK, &(struct why){ "" }, e);
    else if (e->loaded)
        registry_load(e->job->host, repo, e->path, e->loaded->limit, on_loaded, e);
    else if (e->relisting)
        registry_relist(e->job->host, repo, e->relisting, on_rebuilt, e);
    else
        registry_rebuild(e->job->host, repo, e->path, e->sha256, on_rebuilt, e);
}

static void worker_call_run(struct worker_call *e, const char *repo, int64_t repo_id)
{
    e->repo.id = repo_id;
    snprintf(e->repo.name, sizeof e->repo.name, "%s", repo);
    e->task.run = worker_call_begin;
    e->done = false;
    loop_post(&e->job->host->loop, &e->task);
    loop_run_until(&e->job->worker.loop, &e->done);
}

/* Waits while the indexes of the whole repository are written (pantera/packages/suite.h), as long as that
 * advances. */
static enum err suites_wait(struct job *j, int64_t repo_id, struct why *why)
{
    struct index_queue_row first, before = { 0 };
    uint64_t moved_ms = clock_mono_ms();
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    while (!e && index_queue_list(j->worker.reader, &a, repo_id, 1, &first)) {
        if (!before.package || first.serial != before.serial || strcmp(first.package, before.package) != 0)
            moved_ms = clock_mono_ms();
        else if (clock_mono_ms() - moved_ms > WAIT_MAX_MS)
            break;
        before = first;
        job_pause(j, POLL_INTERVAL_MS);
        e = job_step(j, why);
    }
    arena_release(&a);
    return e;
}

/* *ret_done false: the file cannot be rebuilt. */
static enum err rebuild_user(struct job *j, const struct blob_user *user, const unsigned char sha256[32],
                             bool *ret_done, struct why *why)
{
    struct worker_call e = { .job = j, .path = user->path, .sha256 = sha256 };

    worker_call_run(&e, user->repo, user->repo_id);
    *ret_done = !e.err;
    if (e.err && e.err != ERR_NOT_IMPLEMENTED)
        log_error("jobs", "check: '%s/%s' cannot be rebuilt: %s", user->repo, user->path,
                  why_text(&e.why, e.err));
    return e.err ? job_step(j, why) : suites_wait(j, user->repo_id, why);
}

/* --- one object --- */

bool object_is_needed(struct job *j, const char *store, const struct bad_object *bad)
{
    struct arena a;
    const char *key;
    int64_t size;

    arena_init(&a);
    bool needed = blob_find(j->worker.reader, &a, store, bad->sha256, &key, &size) == OK &&
                  strcmp(strrchr(key, '/') + 1, bad->name) == 0;
    arena_release(&a);
    return needed;
}

/* Rebuilds the files of at most USERS rows. `tries` counts their attempts. *ret_more: call it again. */
static enum err rebuild_users(struct job *j, const char *store, const struct bad_object *bad, json_t *tries,
                              bool *ret_more, struct why *why)
{
    struct blob_user users[USERS];
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    *ret_more = false;
    unsigned count = blob_users(j->worker.reader, &a, store, bad->sha256, USERS, users);
    for (unsigned i = 0; i < count && !e && object_is_needed(j, store, bad); i++) {
        const char *name = arena_printf(&a, "%s/%s", users[i].repo, users[i].path);
        json_int_t tried = json_integer_value(json_object_get(tries, name));
        bool done = false;
        if (users[i].is_cache || tried == ATTEMPTS)
            continue;
        e = rebuild_user(j, &users[i], bad->sha256, &done, why);
        json_object_set_new(tries, name, json_integer(done ? tried + 1 : ATTEMPTS));
        *ret_more = *ret_more || done;
    }
    arena_release(&a);
    return e;
}

enum err rebuild_object(struct job *j, const char *store, const struct bad_object *bad, struct why *why)
{
    json_t *tries = json_object();
    bool more = true;
    enum err e = OK;

    while (more && !e)
        e = rebuild_users(j, store, bad, tries, &more, why);
    json_decref(tries);
    return e;
}

/* --- the records of rebuilds, by this job or by changes that met a lost index --- */

struct review {
    struct job *job;
    bool repairs; /* false: the check only reports */
    bool has_lost_objects;
    const char *repo;
    int64_t repo_id;
};
/* Sets *ret_is_settled if later checks do not need the record. */
typedef enum err record_fn(const struct review *r, const struct artifact_row *row, bool *ret_is_settled,
                           struct why *why);

static enum err note_report(const struct review *r, const struct artifact_row *row, bool *ret_is_settled,
                            struct why *why)
{
    json_t *notes = json_object_get(r->job->progress, "notes");

    log_warn("jobs", "check: the index of '%s/%s' was rebuilt: %s", r->repo, row->name, row->version);
    job_add(r->job, "incomplete", 1);
    if (!notes)
        json_object_set_new(r->job->progress, "notes", notes = json_array());
    if (json_array_size(notes) < NOTES_SHOWN)
        json_array_append_new(notes, json_pack("{s:s, s:s, s:s}", "repository", r->repo, "package", row->name,
                                               "note", row->version));
    *ret_is_settled = true;
    return OK;
}

/* Lists the file of one REBUILD_UNLISTED record. ERR_AGAIN from the worker means that the index still
 * lacks the file. */
static enum err file_relist(const struct review *r, const struct artifact_row *row, bool *ret_is_settled,
                            struct why *why)
{
    const struct relisting order = { .index = row->name, .file = row->version, .is_dry_run = !r->repairs };
    struct worker_call call = { .job = r->job, .relisting = &order, .err = ERR_AGAIN };

    for (unsigned left = r->repairs ? ATTEMPTS : 1; left && call.err == ERR_AGAIN; left--)
        worker_call_run(&call, r->repo, r->repo_id);
    *ret_is_settled = call.err == OK;
    if (call.err == OK)
        return suites_wait(r->job, r->repo_id, why);
    if (call.err == ERR_DIGEST_MISMATCH && r->has_lost_objects) /* The check has failed for that already. */
        return OK;
    job_lose(r->job, "the index entry of %s/%s (%s)", r->repo, order.file,
             call.err == ERR_AGAIN ? "run `pantera check --repair`" : why_text(&call.why, call.err));
    return OK;
}

static enum err records_review(const struct review *r, const char *folder, record_fn *review, struct why *why)
{
    struct meta_reader *reader = r->job->worker.reader;
    struct artifact_file file = { .path = folder };
    struct artifact_row row;
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    while (!e && artifact_files(reader, &a, r->repo_id, file.path, 1, &file) &&
           strncmp(file.path, folder, strlen(folder)) == 0) {
        bool is_settled = false;
        /* In a repository of plain files, the folder can be a user's. */
        if (artifact_get(reader, &a, r->repo_id, file.path, &row) || !row.hidden || row.size)
            continue;
        e = review(r, &row, &is_settled, why);
        e = e ? e : job_step(r->job, why);
        if (!e && is_settled && r->repairs)
            e = job_propose(r->job, "artifact.delete",
                            json_pack("{s:I, s:s}", "repo_id", (json_int_t)r->repo_id, "path", file.path),
                            NULL, why);
    }
    arena_release(&a);
    return e == ERR_NOT_FOUND ? OK : e;
}

/* --- files that were left out without a record, as up to 0.5.0 --- */

/* Returns the paths that the index lists, as the keys of a new object. NULL: the index cannot be read. */
static json_t *listed_files(const struct review *r, const struct package_model *model, const char *package)
{
    struct releases all;
    struct arena a;
    struct buf text;

    arena_init(&a);
    buf_init(&text, model->limit);
    struct worker_call call = { .job = r->job, .path = model->path(&a, package), .loaded = &text };
    worker_call_run(&call, r->repo, r->repo_id);
    enum err e = call.err == ERR_NOT_FOUND ? OK : call.err;
    if (e == OK) {
        budget_begin_waiting(text.length);
        e = package_read_releases(model, &a, package, text.length ? text.data : NULL, text.length, &all,
                                  &call.why);
        e = budget_end(e, "the index", &call.why);
    }
    json_t *listed = e == OK ? json_object() : NULL;
    for (unsigned i = 0; listed && i < all.count; i++)
        for (unsigned f = 0; f < all.list[i].file_count; f++)
            json_object_set_new(listed, all.list[i].files[f].path, json_true());
    buf_free(&text);
    arena_release(&a);
    return listed;
}

/* Indexes do not name every file, so only a replay shows that an entry is missing. The file is not listed
 * automatically, because an interrupted deletion leaves the same state. */
static void unlisted_report(const struct review *r, const char *index, const char *path)
{
    const struct relisting order = { .index = index, .file = path, .is_dry_run = true };
    struct worker_call call = { .job = r->job, .relisting = &order };

    worker_call_run(&call, r->repo, r->repo_id);
    if (call.err == ERR_AGAIN)
        job_lose(
            r->job,
            "the index entry of %s/%s (upload the file again to add it to the index, or delete the file)",
            r->repo, path);
}

/* The files of a package follow each other, so each index is usually read once. */
static enum err unlisted_find(const struct review *r, const char *type, struct why *why)
{
    const struct package_model *model = package_model(type);
    struct meta_reader *reader = r->job->worker.reader;
    char after[LIMIT_PATH + 1] = "", last_index[LIMIT_PATH + 1] = "";
    json_t *listed = NULL;
    enum err e = OK;

    for (bool more = model_has_document(model); more && e == OK; e = job_step(r->job, why)) {
        struct artifact_file file;
        struct artifact_row row;
        struct arena a;

        arena_init(&a);
        more = artifact_files(reader, &a, r->repo_id, after, 1, &file) > 0;
        if (more)
            snprintf(after, sizeof after, "%s", file.path);
        if (more && artifact_get(reader, &a, r->repo_id, file.path, &row) == OK && !row.hidden) {
            const char *package = package_at(reader, &a, r->repo_id, model, file.path);
            package = package ? package : package_key(&a, type, row.name);
            const char *index = model->path(&a, package);
            if (strcmp(index, last_index) != 0) {
                json_decref(listed);
                listed = listed_files(r, model, package);
                snprintf(last_index, sizeof last_index, "%s", index);
            }
            if (listed && !json_object_get(listed, file.path))
                unlisted_report(r, index, file.path);
        }
        arena_release(&a);
    }
    json_decref(listed);
    return e;
}

/* --- all repositories --- */

static enum err repository_review(struct review *r, const char *name, struct why *why)
{
    struct repository_row repository;
    struct arena a;

    arena_init(&a);
    bool exists = repository_get(r->job->worker.reader, &a, name, &repository) == OK;
    const char *type = exists ? arena_strdup(&r->job->arena, repository.type) : NULL;
    arena_release(&a);
    if (!exists)
        return OK;
    r->repo = name;
    r->repo_id = repository.id;
    enum err e = records_review(r, REBUILD_UNLISTED "/", file_relist, why);
    if (e == OK && r->repairs)
        e = unlisted_find(r, type, why);
    return e ? e : records_review(r, REBUILD_NOTES "/", note_report, why);
}

static void hosted_add(const char *name, const char *type, void *names)
{
    if (!type_is_proxy(type))
        json_array_append_new(names, json_string(name));
}

enum err rebuilds_review(struct job *j, bool repairs, struct why *why)
{
    struct review review = { .job = j, .repairs = repairs, .has_lost_objects = job_lost(j) > 0 };
    json_t *names = json_array();
    enum err e = OK;

    repository_each(j->worker.reader, NULL, NULL, hosted_add, names);
    for (size_t i = 0; i < json_array_size(names) && !e; i++)
        e = repository_review(&review, json_string_value(json_array_get(names, i)), why);
    json_decref(names);
    return e;
}
