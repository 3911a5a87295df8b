/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the jobs that wait, each on its own thread, while this node leads; reports their progress and
 * their end. */
#include "pantera/jobs.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/secret.h"
#include "pantera/meta/upgrade.h"
#include "src/jobs/advisories/advisories.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/contents.h"
#include "src/jobs/job.h"

enum { LOOK_EVERY_MS = 250, REPORT_EVERY_MS = 1000, SCHEDULE_EVERY_MS = 60000, LOST_NAMED = 20 };

static const struct kind {
    const char *name;
    job_fn *run;
    int since;
} kinds[] = {
#define JOB(name, since) { #name, job_##name, since },
#include "src/jobs/jobs.def"
#undef JOB
    { "shipping", job_ship, 0 }, /* The shipper gets a thread like a job, but has no row. */
};
enum { KINDS = sizeof kinds / sizeof *kinds, SHIPPER = KINDS - 1 };

static struct {
    struct worker *worker;
    uv_timer_t timer;
    atomic_bool running[KINDS];
} jobs;

int job_kind_since(const char *name)
{
    for (unsigned i = 0; i < KINDS; i++)
        if (strcmp(kinds[i].name, name) == 0)
            return kinds[i].since;
    return 0;
}

bool jobs_idle(void)
{
    for (unsigned i = 0; i < KINDS; i++)
        if (atomic_load(&jobs.running[i]))
            return false;
    return previews_idle() && matcher_idle() && contents_idle();
}

/* --- proposals --- */

struct errand {
    struct proposal proposal;
    volatile bool done;
};

static void on_proposed(struct proposal *p)
{
    container_of(p, struct errand, proposal)->done = true;
}

enum err job_propose(struct job *j, const char *op, json_t *args, json_t **ret_result, struct why *why)
{
    struct errand e = { .proposal = {
                            .op = op, .args = args, .home = &j->worker.loop, .on_done = on_proposed } };

    check(args != NULL);
    cluster_propose(j->worker.cluster, &e.proposal);
    loop_run_until(&j->worker.loop, &e.done);
    if (ret_result)
        *ret_result = e.proposal.result;
    else
        json_decref(e.proposal.result);
    if (e.proposal.err && why)
        *why = e.proposal.why;
    return e.proposal.err;
}

enum err job_confirm(struct job *j, struct why *why)
{
    enum err e = job_propose(
        j, "job.step",
        json_pack("{s:I, s:s, s:O}", "id", (json_int_t)j->id, "run", j->run, "progress", j->progress), NULL,
        why);

    j->reported_ms = clock_mono_ms();
    if (e == ERR_CONFLICT || !cluster_is_leader(j->worker.cluster))
        j->lost = true;
    return j->lost
               ? fail(why, ERR_CANCELED, "job %lld was canceled, or runs on another node", (long long)j->id)
               : e;
}

enum err job_step(struct job *j, struct why *why)
{
    struct why ignored;

    if (!j->lost && cluster_is_leader(j->worker.cluster) &&
        clock_mono_ms() - j->reported_ms < REPORT_EVERY_MS)
        return OK;
    return job_confirm(j, &ignored) == ERR_CANCELED ? fail(why, ERR_CANCELED, "%s", ignored.text) : OK;
}

/* A timer that is due at once fires before the loop polls. Without uv_stop, that poll would never end. */
static void on_pause_over(uv_timer_t *timer)
{
    *(volatile bool *)timer->data = true;
    uv_stop(timer->loop);
}

static void on_pause_closed(uv_handle_t *timer)
{
    *(volatile bool *)timer->data = true;
}

void job_pause(struct job *j, unsigned ms)
{
    volatile bool over = false, closed = false;
    uv_timer_t timer;

    check(uv_timer_init(&j->worker.loop.uv, &timer) == 0);
    timer.data = (void *)(uintptr_t)&over;
    check(uv_timer_start(&timer, on_pause_over, ms, 0) == 0);
    loop_run_until(&j->worker.loop, &over);
    timer.data = (void *)(uintptr_t)&closed;
    uv_close((uv_handle_t *)&timer, on_pause_closed);
    loop_run_until(&j->worker.loop, &closed);
}

void job_note(struct job *j, const char *name, int64_t value)
{
    json_object_set_new(j->progress, name, json_integer(value));
}

void job_add(struct job *j, const char *name, int64_t more)
{
    job_note(j, name, json_integer_value(json_object_get(j->progress, name)) + more);
}

