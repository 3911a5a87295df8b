/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, shows and cancels long jobs. The leader runs them (src/jobs). */
#include "api/operate/jobs.h"

#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"
#include "pantera/registry/document.h"

static json_t *job_json(struct http_request *req, const struct job_row *row)
{
    json_t *args = json_loads(row->args, 0, NULL);
    char created[32], updated[32];

    secrets_mask(&req->arena, cluster_seal_key(worker_of(req)->cluster), JOB_AAD, args);
    return json_pack("{s:I, s:s, s:s, s:s?, s:s?, s:o?, s:o?, s:s, s:s}", "id", (json_int_t)row->id, "kind",
                     row->kind, "state", row->state, "message", row->message, "started_by", row->by,
                     "options", args, "progress", json_loads(row->progress, 0, NULL), "created",
                     clock_rfc3339(row->created_ms, created), "updated",
                     clock_rfc3339(row->updated_ms, updated));
}

void jobs_list(struct http_request *req)
{
    json_t *items = json_array();
    struct job_row *rows;
    unsigned count;

    job_list(worker_of(req)->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, job_json(req, &rows[i]));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

/* 0: not a number; the response has been sent. */
static int64_t job_of(struct http_request *req)
{
    int64_t id = api_id(req->params[0]);

    if (id > 0)
        return id;
    reply_fail_text(req, ERR_BAD_REQUEST, "the job id must be a number");
    return 0;
}

void jobs_get(struct http_request *req)
{
    struct job_row row;
    struct why why;
    int64_t id = job_of(req);

    if (!id)
        return;
    if (job_get(worker_of(req)->reader, &req->arena, id, &row)) {
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "job %lld not found", (long long)id), &why);
        return;
    }
    reply_json(req, 200, job_json(req, &row));
}

void jobs_delete(struct http_request *req)
{
    int64_t id = job_of(req);

    if (id)
        api_propose(req, "job.cancel", json_pack("{s:I}", "id", (json_int_t)id), api_done_204);
}

static void started(struct http_request *req, json_t *result)
{
    reply_done(req, 202, json_incref(result));
}

void api_job_start(struct http_request *req, const char *kind, json_t *args)
{
    api_propose(req, "job.start",
                json_pack("{s:s, s:o, s:s}", "kind", kind, "args", args, "by", principal_of(req)->name),
                started);
}

bool api_storage_exists(struct http_request *req, const char *name)
{
    struct alias_row row;
    struct why why;

    if (alias_get(worker_of(req)->reader, &req->arena, 0, name, &row) == OK)
        return true;
    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "storage '%.100s' not found", name), &why);
    return false;
}

void check_post(struct http_request *req)
{
    const char *backups = json_string_at(req->call->body, "backups");

    if (!backups || api_storage_exists(req, backups))
        api_job_start(req, "check",
                      api_with_body(req, json_pack("{s:b, s:b, s:b}", "quick", false, "repair", false,
                                                   "delete_surplus", false)));
}

void relocate_post(struct http_request *req)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, req->params[0]);
    const char *storage = json_string_value(json_object_get(req->call->body, "storage"));
    struct alias_row row;
    struct why why;

    if (!repo)
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "Repository '%.100s' not found", req->params[0]), &why);
    else if (repository_kind(repo) == REPO_GROUP)
        reply_fail_text(req, ERR_BAD_REQUEST, "a group does not store files; specify one of its members");
    else if (alias_get(worker_of(req)->reader, &req->arena, repo->id, storage, &row) == OK ||
             api_storage_exists(req, storage))
        api_job_start(req, "relocate", json_pack("{s:s, s:s}", "repository", repo->name, "storage", storage));
}

void retention_post(struct http_request *req)
{
    api_job_start(req, "retention", json_object());
}

void retention_repository_post(struct http_request *req)
{
    struct repository_row row;

    if (!api_repository(req, req->params[0], &row))
        return;
    if (!retention_of(worker_of(req)->reader, &req->arena, row.name))
        reply_warn(req, "repository '%s' has no retention rules", row.name);
    api_job_start(req, "retention", json_pack("{s:s}", "only_repository", row.name));
}
