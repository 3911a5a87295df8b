/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the versions that the retention rules of the repositories name, unless they are in use (verdict.h),
 * and then the parts that no version needs (parts_plan.h), also in repositories without rules. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/time.h"
#include "src/jobs/retention/run.h"

enum { PACKAGES_AT_ONCE = 1000 };

/* --- one repository --- */

/* People can change the rules, or forbid changes, while the job runs. */
static bool may_continue(const struct run *r, struct arena *a)
{
    struct meta_reader *reader = r->job->worker.reader;
    const char *text = r->rules->text;
    const struct retention *now = (text ? retention_of : retention_without_rules)(reader, a, r->rules->repo);
    struct why ignored;

    return now && now->repo_id == r->rules->repo_id && (!text || strcmp(now->text, text) == 0) &&
           !read_only_check(reader, r->rules->repo_id, &ignored);
}

bool run_goes_on(struct run *r)
{
    struct arena a;

    arena_init(&a);
    r->stopped = judge_step(&r->judge, NULL) != OK || r->stopped || !may_continue(r, &a);
    arena_release(&a);
    return !r->stopped;
}

void run_fail(struct run *r, const char *what, enum err e, const struct why *why)
{
    if (e == ERR_CANCELED)
        return;
    log_warn("jobs", "retention cannot delete '%s' in repository '%s': %s", what, r->rules->repo,
             why_text(why, e));
    fail(&r->why, e, "%s", why_text(why, e));
    r->failed++;
}

const char *run_request_id(const struct run *r, struct arena *a)
{
    return arena_printf(a, "retention-%lld", (long long)r->job->id);
}

static void parts_collect_in(struct run *r, const char *package)
{
    parts_sweep(r, package);
}

static void apply_to(struct run *r, const char *package)
{
    struct verdicts all = { 0 };
    struct why doubt = { "" };
    struct arena a;

    arena_init(&a);
    enum err unsure = verdicts_of(&r->judge, &a, package, &all, &doubt);
    if (unsure)
        run_fail(r, package, unsure, &doubt);
    r->waiting = r->waiting || all.waiting;
    for (unsigned i = 0; i < all.count && !r->stopped; i++)
        if (all.list[i].goes)
            versions_add(r, &all.list[i]);
    arena_release(&a);
    if (!*r->rules->folder)
        return;
    versions_delete(r); /* their parts become free */
    if (!r->stopped)
        parts_sweep(r, package);
}

static unsigned packages_list(struct run *r, struct arena *a, bool marked, const char *after,
                              const char **ret)
{
    struct meta_reader *reader = r->job->worker.reader;

    if (marked)
        return retention_part_owners(reader, a, r->rules, RETENTION_MARKS, after, PACKAGES_AT_ONCE, ret);
    return retention_packages(reader, a, r->rules, after, PACKAGES_AT_ONCE, ret);
}

/* A client can delete all files of a package, and leave its marks. */
static void marks_sweep(struct run *r, const char *package)
{
    struct retention_part *parts;
    struct arena a;

    arena_init(&a);
    if (retention_parts(r->job->worker.reader, &a, r->rules, package, r->now_ms, &parts) == 0)
        parts_sweep(r, package);
    arena_release(&a);
}

static void packages_visit(struct run *r, const char *const *names, unsigned count,
                           void (*each)(struct run *r, const char *package))
{
    for (unsigned i = 0; i < count && run_goes_on(r); i++) {
        judge_expect(&r->judge, names + i, count - i);
        each(r, names[i]);
    }
    judge_expect(&r->judge, NULL, 0);
}

void run_packages_each(struct run *r, bool marked, void (*each)(struct run *r, const char *package))
{
    const char *names[PACKAGES_AT_ONCE], *after = "";
    unsigned count = PACKAGES_AT_ONCE;
    struct arena page, next;

    arena_init(&page);
    while (count == PACKAGES_AT_ONCE && !r->stopped) {
        arena_init(&next);
        count = packages_list(r, &next, marked, after, names);
        arena_release(&page); /* `after` was there */
        page = next;
        packages_visit(r, names, count, each);
        after = count ? names[count - 1] : after;
    }
    arena_release(&page);
}

