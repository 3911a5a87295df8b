/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the jobs that wait, each on its own thread, while this node leads; reports their progress and
 * their end. */
#include "pantera/jobs.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/crash.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/cluster/quarantine.h"
#include "pantera/cluster/upgrade_backup.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/secret.h"
#include "pantera/registry/ledger.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/backup/upgrade/upgrade.h"
#include "src/jobs/job.h"

enum {
    REPORT_EVERY_MS = 1000,
    QUARANTINE_REPORT_MS = 60000,
    LOST_NAMED = 20,
    LOST_NAMED_BY_RESTORE = 1000,
    WARNINGS_KEPT = 20,
    WARNING_BYTES = 1024
};

static const struct kind {
    const char *name;
    job_fn *run;
    const char *suspect; /* if it crashes */
} kinds[] = {
#define JOB(name) { #name, job_##name, "the " #name " job" },
#include "src/jobs/jobs.def"
#undef JOB
    /* These get a thread like a job, but have no row. */
    { "upgrade_backup", job_upgrade_backup, "the backup before the upgrade" },
    { "shipping", job_ship, "the continuous backup" },
};
enum { KINDS = sizeof kinds / sizeof *kinds, UPGRADE_BACKUP = KINDS - 2, SHIPPER = KINDS - 1 };
enum { KINDS_WITH_ROW = UPGRADE_BACKUP };

static struct {
    atomic_bool running[KINDS];
} jobs;

