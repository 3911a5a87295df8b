/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the versions that the retention rules of the repositories name, unless they are in use (verdict.h).
 *
 * This thread decides what goes. A worker deletes it, with the code of a client's DELETE, so that the indexes
 * of every format stay right:  errand → begin (worker) → format_remove → removed → over (worker) → back */
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/time.h"
#include "src/jobs/retention/verdict.h"

enum { PACKAGES_AT_ONCE = 1000 };

/* --- one file --- */

struct errand {
    struct task task;
    struct job *job;
    struct http_listener_options listener; /* names the worker for the request */
    struct http_request *req;
    struct repo_ref repo;
    const char *path;
    enum err err;
    struct why why;
    volatile bool done;
};

static void errand_back(struct task *task)
{
    container_of(task, struct errand, task)->done = true;
}

static void errand_over(struct task *task)
{
    struct errand *e = container_of(task, struct errand, task);

    if (e->req)
        http_own_end(e->req);
    e->task.run = errand_back;
    loop_post(&e->job->worker.loop, &e->task);
}

/* The caller may still use the request, so it ends in a task. */
static void errand_end(struct errand *e, enum err err, const struct why *why)
{
    e->err = err;
    if (err && why)
        e->why = *why;
    e->task.run = errand_over;
    loop_post(&e->job->host->loop, &e->task);
}

static void on_removed(struct http_request *req, enum err err, const struct why *why)
{
    errand_end(container_of(req->listener, struct errand, listener), err, why);
}

static void errand_begin(struct task *task)
{
    struct errand *e = container_of(task, struct errand, task);
    struct worker *w = e->job->host;
    const struct repo *repo = repo_ref_get(w->registry, &e->repo);
    char id[33];

    if (!repo) {
        errand_end(e, ERR_NOT_FOUND, NULL);
        return;
    }
    snprintf(id, sizeof id, "retention-%lld", (long long)e->job->id); /* for the audit log */
    e->listener.context = w;
    e->req = http_own_request(w->http, &e->listener, id);
    format_remove(e->req, repo, e->path, false, on_removed);
}

static enum err delete_file(struct job *j, const struct retention *t, const char *path, struct why *why)
{
    struct errand e = { .job = j, .repo.id = t->repo_id, .path = path, .task.run = errand_begin };

    snprintf(e.repo.name, sizeof e.repo.name, "%s", t->repo);
    loop_post(&j->host->loop, &e.task);
    loop_run_until(&j->worker.loop, &e.done);
    *why = e.why;
    return e.err;
}

/* --- one repository --- */

struct run {
    struct job *job;
    const struct retention *rules;
    int64_t now_ms;
    struct judge judge;
    bool waiting; /* a version stays for a reason that can end without a change of its files */
    unsigned failed;
    struct why why; /* of the last failure */
    bool stopped;   /* the repository has other rules now, or is read-only */
};

/* People can change the rules, or forbid changes, while the job runs. */
static bool may_continue(const struct run *r, struct arena *a)
{
    struct meta_reader *reader = r->job->worker.reader;
    const struct retention *now = retention_of(reader, a, r->rules->repo);
    struct why ignored;

    return now && now->repo_id == r->rules->repo_id && strcmp(now->text, r->rules->text) == 0 &&
           !read_only_check(reader, r->rules->repo_id, &ignored);
}

static void failure_note(struct run *r, const char *what, enum err e, const struct why *why)
{
    log_warn("jobs", "retention can't delete '%s' of repository '%s': %s", what, r->rules->repo,
             why_text(why, e));
    fail(&r->why, e, "%s", why_text(why, e));
    r->failed++;
}

static bool file_exists(const struct run *r, const char *path)
{
    struct artifact_row row;
    struct arena a;

    arena_init(&a);
    bool exists = artifact_get(r->job->worker.reader, &a, r->rules->repo_id, path, &row) == OK;
    arena_release(&a);
    return exists;
}

/* The first file takes the others of its release along, if the format has an index of releases. */
static void delete_version(struct run *r, const struct verdict *v)
{
    struct why why = { "" };
    bool holds = false;
    enum err e = verdict_confirm(&r->judge, v, &holds, &why);

    r->waiting = r->waiting || !holds;
    if (!e && !holds)
        return;
    if (!e)
        e = parts_release(r->job, r->rules, v->package, v->facts.path, &why);
    for (unsigned i = 0; i < v->file_count && !e; i++) {
        if (i > 0 && !file_exists(r, v->files[i]->path)) /* each deletion reads the package's document */
            continue;
        e = delete_file(r->job, r->rules, v->files[i]->path, &why);
        e = e == ERR_NOT_FOUND ? OK : e;
    }
    if (e) {
        failure_note(r, v->facts.path, e, &why);
        return;
    }
    job_add(r->job, v->build ? "builds" : "versions", 1);
    job_add(r->job, "bytes", v->bytes);
}