static void apply_to_changed(struct run *r, int64_t since_ms)
{
    struct arena a;
    unsigned count;

    arena_init(&a);
    const char **names = retention_changed(r->job->worker.reader, &a, r->rules, since_ms, r->now_ms, &count);
    packages_visit(r, names, count, apply_to);
    arena_release(&a);
}

static void apply(struct run *r, int64_t since_ms)
{
    judge_init(&r->judge, r->job, r->rules, r->now_ms);
    arena_init(&r->batch.arena);
    if (since_ms)
        apply_to_changed(r, since_ms);
    else
        run_packages_each(r, false, r->rules->text ? apply_to : parts_collect_in);
    versions_delete(r);
    if (*r->rules->folder)
        run_packages_each(r, true, marks_sweep);
    arena_release(&r->batch.arena);
    judge_release(&r->judge);
}

/* The verdicts keep the images. This only tells the job's reader why. */
static void pause_note(struct run *r)
{
    if (!*type_versions(r->rules->type) || json_object_get(r->job->progress, "paused"))
        return;
    const char *pause = image_retention_pause(r->job->worker.reader, &r->job->arena).detail;
    if (!pause)
        return;
    log_warn("jobs", "%s", pause);
    json_object_set_new(r->job->progress, "paused", json_string(pause));
}

static enum err repository_run(struct run *r, struct why *why)
{
    struct meta_reader *reader = r->job->worker.reader;
    int64_t since_ms = r->rules->text ? retention_done(reader, r->rules, r->now_ms) : 0;
    struct why refusal;
    enum err e;

    r->stopped = r->waiting = false;
    if (read_only_check(reader, r->rules->repo_id, &refusal)) {
        log_info("jobs", "retention skipped repository '%s': %s", r->rules->repo, refusal.text);
        return OK;
    }
    if (r->rules->text && json_is_true(json_object_get(r->job->args, "scheduled")) &&
        clock_wall_ms() < retention_waits_until(reader, r->rules->repo_id)) {
        log_info("jobs",
                 "retention skipped repository '%s': its rules are less than a day old, or a recent upgrade "
                 "changed how they are applied",
                 r->rules->repo);
        return OK;
    }
    for (unsigned i = 0; i < r->rules->warning_count; i++) {
        log_warn("jobs", "retention: %s", r->rules->warnings[i]);
        job_add(r->job, "suspended_rules", 1);
    }
    json_object_set_new(r->job->progress, "repository", json_string(r->rules->repo));
    apply(r, since_ms);
    pause_note(r);
    if (r->stopped)
        r->unfinished = arena_strdup(&r->job->arena, r->rules->repo);
    e = job_step(r->job, why);
    if (e || r->failed || r->stopped || r->waiting) /* the next run looks at these packages again */
        return e;
    if (!r->rules->text)
        return OK;
    return job_propose(r->job, "retention.done",
                       json_pack("{s:b, s:I, s:s, s:I}", "background", true, "repo_id",
                                 (json_int_t)r->rules->repo_id, "rules", r->rules->text, "done_ms",
                                 (json_int_t)r->now_ms),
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
    const char *only = json_string_value(json_object_get(j->args, "only_repository"));
    struct repository_row row;
    enum err e = OK;

    if (only && repository_get(j->worker.reader, &j->arena, only, &row) != OK)
        return fail(why, ERR_NOT_FOUND, "repository '%s' no longer exists", only);
    if (only)
        repository_add(row.name, row.type, &all);
    else
        repository_each(j->worker.reader, NULL, NULL, repository_add, &all);
    for (unsigned i = 0; i < all.count && !e; i++) {
        struct arena a;
        unsigned failed = r.failed;
        arena_init(&a);
        r.failed = 0;
        r.rules = retention_in_effect(j->worker.reader, &a, all.names[i]);
        if (r.rules)
            e = repository_run(&r, why);
        r.failed += failed;
        arena_release(&a);
    }
    json_object_del(j->progress, "repository");
    if (e == OK && r.failed)
        return fail(why, ERR_UNAVAILABLE, "%u versions could not be deleted; last error: %.300s", r.failed,
                    r.why.text);
    if (e == OK && r.unfinished)
        return fail(
            why, ERR_CONFLICT,
            "the run stopped early in repository '%s', because it became read-only or its rules changed",
            r.unfinished);
    return e;
}
