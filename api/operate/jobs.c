/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, shows and cancels long jobs, and lists the backups in a storage. The leader runs
 * the jobs (src/jobs). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/blob.h"
#include "pantera/http/tether.h"
#include "pantera/jobs/backups.h"
#include "pantera/meta/backup.h"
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
    char *end;
    errno = 0;
    long long id = strtoll(req->params[0], &end, 10);

    if (!errno && !*end && id > 0)
        return id;
    reply_fail_text(req, ERR_BAD_REQUEST, "a job's id is a number");
    return 0;
}

void jobs_get(struct http_request *req)
{
    struct job_row row;
    struct why why;
    int64_t id = job_of(req);

    if (!id)
        return;
    if (job_get(worker_of(req)->reader, &req->arena, id, &row))
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "there is no job %lld", (long long)id), &why);
    else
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

    if (!name) {
        reply_fail_text(req, ERR_BAD_REQUEST, "storage: expected the name of a storage");
        return false;
    }
    if (alias_get(worker_of(req)->reader, &req->arena, 0, name, &row) == OK)
        return true;
    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "there is no storage '%.100s'", name), &why);
    return false;
}

static void backup(struct http_request *req, json_t *body)
{
    const json_t *keep = json_object_get(body, "keep"), *only = json_object_get(body, "metadata_only");
    const json_t *share = json_object_get(body, "verify");
    const char *storage = json_string_value(json_object_get(body, "storage"));

    if ((keep && (!json_is_integer(keep) || json_integer_value(keep) < 0)) ||
        (only && !json_is_boolean(only)))
        reply_fail_text(
            req, ERR_BAD_REQUEST,
            "expected {\"storage\": NAME, \"metadata_only\": true or false, \"keep\": number of backups}");
    else if (share &&
             (!json_is_integer(share) || json_integer_value(share) < 0 || json_integer_value(share) > 100))
        reply_fail_text(req, ERR_BAD_REQUEST, "verify: expected a percentage from 0 to 100");
    else if (storage_exists(req, storage))
        job_start(req, "backup",
                  json_pack("{s:s, s:b, s:I, s:O*}", "storage", storage, "metadata_only", json_is_true(only),
                            "keep", json_integer_value(keep), "verify", share));
}

void backups_post(struct http_request *req)
{
    api_body(req, backup);
}

static void verify(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *storage = api_string(body, "storage", &bad), *name = api_string(body, "backup", &bad);

    if (bad)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"storage\": NAME}, and perhaps \"backup\": NAME");
    else if (storage_exists(req, storage))
        job_start(req, "verify", json_pack("{s:s, s:s*}", "storage", storage, "backup", name));
}

void backups_verify_post(struct http_request *req)
{
    api_body(req, verify);
}

static bool flag_valid(const json_t *body, const char *name)
{
    const json_t *value = json_object_get(body, name);
    return !value || json_is_boolean(value);
}

static void restore(struct http_request *req, json_t *body)
{
    const char *storage = json_string_value(json_object_get(body, "storage"));
    bool bad = !flag_valid(body, "keep_storages") || !flag_valid(body, "without_secrets");
    const char *name = api_string(body, "backup", &bad), *key = api_string(body, "secret_key", &bad);
    struct why why = { "" };

    if (bad || (!key && !json_is_true(json_object_get(body, "without_secrets")))) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "expected {\"storage\": NAME, \"backup\": NAME, \"secret_key\": content of the file "
                        "cluster.key}, and perhaps \"keep_storages\" or \"without_secrets\": true");
        return;
    }
    if (meta_unused(worker_of(req)->reader, &why))
        reply_refuse(req, ERR_CONFLICT, &why);
    else if (storage_exists(req, storage))
        job_start(req, "restore",
                  json_pack("{s:s, s:s*, s:s*, s:O*, s:O*}", "storage", storage, "backup", name, "secret_key",
                            key, "keep_storages", json_object_get(body, "keep_storages"), "without_secrets",
                            json_object_get(body, "without_secrets")));
}

void restore_post(struct http_request *req)
{
    api_body(req, restore);
}

void restore_hold_delete(struct http_request *req)
{
    api_propose(
        req, "setting.put",
        json_pack("{s:s, s:b, s:s}", "name", HOLD_SETTING, "value", false, "by", principal_of(req)->name),
        api_done_204);
}

static void check_stores(struct http_request *req, json_t *body)
{
    static const char *const flags[] = { "quick", "repair", "delete_surplus", NULL };
    json_t *args = json_object();
    bool bad = false;
    const char *backups = api_string(body, "backups", &bad);

    for (unsigned i = 0; flags[i]; i++) {
        bad = bad || !flag_valid(body, flags[i]);
        json_object_set_new(args, flags[i], json_boolean(json_is_true(json_object_get(body, flags[i]))));
    }
    if (backups)
        json_object_set_new(args, "backups", json_string(backups));
    if (bad)
        reply_fail_text(
            req, ERR_BAD_REQUEST,
            "expected {\"quick\", \"repair\", \"delete_surplus\": true or false, \"backups\": NAME}");
    if (bad || (backups && !storage_exists(req, backups)))
        json_decref(args);
    else
        job_start(req, "check", args);
}

void check_post(struct http_request *req)
{
    api_body(req, check_stores);
}

static void relocate(struct http_request *req, json_t *body)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, req->params[0]);
    const char *storage = json_string_value(json_object_get(body, "storage"));
    struct alias_row row;
    struct why why;

    if (!repo)
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "Repository '%.100s' not found", req->params[0]), &why);
    else if (repository_kind(repo) == REPO_GROUP)
        reply_fail_text(req, ERR_BAD_REQUEST, "a group has no files of its own");
    else if ((storage && alias_get(worker_of(req)->reader, &req->arena, repo->id, storage, &row) == OK) ||
             storage_exists(req, storage))
        job_start(req, "relocate", json_pack("{s:s, s:s}", "repository", repo->name, "storage", storage));
}

void relocate_post(struct http_request *req)
{
    api_body(req, relocate);
}

void retention_post(struct http_request *req)
{
    job_start(req, "retention", json_object());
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
    return json_pack("{s:s, s:b, s:b, s:s*, s:s*}", "name", b->name, "complete", b->complete, "metadata_only",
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

    if (!storage_exists(req, storage))
        return;
    e = registry_store_open(worker_of(req), storage, &store, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    l = tether_new(sizeof *l);
    l->store = store;
    tether_tie(l, req, &l->req);
    catalog_read(&worker_of(req)->loop, store, &l->catalog, on_listed);
}
