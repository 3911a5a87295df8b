/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/about.c: reads the document in which a format stores what people want to know about a
 * package. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/http/tether.h"
#include "pantera/packages/package.h"
#include "pantera/sandbox.h"

struct asking {
    struct http_request *req; /* NULL: the client is gone */
    struct worker *worker;
    struct work work;
    struct arena arena;
    const struct package_about_kind *kind;
    const char *repo, *path;
    char *data;
    size_t size;
    struct package_about about;
    enum err err;
    struct why why;
    package_about_cb *done;
    void *arg;
};

/* The default: the engine's own document. The newest release describes the package. */
static enum err releases_about(struct package_about *ret, const char *data, size_t size, struct why *why)
{
    enum err e = releases_read(&ret->releases, data, size, why);

    if (!e && ret->releases.count)
        ret->summary = ret->releases.list[ret->releases.count - 1].summary;
    return e;
}

static const struct package_about_kind by_default = { releases_path, RELEASES_LIMIT, releases_about };

static void about_begin(struct asking *k)
{
    k->about = (struct package_about){ 0 };
    releases_init(&k->about.releases, &k->arena);
}

static void asking_end(struct asking *k)
{
    if (k->err && k->err != ERR_NOT_FOUND) {
        log_warn("packages", "%s: %s", k->path, k->why.text);
        about_begin(k);
    }
    if (k->req)
        k->done(k->req, &k->about, k->arg);
    free(k->data);
    arena_release(&k->arena);
    tether_free(k);
}

/* --- in the sandbox --- */

struct reading {
    const struct package_about_kind *kind;
    const char *data;
    size_t size;
    struct package_about about;
};

static void reading_arguments(struct parcel *p, void *call)
{
    struct reading *r = call;

    if (parcel_arrives(p))
        releases_init(&r->about.releases, parcel_arena(p));
    parcel_address(p, &r->kind);
    parcel_bytes(p, &r->data, &r->size);
}

static enum err reading_run(void *call, struct why *why)
{
    struct reading *r = call;

    budget_begin(r->size);
    return budget_end(r->kind->read(&r->about, r->data, r->size, why), "the stored index", why);
}

static void reading_results(struct parcel *p, void *call, enum err e)
{
    struct package_about *about = &((struct reading *)call)->about;
    struct releases *all = &about->releases;

    if (e)
        return;
    parcel_text_or_null(p, &about->summary);
    parcel_text_or_null(p, &about->readme);
    parcel_json(p, &about->tags);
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
    struct reading r = { k->kind, k->data, k->size, k->about };
    const struct sandbox_order order = { .repo = k->repo,
                                         .file = k->path,
                                         .arena = &k->arena,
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
    work_submit_index((struct work_input){ .parsed = size }, &k->work, &k->worker->loop, about_run, on_read);
}

void package_about(struct http_request *req, const struct repo *repo, const char *package,
                   const struct package_about_kind *kind, package_about_cb *done, void *arg)
{
    struct asking *k = tether_new(sizeof *k);

    arena_init(&k->arena);
    about_begin(k);
    k->worker = worker_of(req);
    k->kind = kind ? kind : &by_default;
    k->path = k->kind->path(&k->arena, package);
    k->repo = arena_strdup(&k->arena, repo->name);
    k->done = done;
    k->arg = arg;
    tether_tie(k, req, &k->req);
    registry_load(k->worker, repo, k->path, k->kind->limit, on_loaded, k);
}
