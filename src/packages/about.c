/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/about.c: reads the document in which a format stores what people want to know about a
 * package. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/http/record.h"
#include "pantera/packages/model.h"
#include "pantera/registry/task.h"
#include "pantera/sandbox.h"

struct asking {
    struct request_task task;
    struct work work;
    const struct package_model *model;
    const char *path;
    char *data;
    size_t size;
    struct releases about;
    enum err err;
    struct why why;
    package_about_cb *done;
    void *arg;
};

static void asking_end(struct asking *k)
{
    if (k->err && k->err != ERR_NOT_FOUND) {
        log_warn("packages", "%s: %s", k->path, k->why.text);
        releases_init(&k->about, &k->task.arena);
    }
    if (k->task.req)
        k->done(k->task.req, &k->about, k->arg);
    free(k->data);
    task_free(&k->task);
}

/* --- in the sandbox --- */

struct reading {
    const struct package_model *model;
    const char *data;
    size_t size;
    struct releases about;
};

static void reading_arguments(struct parcel *p, void *call)
{
    struct reading *r = call;

    if (parcel_arrives(p))
        releases_init(&r->about, parcel_arena(p));
    parcel_address(p, &r->model);
    parcel_text(p, &r->about.package);
    parcel_bool(p, &r->about.proxied);
    parcel_bytes(p, &r->data, &r->size);
}

static enum err reading_run(void *call, struct why *why)
{
    struct reading *r = call;

    budget_begin(r->size);
    return budget_end(r->model->read(&r->about, r->data, r->size, why), "the stored index", why);
}

static void reading_results(struct parcel *p, void *call, enum err e)
{
    struct releases *all = &((struct reading *)call)->about;

    if (e)
        return;
    parcel_text_or_null(p, &all->summary);
    parcel_text_or_null(p, &all->readme);
    parcel_json(p, &all->tags);
    parcel_list(p, &all->list, &all->count, sizeof *all->list);
    for (unsigned i = 0; i < all->count; i++) {
        parcel_text(p, &all->list[i].version);
        parcel_text_or_null(p, &all->list[i].reason);
        PARCEL_NUMBER(p, all->list[i].released_ms);
        PARCEL_BELOW(p, all->list[i].state, RELEASE_STATES);
    }
}

static const struct sandbox_job about_job = {
    .name = "about",
    .call_size = sizeof(struct reading),
    .result_most = MIB(256),
    .arguments = reading_arguments,
    .run = reading_run,
    .results = reading_results,
};

/* Pool thread. */
static void about_run(struct work *work)
{
    struct asking *k = container_of(work, struct asking, work);
    struct reading r = { k->model, k->data, k->size, k->about };
    const struct sandbox_order order = { .repo = k->task.repo.name,
                                         .file = k->path,
                                         .arena = &k->task.arena,
                                         .input_bytes = k->size,
                                         .content = k->data,
                                         .content_size = k->size,
                                         .blame = ERR_INTERNAL };

    k->err = sandbox_run(&about_job, &r, &order, &k->why);
    if (!k->err)
        k->about = r.about;
}

/* --- on the loop --- */

static void on_read(struct work *work)
{
    asking_end(container_of(work, struct asking, work));
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct asking *k = arg;

    (void)digests;
    if ((k->err = e)) {
        if (why)
            k->why = *why;
        asking_end(k);
        return;
    }
    k->data = malloc(size + 1);
    check(k->data != NULL);
    memcpy(k->data, data, size);
    k->data[size] = 0;
    k->size = size;
    record_wait(k->task.req, WAIT_SANDBOX);
    work_submit_parser(WORK_INDEXES, (struct work_input){ .parsed = size }, &k->work, &k->task.worker->loop,
                       about_run, on_read);
}

void package_about(struct http_request *req, const struct repo *repo, const char *package,
                   package_about_cb *done, void *arg)
{
    struct asking *k = task_new(sizeof *k, req, repo);

    releases_init(&k->about, &k->task.arena);
    k->about.package = arena_strdup(&k->task.arena, package);
    k->about.proxied = repository_kind(repo) == REPO_PROXY;
    k->model = package_model(repo->type);
    k->done = done;
    k->arg = arg;
    if (!model_has_package_documents(k->model)) {
        asking_end(k);
        return;
    }
    k->path = k->model->path(&k->task.arena, package);
    registry_load(k->task.worker, repo, k->path, k->model->limit, on_loaded, k);
}