bool jobs_idle(void)
{
    for (unsigned i = 0; i < KINDS; i++)
        if (atomic_load(&jobs.running[i]))
            return false;
    return previews_idle() && collector_idle();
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

static void on_flushed(void *done)
{
    *(volatile bool *)done = true;
}

void job_notes_flush(struct job *j)
{
    bool done = false;

    ledger_flush(&j->worker, on_flushed, &done);
    loop_run_until(&j->worker.loop, &done);
}

static enum err leadership_confirm(const struct job *j, struct why *why)
{
    return cluster_is_leader(j->worker.cluster)
               ? OK
               : fail(why, ERR_CANCELED, "this node is no longer the leader");
}

enum err job_confirm(struct job *j, struct why *why)
{
    if (!job_has_row(j))
        return leadership_confirm(j, why);
    enum err e = job_propose(
        j, "job.step",
        json_pack("{s:I, s:s, s:O}", "id", (json_int_t)j->id, "run", j->run, "progress", j->progress), NULL,
        why);

    j->reported_ms = clock_mono_ms();
    if (e == ERR_CONFLICT || !cluster_is_leader(j->worker.cluster))
        j->lost = true;
    return j->lost ? fail(why, ERR_CANCELED, "job %lld was canceled, or is running on another node",
                          (long long)j->id)
                   : e;
}

enum err job_step(struct job *j, struct why *why)
{
    struct why ignored;

    if (!job_has_row(j))
        return leadership_confirm(j, why);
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

/* --- warnings and losses --- */

void job_warn(struct job *j, const char *fmt, ...)
{
    json_t *warnings = json_object_get(j->progress, "warnings");
    char text[WARNING_BYTES];
    va_list args;

    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (json_has_text(warnings, text))
        return;
    log_warn("jobs", "%s (job %lld): %s", j->kind, (long long)j->id, text);
    if (!j->progress) /* The shipper has no row. */
        return;
    if (!warnings)
        json_object_set_new(j->progress, "warnings", warnings = json_array());
    if (json_array_size(warnings) < WARNINGS_KEPT)
        json_array_append_new(warnings, json_text_foreign(text, strlen(text)));
    else if (json_array_size(warnings) == WARNINGS_KEPT)
        json_array_append_new(warnings, json_string("see the leader's log for more warnings"));
}

void job_lose_spare(struct job *j, struct meta_reader *metadata, const char *key)
{
    const char *user = object_deleted_user(metadata, &j->arena, key), *file = user ? user : key;

    if (json_array_size(json_object_get(j->progress, "warnings")) < WARNINGS_KEPT / 2) {
        job_warn(j, "the content of %s is lost, so it can no longer be restored", file);
        return;
    }
    log_warn("jobs", "%s (job %lld): the content of %s is lost", j->kind, (long long)j->id, file);
    job_warn(j, "more deleted files are lost; the leader's log lists them");
}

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
    /* After a restore, the operator has to get each of these files from somewhere else. */
    if (json_array_size(names) < (strcmp(j->kind, "restore") == 0 ? LOST_NAMED_BY_RESTORE : LOST_NAMED))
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
        strbuf_printf(&text, "; see the leader's log for the full list");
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
        log_info("jobs", "%s (job %lld) finished", j->kind, (long long)j->id);
    (void)job_propose(j, "job.end", args, NULL, NULL); /* if it fails, the job runs again */
}

static enum err kind_run(const struct kind *kind, struct job *j, struct why *why)
{
    enum err e = quarantine_refuses(j->worker.cluster, kind->suspect, why);

    if (e)
        return e;
    crash_watch(kind->suspect);
    crash_if_planted("job", kind->name);
    e = kind->run(j, why);
    crash_watch(NULL);
    return e;
}

static void job_perform(struct job *j, const struct kind *kind)
{
    struct why why = { "" };
    enum err e = job_propose(j, "job.run", json_pack("{s:I, s:s}", "id", (json_int_t)j->id, "run", j->run),
                             NULL, &why);

    if (e)
        return;
    log_info("jobs", "%s (job %lld) started", j->kind, (long long)j->id);
    j->reported_ms = clock_mono_ms();
    e = load(j, &why) ? kind_run(kind, j, &why) : ERR_INTERNAL;
    if (j->lost)
        log_warn("jobs",
                 "%s (job %lld) stopped on this node: it was canceled, or another node is now the leader",
                 j->kind, (long long)j->id);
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
    else if (kind >= KINDS_WITH_ROW)
        (void)kind_run(&kinds[kind], j, &why);
    else
        job_perform(j, &kinds[kind]);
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

static void begin(struct worker *host, unsigned kind, int64_t id)
{
    struct start *start = calloc(1, sizeof *start);
    struct job *j = calloc(1, sizeof *j);
    pthread_attr_t detached;
    pthread_t thread;

    check(start && j);
    arena_init(&j->arena);
    j->worker.config = host->config;
    j->worker.cluster = host->cluster;
    j->host = host;
    j->id = id;
    j->kind = kinds[kind].name;
    if (kind < KINDS_WITH_ROW)
        random_hex(j->run, 16);
    *start = (struct start){ j, kind };
    atomic_store(&jobs.running[kind], true);
    pthread_attr_init(&detached);
    pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
    check(pthread_create(&thread, &detached, thread_main, start) == 0);
    pthread_attr_destroy(&detached);
}

/* --- periodic work --- */

static void upgrade_backup_begin(struct worker *w)
{
    static uint64_t next_report_ms;
    struct why why;

    if (atomic_load(&jobs.running[UPGRADE_BACKUP]) || !upgrade_backup_is_due(w))
        return;
    if (quarantine_refuses(w->cluster, kinds[UPGRADE_BACKUP].suspect, &why) == OK) {
        begin(w, UPGRADE_BACKUP, 0);
    } else if (clock_mono_ms() >= next_report_ms) {
        upgrade_backup_failed(w->cluster, why.text);
        next_report_ms = clock_mono_ms() + QUARANTINE_REPORT_MS;
    }
}

void jobs_run_waiting(struct periodic_run *run)
{
    struct job_row row;

    upgrade_backup_begin(run->worker);
    for (unsigned i = 0; i < KINDS_WITH_ROW; i++)
        if (!atomic_load(&jobs.running[i]) &&
            job_active(run->worker->reader, &run->arena, kinds[i].name, &row) == OK)
            begin(run->worker, i, row.id);
    periodic_done(run);
}

/* The shipper waits for its storage on a thread of its own, so the row takes its outcome from the shipper's
 * last report. */
void shipping_supervise(struct periodic_run *run)
{
    struct cluster *cluster = run->worker->cluster;
    struct shipping_report last;
    struct why why;
    bool is_due = shipping_tick(run->worker, atomic_load(&jobs.running[SHIPPER]));

    if (quarantine_refuses(cluster, kinds[SHIPPER].suspect, &why) != OK) {
        periodic_fail(run, ERR_INTERNAL, &why);
        return;
    }
    if (is_due)
        begin(run->worker, SHIPPER, 0);
    outbox_status(cluster, &last);
    if (!cluster_is_leader(cluster) || last.state == SHIPPING_STARTING)
        periodic_skip(run);
    else if (last.state == SHIPPING_FAILING || last.state == SHIPPING_FOREIGN_LOG)
        periodic_fail(run, ERR_IO, &last.problem);
    else
        periodic_done(run);
}