/* --- losses --- */

void job_lose(struct job *j, const char *fmt, ...)
{
    json_t *names = json_object_get(j->progress, "lost_names");
    va_list args;

    va_start(args, fmt);
    json_t *name = json_vsprintf(fmt, args);
    va_end(args);
    job_add(j, "lost", 1);
    if (!name) /* not UTF-8 */
        return;
    log_error("jobs", "%s (job %lld): missing or damaged: %s", j->kind, (long long)j->id,
              json_string_value(name));
    if (!names)
        json_object_set_new(j->progress, "lost_names", names = json_array());
    if (json_array_size(names) < LOST_NAMED)
        json_array_append(names, name);
    json_decref(name);
}

int64_t job_lost(const struct job *j)
{
    return json_integer_value(json_object_get(j->progress, "lost"));
}

const char *job_losses(struct job *j)
{
    const json_t *names = json_object_get(j->progress, "lost_names"), *name;
    struct strbuf text = strbuf_in(&j->arena);
    size_t i;

    if (!job_lost(j))
        return NULL;
    strbuf_printf(&text, "%lld missing or damaged", (long long)job_lost(j));
    json_array_foreach (names, i, name)
        strbuf_printf(&text, "%s %s", i ? "," : ":", json_string_value(name));
    if (job_lost(j) > (int64_t)json_array_size(names))
        strbuf_printf(&text, "; the log of the leader names all of them");
    return text.text;
}

/* --- a job's thread --- */

struct start {
    struct job *job;
    unsigned kind;
};

/* False: the job has ended, or its row is unreadable. */
static bool load(struct job *j, struct why *why)
{
    struct job_row row;

    if (job_get(j->worker.reader, &j->arena, j->id, &row))
        return false;
    j->args = json_loads(row.args, 0, NULL);
    j->progress = json_loads(row.progress, 0, NULL);
    return j->args && j->progress &&
           secrets_unseal(&j->arena, cluster_seal_key(j->worker.cluster), JOB_AAD, j->args, why) == OK;
}

static void report_end(struct job *j, enum err e, const struct why *why)
{
    const char *losses = job_losses(j), *failure = e ? why_text(why, e) : losses;
    json_t *args = json_pack("{s:I, s:s, s:s, s:O}", "id", (json_int_t)j->id, "run", j->run, "state",
                             failure ? "failed" : "done", "progress", j->progress);

    if (e && losses)
        failure = arena_printf(&j->arena, "%s; %s", failure, losses);
    if (failure)
        json_object_set_new(args, "message", json_string(failure));
    if (failure)
        log_error("jobs", "%s (job %lld) failed: %s", j->kind, (long long)j->id, failure);
    else
        log_info("jobs", "%s (job %lld) is done", j->kind, (long long)j->id);
    (void)job_propose(j, "job.end", args, NULL, NULL); /* if it fails, the job runs again */
}

static void run(struct job *j, const struct kind *kind)
{
    struct why why = { "" };
    enum err e = job_propose(j, "job.run", json_pack("{s:I, s:s}", "id", (json_int_t)j->id, "run", j->run),
                             NULL, &why);

    if (e)
        return;
    log_info("jobs", "%s (job %lld) begins", j->kind, (long long)j->id);
    j->reported_ms = clock_mono_ms();
    e = load(j, &why) ? kind->run(j, &why) : ERR_INTERNAL;
    if (j->lost)
        log_warn("jobs", "%s (job %lld) stops on this node: it was canceled, or another node leads", j->kind,
                 (long long)j->id);
    else
        report_end(j, e, &why);
}

static void *thread_main(void *arg)
{
    struct start *start = arg;
    struct job *j = start->job;
    unsigned kind = start->kind;
    struct why why = { "" };

    free(start);
    loop_init(&j->worker.loop, "job", -1);
    j->worker.client = client_new(&j->worker.loop);
    j->worker.reader = meta_reader_open(cluster_data_dir(j->worker.cluster), &why);
    if (!j->worker.reader)
        log_error("jobs", "%s: %s", j->kind, why.text);
    else if (kind == SHIPPER)
        (void)job_ship(j, &why);
    else
        run(j, &kinds[kind]);
    client_free(j->worker.client);
    meta_reader_close(j->worker.reader);
    loop_release(&j->worker.loop);
    json_decref(j->args);
    json_decref(j->progress);
    arena_release(&j->arena);
    free(j);
    atomic_store(&jobs.running[kind], false);
    return NULL;
}

