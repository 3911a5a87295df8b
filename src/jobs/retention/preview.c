/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the verdicts of retention for a request (pantera/jobs/retention_preview.h). A preview
 * has a thread and a loop as a job does, but no row. */
#include "pantera/jobs/retention_preview.h"

#include <pthread.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/http/tether.h"
#include "pantera/meta/time.h"
#include "src/jobs/retention/verdict.h"

enum { PREVIEWS_MOST = 8 };                                        /* of the process, at a time */
enum { PAGE_PACKAGES = 2000, PAGE_GOING = 500, PAGE_KEPT = 2000 }; /* a page ends after a whole package */

static atomic_uint running;

struct preview {
    struct job job;
    struct task back;
    struct http_request *req; /* NULL: the client is gone. Only for the worker's loop */
    atomic_bool abandoned;    /* the same for the preview's thread */
    const char *repo, *after;
    json_t *draft;
    bool all_kept;
    struct retention_page page;
    enum err err;
    struct why why;
    retention_page_cb *done;
};

bool previews_idle(void)
{
    return atomic_load(&running) == 0;
}

/* --- the preview's thread --- */

static json_t *verdict_json(const struct verdict *v)
{
    char changed[32], downloaded[32];

    return json_pack("{s:s, s:s, s:s*, s:s, s:I, s:I, s:s, s:s?, s:s}", "package", v->package, "version",
                     v->version, "build", v->build, "path", v->facts.path, "files", (json_int_t)v->file_count,
                     "size", (json_int_t)v->bytes, "changed", clock_rfc3339(v->facts.changed_ms, changed),
                     "downloaded",
                     v->facts.downloaded_ms ? clock_rfc3339(v->facts.downloaded_ms, downloaded) : NULL,
                     "reason", v->reason);
}

static void package_add(struct preview *p, struct judge *judge, const char *package)
{
    struct verdicts all;
    struct why ignored;
    struct arena a;

    arena_init(&a);
    (void)verdicts_of(judge, &a, package, &all, &ignored); /* the verdicts show a doubt as their reason */
    for (unsigned i = 0; i < all.count; i++) {
        const struct verdict *v = &all.list[i];
        if (v->goes || v->spared || p->all_kept)
            json_array_append_new(v->goes ? p->page.going : p->page.kept, verdict_json(v));
    }
    arena_release(&a);
}

static void page_fill(struct preview *p)
{
    struct meta_reader *reader = p->job.worker.reader;
    struct arena *a = &p->job.arena;
    const struct retention *rules = retention_with(reader, a, p->repo, p->draft);
    struct judge judge;
    unsigned done = 0;

    if (!rules)
        return;
    for (unsigned i = 0; i < rules->warning_count; i++)
        json_array_append_new(p->page.warnings, json_string(rules->warnings[i]));
    const char **names = arena_alloc(a, PAGE_PACKAGES * sizeof *names);
    unsigned count = retention_packages(reader, a, rules, p->after, PAGE_PACKAGES, names);
    judge_init(&judge, &p->job, rules, time_settled(reader));
    judge.abandoned = &p->abandoned;
    while (done < count && json_array_size(p->page.going) < PAGE_GOING &&
           json_array_size(p->page.kept) < PAGE_KEPT && !atomic_load(&p->abandoned))
        package_add(p, &judge, names[done++]);
    judge_release(&judge);
    if (done && (done < count || count == PAGE_PACKAGES))
        p->page.last = names[done - 1];
}

static void *thread_main(void *arg)
{
    struct preview *p = arg;
    struct worker *w = &p->job.worker;

    loop_init(&w->loop, "preview", -1);
    w->client = client_new(&w->loop);
    w->reader = meta_reader_open(cluster_data_dir(w->cluster), &p->why);
    if (w->reader)
        page_fill(p);
    else
        p->err = ERR_UNAVAILABLE;
    client_free(w->client);
    meta_reader_close(w->reader);
    loop_release(&w->loop);
    loop_post(&p->job.host->loop, &p->back);
    return NULL;
}

/* --- the worker's loop --- */

static void on_back(struct task *task)
{
    struct preview *p = container_of(task, struct preview, back);

    if (p->req)
        p->done(p->req, p->err, &p->why, &p->page);
    arena_release(&p->job.arena);
    tether_free(p);
    atomic_fetch_sub(&running, 1);
}

static void on_client_gone(void *preview)
{
    atomic_store(&((struct preview *)preview)->abandoned, true);
}

void retention_preview(struct http_request *req, const char *repo, const json_t *draft, const char *after,
                       bool all_kept, retention_page_cb *done)
{
    struct preview *p = tether_new(sizeof *p);
    struct arena *a = &p->job.arena;
    pthread_t thread;

    arena_init(a);
    p->job.host = worker_of(req);
    p->job.worker.config = p->job.host->config;
    p->job.worker.cluster = p->job.host->cluster;
    p->back.run = on_back;
    p->repo = arena_strdup(a, repo);
    p->after = arena_strdup(a, after);
    p->draft = draft ? json_in(a, json_deep_copy(draft)) : NULL;
    p->all_kept = all_kept;
    p->page = (struct retention_page){ .going = json_in(a, json_array()),
                                       .kept = json_in(a, json_array()),
                                       .warnings = json_in(a, json_array()) };
    p->done = done;
    (void)tether_tie_until(p, req, &p->req, on_client_gone);
    if (atomic_fetch_add(&running, 1) < PREVIEWS_MOST && pthread_create(&thread, NULL, thread_main, p) == 0) {
        pthread_detach(thread);
        return;
    }
    p->err = fail(&p->why, ERR_UNAVAILABLE, "too many previews of retention are running; try again");
    loop_post(&p->job.host->loop, &p->back);
}
