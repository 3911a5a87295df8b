/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the descriptor of a blocked version is itself the package, as a parent POM is. The format
 * reads the file in the sandbox, and the warm entry keeps the answer. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/work.h"
#include "pantera/http/record.h"
#include "pantera/registry/stage.h"
#include "pantera/sandbox.h"
#include "pantera/registry/task.h"
#include "src/registry/internal.h"

#define DESCRIPTOR_MAX MIB(16)

struct descriptor_call {
    const char *type, *path, *data;
    size_t size;
    bool is_package;
};

struct descriptor_check {
    struct request_task task;
    struct work work;
    const char *repo;
    struct warm_entry *entry;
    struct descriptor_call call;
    enum err err;
    void (*done)(void *arg);
    void *arg;
};

static void descriptor_arguments(struct parcel *p, void *arg)
{
    struct descriptor_call *call = arg;

    parcel_text(p, &call->type);
    parcel_text(p, &call->path);
    parcel_bytes(p, &call->data, &call->size);
}

static enum err descriptor_read(void *arg, struct why *why)
{
    struct descriptor_call *call = arg;

    budget_begin(call->size);
    call->is_package = type_rules(call->type)->descriptor_is_package(call->path, call->data, call->size);
    return budget_end(OK, "the descriptor", why);
}

static void descriptor_results(struct parcel *p, void *arg, enum err e)
{
    parcel_bool(p, &((struct descriptor_call *)arg)->is_package);
}

static const struct sandbox_job descriptor_job = {
    .name = "descriptor",
    .call_size = sizeof(struct descriptor_call),
    .result_most = KIB(4),
    .arguments = descriptor_arguments,
    .run = descriptor_read,
    .results = descriptor_results,
};

static void descriptor_run(struct work *work)
{
    struct descriptor_check *c = container_of(work, struct descriptor_check, work);
    const struct sandbox_order order = { .repo = c->repo,
                                         .file = c->call.path,
                                         .arena = &c->task.arena,
                                         .input_bytes = c->call.size,
                                         .content = c->call.data,
                                         .content_size = c->call.size,
                                         .blame = ERR_BAD_REQUEST };
    struct why why;

    c->err = sandbox_run(&descriptor_job, &c->call, &order, &why);
}

static void descriptor_end(struct work *work)
{
    struct descriptor_check *c = container_of(work, struct descriptor_check, work);

    if (c->err == OK)
        c->entry->descriptor = c->call.is_package ? DESCRIPTOR_IS_PACKAGE : DESCRIPTOR_OF_LIBRARY;
    if (c->task.req)
        c->done(c->arg);
    warm_release(c->entry);
    task_free(&c->task);
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct descriptor_check *c = arg;

    c->err = e == OK && digests_differ(digests, &c->entry->row.digests) ? ERR_CONFLICT : e;
    if (c->err != OK) {
        descriptor_end(&c->work);
        return;
    }
    c->call.data = arena_memdup(&c->task.arena, data ? data : "", size + 1);
    c->call.size = size;
    record_wait(c->task.req, WAIT_SANDBOX);
    work_submit_parser(WORK_INDEXES, (struct work_input){ .parsed = size }, &c->work, &c->task.worker->loop,
                       descriptor_run, descriptor_end);
}

void descriptor_check(struct http_request *req, const struct repo *repo, struct warm_entry *entry,
                      void (*done)(void *arg), void *arg)
{
    if (!type_rules(repo->type)->descriptor_is_package)
        entry->descriptor = DESCRIPTOR_OF_LIBRARY;
    if (entry->descriptor != DESCRIPTOR_UNREAD) {
        done(arg);
        return;
    }
    struct descriptor_check *c = task_new(sizeof *c, req, NULL);
    c->repo = arena_strdup(&c->task.arena, repo->name);
    c->entry = entry;
    c->call =
        (struct descriptor_call){ .type = arena_strdup(&c->task.arena, repo->type), .path = entry->path };
    c->done = done;
    c->arg = arg;
    entry->refs++;
    registry_load(c->task.worker, repo, entry->path, DESCRIPTOR_MAX, on_loaded, c);
}
