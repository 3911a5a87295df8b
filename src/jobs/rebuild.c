/* SPDX-License-Identifier: Apache-2.0 */
/* Rebuilds the files that consist of a lost object, if the server derived them from other files
 * (pantera/registry/mend.h). A worker does the work, because only workers have the formats:
 *
 *   job → worker_call_begin (worker) → registry_rebuild → on_rebuilt (worker) → worker_call_back (job) */
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/index_queue.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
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

static void worker_call_begin(struct task *task)
{
    struct worker_call *e = container_of(task, struct worker_call, task);
    const struct repo *repo = repo_ref_get(e->job->host->registry, &e->repo);

    if (repo)
        registry_rebuild(e->job->host, repo, e->path, e->sha256, on_rebuilt, e);
    else
        on_rebuilt(OK, &(struct why){ "" }, e);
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
    struct worker_call e = { .job = j,
                             .repo.id = user->repo_id,
                             .path = user->path,
                             .sha256 = sha256,
                             .task.run = worker_call_begin };

    snprintf(e.repo.name, sizeof e.repo.name, "%s", user->repo);
    loop_post(&j->host->loop, &e.task);
    loop_run_until(&j->worker.loop, &e.done);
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
        if (type_is_proxy(users[i].type) || tried == ATTEMPTS)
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

/* --- what could not be recovered, by this job or by changes that met a lost index --- */

static void note_add(struct job *j, const char *repo, const struct artifact_row *row)
{
    json_t *notes = json_object_get(j->progress, "notes");

    log_warn("jobs", "check: the index of '%s/%s' was rebuilt: %s", repo, row->name, row->version);
    job_add(j, "incomplete", 1);
    if (!notes)
        json_object_set_new(j->progress, "notes", notes = json_array());
    if (json_array_size(notes) < NOTES_SHOWN)
        json_array_append_new(notes, json_pack("{s:s, s:s, s:s}", "repository", repo, "package", row->name,
                                               "note", row->version));
}

static enum err notes_of(struct job *j, const char *repo, bool clears, struct why *why)
{
    struct meta_reader *reader = j->worker.reader;
    struct artifact_file file = { .path = REBUILD_NOTES "/" };
    struct repository_row repository;
    struct artifact_row row;
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    bool exists = repository_get(reader, &a, repo, &repository) == OK;
    while (exists && !e && artifact_files(reader, &a, repository.id, file.path, 1, &file) &&
           strncmp(file.path, REBUILD_NOTES "/", strlen(REBUILD_NOTES "/")) == 0) {
        /* In a repository of plain files, the folder can be a user's. */
        if (artifact_get(reader, &a, repository.id, file.path, &row) || !row.hidden || row.size)
            continue;
        note_add(j, repo, &row);
        e = job_step(j, why);
        if (!e && clears)
            e = job_propose(j, "artifact.delete",
                            json_pack("{s:I, s:s}", "repo_id", (json_int_t)repository.id, "path", file.path),
                            NULL, why);
    }
    arena_release(&a);
    return e == ERR_NOT_FOUND ? OK : e;
}

static void hosted_add(const char *name, const char *type, void *names)
{
    if (!type_is_proxy(type))
        json_array_append_new(names, json_string(name));
}

enum err rebuild_notes(struct job *j, bool clears, struct why *why)
{
    json_t *names = json_array();
    enum err e = OK;

    repository_each(j->worker.reader, NULL, NULL, hosted_add, names);
    for (size_t i = 0; i < json_array_size(names) && !e; i++)
        e = notes_of(j, json_string_value(json_array_get(names, i)), clears, why);
    json_decref(names);
    return e;
}
