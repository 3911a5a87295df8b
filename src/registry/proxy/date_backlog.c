/* SPDX-License-Identifier: Apache-2.0 */
/* A backlog has several *lanes*. Each takes the next file, asks for its date, and is posted to the loop
 * again. The last lane that ends frees the backlog. */
#include "src/registry/proxy/date_backlog.h"

#include <pthread.h>
#include <stdlib.h>

#include "pantera/base/gen.h"
#include "pantera/base/text.h"
#include "src/registry/proxy/dates.h"

struct lane {
    struct task task;
    struct backlog *backlog;
};

struct backlog {
    struct backlog *next_backlog;
    uint64_t key;
    struct worker *worker;
    bool is_stopped; /* The worker's registry is gone. */
    struct arena arena;
    struct repo_ref repo;
    uint64_t caller;
    struct document_date *files;
    unsigned count, next, failures, running;
    struct lane lanes[CATALOG_AT_ONCE];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for the list */
static struct backlog *backlogs;

static uint64_t key_of(const struct source *s)
{
    return gen_artifact_hash(s->repo.id, s->document->path);
}

/* The link to the backlog, or the end of the list. The caller has the lock. */
static struct backlog **link_find(uint64_t key)
{
    struct backlog **link = &backlogs;

    while (*link && (*link)->key != key)
        link = &(*link)->next_backlog;
    return link;
}

bool date_backlog_exists(const struct source *s)
{
    pthread_mutex_lock(&lock);
    bool exists = *link_find(key_of(s)) != NULL;
    pthread_mutex_unlock(&lock);
    return exists;
}

/* NULL: another request has just begun one. */
static struct backlog *backlog_new(struct worker *w, uint64_t key)
{
    struct backlog *b = NULL;

    pthread_mutex_lock(&lock);
    struct backlog **link = link_find(key);
    if (!*link) {
        b = *link = calloc(1, sizeof *b);
        check(b != NULL);
        b->key = key;
        b->worker = w;
    }
    pthread_mutex_unlock(&lock);
    return b;
}

static void backlog_free(struct backlog *b)
{
    pthread_mutex_lock(&lock);
    *link_find(b->key) = b->next_backlog;
    pthread_mutex_unlock(&lock);
    arena_release(&b->arena);
    free(b);
}

static void on_date(int64_t released_ms, void *arg)
{
    struct lane *lane = arg;
    struct backlog *b = lane->backlog;

    b->failures = released_ms < 0 ? b->failures + 1 : 0;
    loop_post(&b->worker->loop, &lane->task);
}

/* If upstream stops answering, a later request begins again with the dates that are still missing. */
static void lane_run(struct task *task)
{
    struct lane *lane = container_of(task, struct lane, task);
    struct backlog *b = lane->backlog;
    const struct repo *proxy = b->is_stopped ? NULL : repo_ref_get(b->worker->registry, &b->repo);

    if (!proxy || b->next == b->count || b->failures >= CATALOG_AT_ONCE) {
        if (--b->running == 0)
            backlog_free(b);
        return;
    }
    const struct document_date *file = &b->files[b->next++];
    const char *url_path =
        percent_encode(&b->arena, file->remote_path ? file->remote_path : file->path, true);
    date_learn(b->worker, &b->arena, proxy, &(struct file_want){ .path = file->path, .url_path = url_path },
               b->caller, on_date, lane);
}

void date_backlog_start(const struct source *s, const struct document_date *dates, unsigned count)
{
    struct backlog *b = backlog_new(s->worker, key_of(s));

    if (!b)
        return;
    arena_init(&b->arena);
    b->repo = s->repo;
    b->caller = s->caller;
    b->files = arena_alloc(&b->arena, count * sizeof *b->files);
    for (unsigned i = 0; i < count; i++)
        if (dates[i].released_ms < 0)
            b->files[b->count++] = (struct document_date){ .path = arena_strdup(&b->arena, dates[i].path),
                                                           .remote_path = arena_strdup_or_null(
                                                               &b->arena, dates[i].remote_path) };
    for (struct lane *lane = b->lanes; lane < b->lanes + CATALOG_AT_ONCE; lane++) {
        *lane = (struct lane){ .task.run = lane_run, .backlog = b };
        b->running++;
        loop_post(&b->worker->loop, &lane->task);
    }
}

void date_backlogs_stop(const struct worker *w)
{
    pthread_mutex_lock(&lock);
    for (struct backlog *b = backlogs; b; b = b->next_backlog)
        if (b->worker == w)
            b->is_stopped = true;
    pthread_mutex_unlock(&lock);
}
