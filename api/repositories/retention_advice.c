/* SPDX-License-Identifier: Apache-2.0 */
/* Checks retention rules against the stored files before they are saved (api/advice.h). */
#include "api/advice.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/worker/task.h"

#define NOT_CHECKED "the retention rules were not compared with the stored files: %s"

struct rules_check {
    struct request_task task;
    struct work work;
    const char *repo, *type;
    json_t *rules, *warnings;
    void (*next)(struct http_request *req);
};

static void check_run(struct work *work)
{
    struct rules_check *c = container_of(work, struct rules_check, work);
    struct why why = { "" };
    struct meta_reader *reader = meta_reader_open(cluster_data_dir(c->task.worker->cluster), &why);

    if (reader)
        retention_advise(reader, &c->task.arena, c->repo, c->type, c->rules, c->warnings);
    else
        json_array_append_new(c->warnings, json_sprintf(NOT_CHECKED, why.text));
    meta_reader_close(reader);
}

static void on_checked(struct work *work)
{
    struct rules_check *c = container_of(work, struct rules_check, work);

    if (c->task.req) {
        reply_warn_each(c->task.req, c->warnings);
        c->next(c->task.req);
    }
    task_free(&c->task);
}

void advise_retention(struct http_request *req, const json_t *repo, void (*next)(struct http_request *req))
{
    const json_t *rules = json_object_get(repo, "retention");

    if (json_array_size(rules) == 0 || req->call->draft) {
        next(req);
        return;
    }
    if (!may_repo(req->principal, req->params[0], REPO_READ)) { /* The warnings would reveal names. */
        reply_warn(req, NOT_CHECKED, "that requires permission to read the repository");
        next(req);
        return;
    }
    struct rules_check *c = task_begin(sizeof *c, req, NULL);
    struct arena *a = &c->task.arena;
    c->repo = arena_strdup(a, req->params[0]);
    c->type = arena_strdup(a, json_get_text(repo, "type"));
    c->rules = json_in(a, json_deep_copy(rules));
    c->warnings = json_in(a, json_array());
    c->next = next;
    work_submit_to(WORK_SEARCHES, &c->work, &worker_of(req)->loop, check_run, on_checked);
}