static void begin(unsigned kind, int64_t id)
{
    struct start *start = calloc(1, sizeof *start);
    struct job *j = calloc(1, sizeof *j);
    pthread_attr_t detached;
    pthread_t thread;

    check(start && j);
    arena_init(&j->arena);
    j->worker.config = jobs.worker->config;
    j->worker.cluster = jobs.worker->cluster;
    j->host = jobs.worker;
    j->id = id;
    j->kind = kinds[kind].name;
    random_hex(j->run, 16);
    *start = (struct start){ j, kind };
    atomic_store(&jobs.running[kind], true);
    pthread_attr_init(&detached);
    pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
    check(pthread_create(&thread, &detached, thread_main, start) == 0);
    pthread_attr_destroy(&detached);
}

/* --- jobs that the leader starts by itself --- */

static void on_scheduled(struct proposal *p)
{
    if (p->err && p->err != ERR_CONFLICT) /* CONFLICT: somebody was faster */
        log_warn("jobs", "the job %s can't start: %s", (const char *)p->arg, why_text(&p->why, p->err));
    json_decref(p->result);
    free(p);
}

static void schedule_now(const char *kind)
{
    if (meta_reader_schema(jobs.worker->reader) < job_kind_since(kind))
        return;
    struct proposal *p = calloc(1, sizeof *p);
    check(p != NULL);
    *p = (struct proposal){ .op = "job.start",
                            .args = json_pack("{s:s, s:{s:b}}", "kind", kind, "args", "scheduled", true),
                            .home = &jobs.worker->loop,
                            .on_done = on_scheduled,
                            .arg = (void *)(uintptr_t)kind };
    cluster_propose(jobs.worker->cluster, p);
}

/* Starts the retention once a day, if a repository has rules for it. */
static void schedule(void)
{
    static uint64_t looked_ms; /* monotonic */
    struct meta_reader *r = jobs.worker->reader;

    if (looked_ms && clock_mono_ms() - looked_ms < SCHEDULE_EVERY_MS)
        return;
    looked_ms = clock_mono_ms();
    if (clock_wall_ms() - job_latest(r, "retention") < DAY_MS || !retention_wanted(r) || deletions_held(r))
        return;
    schedule_now("retention");
}

/* An upgrade needs its rewrites, so a job that failed or was canceled starts again after a pause. */
static void schedule_rewrite(struct arena *a)
{
    static uint64_t next_ms; /* monotonic */
    struct rewrite rewrite;

    if (clock_mono_ms() < next_ms || rewrite_oldest(jobs.worker->reader, a, &rewrite) != OK)
        return;
    next_ms = clock_mono_ms() + SCHEDULE_EVERY_MS;
    schedule_now("rewrite");
}

static void schedule_advisories(struct arena *a)
{
    static uint64_t next_ms; /* monotonic */
    struct job_row row;

    if (clock_mono_ms() < next_ms)
        return;
    next_ms = clock_mono_ms() + REPORT_EVERY_MS;
    if (advisory_sources_due(jobs.worker->reader, a) &&
        job_active(jobs.worker->reader, a, "advisories", &row) != OK)
        schedule_now("advisories");
}

static void on_timer(uv_timer_t *timer)
{
    struct job_row row;
    struct arena a;

    if (shipping_tick(jobs.worker, atomic_load(&jobs.running[SHIPPER])))
        begin(SHIPPER, 0);
    if (!cluster_is_leader(jobs.worker->cluster) || !cluster_current(jobs.worker->cluster))
        return;
    arena_init(&a);
    contents_tick(jobs.worker);
    schedule();
    schedule_rewrite(&a);
    schedule_advisories(&a);
    matcher_tick(jobs.worker);
    for (unsigned i = 0; i < SHIPPER; i++)
        if (!atomic_load(&jobs.running[i]) && job_active(jobs.worker->reader, &a, kinds[i].name, &row) == OK)
            begin(i, row.id);
    arena_release(&a);
}

void jobs_start(struct worker *w)
{
    jobs.worker = w;
    check(uv_timer_init(&w->loop.uv, &jobs.timer) == 0);
    check(uv_timer_start(&jobs.timer, on_timer, 0, LOOK_EVERY_MS) == 0);
}

void jobs_stop(void)
{
    if (jobs.worker)
        uv_close((uv_handle_t *)&jobs.timer, NULL);
    jobs.worker = NULL;
}