static enum err apply_to(struct run *r, const char *package, struct why *why)
{
    struct verdicts all = { 0 };
    struct why doubt = { "" };
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    r->stopped = r->stopped || !may_continue(r, &a);
    enum err unsure = r->stopped ? OK : verdicts_of(&r->judge, &a, package, &all, &doubt);
    if (unsure && unsure != ERR_CANCELED)
        failure_note(r, package, unsure, &doubt);
    r->waiting = r->waiting || all.waiting;
    for (unsigned i = 0; i < all.count && !e; i++)
        if (all.list[i].goes && !(e = job_step(r->job, why)))
            delete_version(r, &all.list[i]);
    arena_release(&a);
    unsure = e || r->stopped ? OK : parts_sweep(r->job, r->rules, package, r->now_ms, &doubt);
    if (unsure && unsure != ERR_CANCELED)
        failure_note(r, package, unsure, &doubt);
    return e ? e : job_step(r->job, why);
}

static enum err apply_to_all(struct run *r, struct why *why)
{
    const char *names[PACKAGES_AT_ONCE], *after = "";
    unsigned count = PACKAGES_AT_ONCE;
    struct arena page, next;
    enum err e = OK;

    arena_init(&page);
    while (count == PACKAGES_AT_ONCE && !e) {
        arena_init(&next);
        count = retention_packages(r->job->worker.reader, &next, r->rules, after, PACKAGES_AT_ONCE, names);
        arena_release(&page); /* `after` was there */
        page = next;
        for (unsigned i = 0; i < count && !e; i++)
            e = apply_to(r, names[i], why);
        after = count ? names[count - 1] : after;
    }
    arena_release(&page);
    return e;
}

static enum err apply_to_changed(struct run *r, int64_t since_ms, struct why *why)
{
    struct arena a;
    unsigned count;
    enum err e = OK;

    arena_init(&a);
    const char **names = retention_changed(r->job->worker.reader, &a, r->rules, since_ms, r->now_ms, &count);
    for (unsigned i = 0; i < count && !e; i++)
        e = apply_to(r, names[i], why);
    arena_release(&a);
    return e;
}

static enum err repository_run(struct run *r, struct why *why)
{
    struct meta_reader *reader = r->job->worker.reader;
    int64_t since_ms = retention_done(reader, r->rules, r->now_ms);
    struct why refusal;
    enum err e;

    r->stopped = r->waiting = false;
    if (read_only_check(reader, r->rules->repo_id, &refusal)) {
        log_info("jobs", "retention leaves repository '%s' as it is: %s", r->rules->repo, refusal.text);
        return OK;
    }
    if (json_is_true(json_object_get(r->job->args, "scheduled")) &&
        clock_wall_ms() < retention_waits_until(reader, r->rules->repo_id)) {
        log_info("jobs", "retention leaves repository '%s' as it is: its rules are less than a day old",
                 r->rules->repo);
        return OK;
    }
    for (unsigned i = 0; i < r->rules->warning_count; i++) {
        log_warn("jobs", "retention: %s", r->rules->warnings[i]);
        job_add(r->job, "suspended_rules", 1);
    }
    json_object_set_new(r->job->progress, "repository", json_string(r->rules->repo));
    judge_init(&r->judge, r->job, r->rules, r->now_ms);
    e = since_ms ? apply_to_changed(r, since_ms, why) : apply_to_all(r, why);
    judge_release(&r->judge);
    if (e || r->failed || r->stopped || r->waiting) /* the next run looks at these packages again */
        return e;
    return job_propose(r->job, "retention.done",
                       json_pack("{s:I, s:s, s:I}", "repo_id", (json_int_t)r->rules->repo_id, "rules",
                                 r->rules->text, "done_ms", (json_int_t)r->now_ms),
                       NULL, why);
}

/* --- all repositories --- */

struct repositories {
    struct arena *arena;
    const char **names;
    unsigned count;
};

static void repository_add(const char *name, const char *type, void *arg)
{
    struct repositories *all = arg;

    all->names = arena_grow(all->arena, all->names, all->count, sizeof *all->names);
    all->names[all->count++] = arena_strdup(all->arena, name);
}

enum err job_retention(struct job *j, struct why *why)
{
    struct run r = { .job = j, .now_ms = time_settled(j->worker.reader) };
    struct repositories all = { .arena = &j->arena };
    enum err e = OK;

    repository_each(j->worker.reader, NULL, NULL, repository_add, &all);
    for (unsigned i = 0; i < all.count && !e; i++) {
        struct arena a;
        unsigned failed = r.failed;
        arena_init(&a);
        r.failed = 0;
        r.rules = retention_of(j->worker.reader, &a, all.names[i]);
        if (r.rules)
            e = repository_run(&r, why);
        r.failed += failed;
        arena_release(&a);
    }
    json_object_del(j->progress, "repository");
    if (e || !r.failed)
        return e;
    return fail(why, ERR_UNAVAILABLE, "%u versions could not be deleted, the last one because: %.300s",
                r.failed, r.why.text);
}
