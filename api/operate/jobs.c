/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, shows and cancels long jobs, and lists the backups in a storage. The leader runs
 * the jobs (src/jobs). */
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "api/operate/takeover.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/blob.h"
#include "pantera/cluster/outbox.h"
#include "pantera/http/tether.h"
#include "pantera/jobs/backups.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"
#include "pantera/registry/document.h"
#include "pantera/registry/shipping.h"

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

/* Takes args. */
static void job_start(struct http_request *req, const char *kind, json_t *args)
{
    api_propose(req, "job.start",
                json_pack("{s:s, s:o, s:s}", "kind", kind, "args", args, "by", principal_of(req)->name),
                started);
}

/* --- backups --- */

/* False: the response has been sent. */
static bool storage_exists(struct http_request *req, const char *name)
{
    struct alias_row row;
    struct why why;

    if (alias_get(worker_of(req)->reader, &req->arena, 0, name, &row) == OK)
        return true;
    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "storage '%.100s' not found", name), &why);
    return false;
}

void backups_post(struct http_request *req)
{
    if (storage_exists(req, json_get_text(req->call->body, "storage")))
        job_start(req, "backup",
                  api_with_body(req, json_pack("{s:b, s:i}", "metadata_only", false, "keep", 0)));
}

void backups_verify_post(struct http_request *req)
{
    if (storage_exists(req, json_get_text(req->call->body, "storage")))
        job_start(req, "verify", api_with_body(req, json_object()));
}

/* The warnings of the last job `base`, which no user has waited for. */
static json_t *base_warnings(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    struct job_outcome last;
    struct job_row row;

    job_outcome(w->reader, "base", &last);
    if (!last.warnings || !shipping_is_on(w) || job_get(w->reader, &req->arena, last.id, &row) != OK)
        return json_array();
    return json_incref(json_object_get(json_in(&req->arena, json_loads(row.progress, 0, NULL)), "warnings"));
}

void backups_continuous_get(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    int64_t period_ms = shipping_period_ms(w);
    struct shipping_report now;
    char earliest[32];

    outbox_status(w->cluster, &now);
    if (now.state == SHIPPING_OFF && shipping_is_on(w)) /* The leader has not reported yet. */
        now.state = SHIPPING_STARTING;
    json_t *problem =
        *now.problem.text ? json_text_foreign(now.problem.text, strlen(now.problem.text)) : NULL;
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:I, s:f, s:I, s:s?, s:o?, s:b, s:o, s:b, s:o*}", "state",
                         shipping_state_name(now.state), "storage", shipping_storage(w), "period_seconds",
                         (json_int_t)(period_ms / 1000), "lag_seconds", shipping_lag_seconds(&now), "entry",
                         (json_int_t)now.index, "earliest",
                         now.earliest_ms ? clock_rfc3339_ms(now.earliest_ms, earliest) : NULL, "problem",
                         problem, "copy", takeover_get(w->reader).is_copy, "claims",
                         storage_claims_json(w->reader, &req->arena), "key_from_file",
                         w->config->seal_key_file != NULL, "warnings", base_warnings(req)));
}

void restore_post(struct http_request *req)
{
    const json_t *body = req->call->body;
    const char *time = json_string_at(body, "time");
    bool is_dry_run = json_flag_at(body, "dry_run");
    bool has_key = json_string_at(body, "secret_key") || worker_of(req)->config->seal_key_file || is_dry_run;
    struct why why = { "" };
    int64_t time_ms;

    if (time && (!clock_parse_rfc3339(time, &time_ms) || !rfc3339_ms(time) || time_ms > clock_wall_ms()))
        reply_fail_input(req, "time",
                         "'time' must be in the past, like 2026-03-22T10:00:00Z; check the time zone");
    else if (time && json_flag_at(body, "without_secrets"))
        reply_fail_input(req, "time",
                         "'time' requires the cluster.key file, because the backup log is encrypted");
    else if (!has_key && !json_flag_at(body, "without_secrets"))
        reply_fail_missing(
            req, "secret_key",
            "'secret_key' is required: send the contents of cluster.key, or set \"without_secrets\": true");
    else if (!is_dry_run && meta_unused(worker_of(req)->reader, &why))
        reply_refuse(req, ERR_CONFLICT, &why);
    else if (storage_exists(req, json_get_text(body, "storage")))
        job_start(req, "restore", api_with_body(req, json_object()));
}

void check_post(struct http_request *req)
{
    const char *backups = json_string_at(req->call->body, "backups");

    if (!backups || storage_exists(req, backups))
        job_start(req, "check",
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
             storage_exists(req, storage))
        job_start(req, "relocate", json_pack("{s:s, s:s}", "repository", repo->name, "storage", storage));
}

void retention_post(struct http_request *req)
{
    job_start(req, "retention", json_object());
}

void retention_repository_post(struct http_request *req)
{
    struct repository_row row;

    if (!api_repository(req, req->params[0], &row))
        return;
    if (!retention_of(worker_of(req)->reader, &req->arena, row.name))
        reply_warn(req, "repository '%s' has no retention rules", row.name);
    job_start(req, "retention", json_pack("{s:s}", "only_repository", row.name));
}

struct listing {
    struct catalog catalog;
    struct http_request *req; /* NULL: the client has gone */
    struct blob_store *store;
};

static json_t *backup_json(const struct backup_entry *b)
{
    const char *made = json_string_value(json_object_get(b->manifest, "made"));
    json_t *version = json_object_get(b->manifest, "cluster_version");

    if (!version) /* a backup of 0.3.0 or before names only its program */
        version = json_object_get(b->manifest, "version");
    if (b->vanished) /* nothing else is known */
        return json_pack("{s:s}", "name", b->name);
    return json_pack("{s:s, s:b, s:b, s:b, s:b, s:b, s:s*, s:s*}", "name", b->name, "base", b->is_base,
                     "copy", b->is_of_copy, "complete", b->complete, "archived", b->archived, "metadata_only",
                     b->metadata_only, "made", made, "version", json_string_value(version));
}

static json_t *backups_json(const struct catalog *c)
{
    json_t *items = json_array();

    for (size_t i = c->count; i--;) /* the newest first */
        json_array_append_new(items, backup_json(&c->entries[i]));
    return json_pack("{s:o}", "items", items);
}

static void on_listed(struct catalog *c, enum err e, const struct why *why)
{
    struct listing *listing = container_of(c, struct listing, catalog);

    if (listing->req && e)
        reply_fail(listing->req, e, why);
    else if (listing->req)
        reply_json(listing->req, 200, backups_json(c));
    catalog_release(c);
    blob_store_close(listing->store);
    tether_free(listing);
}

void backups_list(struct http_request *req)
{
    const char *storage = query_get(&req->arena, req->query, "storage");
    struct blob_store *store;
    struct listing *l;
    struct why why = { "" };
    enum err e;

    if (!storage)
        reply_fail_missing(req, "storage", "'storage' is required; specify the target storage location");
    if (!storage || !storage_exists(req, storage))
        return;
    e = registry_store_open(worker_of(req), storage, &store, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    l = tether_new(sizeof *l);
    l->store = store;
    tether_tie(l, req, &l->req);
    catalog_read(&worker_of(req)->loop, store, CATALOG_ALL, &l->catalog, on_listed);
}
