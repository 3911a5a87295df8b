/* SPDX-License-Identifier: Apache-2.0 */
/* Rows whose objects are missing from their store: somebody or a lifecycle rule deleted
 * them, or the metadata is older than the store. The log and a metric report each one that a request meets.
 * The next upload of the same bytes repairs it (stage.c). A proxy forgets its copy and fetches it again. An
 * index is rebuilt by the next change of its package, or by a check (mend.h). */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/registry/ledger.h"
#include "src/registry/internal.h"
#include "src/registry/proxy/unstored.h"

static atomic_ullong lost;

uint64_t objects_lost(void)
{
    return atomic_load(&lost);
}

enum err index_lost(const char *path, const char *store, struct why *why)
{
    return fail(why, ERR_IO,
                "the index '%.150s' is missing or damaged in storage '%.60s'; ask an administrator to run "
                "'pantera check --repair', which rebuilds it from the files",
                path, store);
}

enum err object_lost(const char *path, const char *store, const char *key, const struct why *reason,
                     struct why *why)
{
    atomic_fetch_add(&lost, 1);
    log_error("registry", "object %s is missing from storage '%s' (used by '%s'): %s", key, store,
              path ? path : "an older upload", reason->text);
    return fail(why, ERR_NOT_FOUND,
                "the content of '%.180s' is missing from storage '%.60s'; upload the file again, or ask an "
                "administrator to run 'pantera check --repair'",
                path ? path : key, store);
}

enum err object_damaged(const char *path, const char *store, struct why *why)
{
    return fail(why, ERR_IO,
                "the content of '%.100s' is damaged in storage '%.60s'; upload the file again, or ask an "
                "administrator to run 'pantera check --repair'",
                path ? path : "the upload", store);
}

/* --- copies of proxies --- */

struct forget {
    struct proposal proposal;
    void (*done)(void *arg);
    void *arg;
};

static void on_forgotten(struct proposal *p)
{
    struct forget *f = container_of(p, struct forget, proposal);

    json_decref(p->result);
    if (f->done)
        f->done(f->arg);
    free(f);
}

void copy_forget(struct worker *w, int64_t repo_id, const char *path, const char *key,
                 void (*done)(void *arg), void *arg)
{
    struct forget *f = calloc(1, sizeof *f);

    check(f != NULL);
    unstored_drop(repo_id, path);
    f->done = done;
    f->arg = arg;
    f->proposal = (struct proposal){
        .op = "artifact.delete",
        .home = &w->loop,
        .on_done = on_forgotten,
        .args = json_pack("{s:I, s:s, s:s}", "repo_id", (json_int_t)repo_id, "path", path, "key", key),
    };
    cluster_propose(w->cluster, &f->proposal);
}

/* --- registry_held: does the store still have the object? --- */

struct held {
    struct blob_check check;
    struct worker *worker;
    struct store *store;
    char *path;
    struct task task;
    enum err err;
    struct why why;
    registry_held_cb *done;
    void *arg;
};

static void held_end(struct held *h, enum err e, const struct why *why)
{
    if (h->store)
        store_unref(h->worker->registry, h->store);
    h->done(e, why, h->arg);
    free(h->path);
    free(h);
}

static void on_held(struct blob_check *check, enum err e, const struct why *why)
{
    struct held *h = check->arg;
    struct why text = *why;

    if (e == ERR_NOT_FOUND)
        e = object_lost(h->path, h->store->name, check->key, why, &text);
    else if (e == OK && object_is_bad(h->worker, check->key))
        e = fail(&text, ERR_NOT_FOUND, "the content of '%.200s' is damaged; upload the file again", h->path);
    held_end(h, e, &text);
}

static void on_unheld(struct task *task)
{
    struct held *h = container_of(task, struct held, task);

    held_end(h, h->err, &h->why);
}

void registry_held(struct worker *w, const struct repo *repo, const char *path, registry_held_cb *done,
                   void *arg)
{
    struct held *h = calloc(1, sizeof *h);
    struct artifact_row row;
    struct arena a;

    check(h != NULL);
    h->worker = w;
    h->path = strdup(path);
    h->done = done;
    h->arg = arg;
    arena_init(&a);
    if (artifact_get(w->reader, &a, repo->id, path, &row))
        h->err = fail(&h->why, ERR_NOT_FOUND, "'%.200s' not found", path);
    else
        h->err = store_ref(w->registry, row.store, &h->store, &h->why);
    if (h->err) {
        h->task.run = on_unheld;
        loop_post(&w->loop, &h->task);
    } else {
        blob_check(h->store->blobs, &h->check, row.key, row.size, on_held, h);
    }
    arena_release(&a);
}
