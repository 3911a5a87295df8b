/* SPDX-License-Identifier: Apache-2.0 */
/* Storage aliases, global ones and those of one repository. Responses show secrets
 * masked; a client that sends a masked value back keeps the stored secret. */
#include "pantera/meta/repositories/alias.h"

#include <string.h>

#include "api/advice.h"
#include "api/handlers.h"
#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "api/repositories/storage_address.h"
#include "api/repositories/storage_adoption.h"
#include "api/repositories/storage_trial.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/blob.h"
#include "pantera/http/tether.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/repositories/store_objects.h"
#include "pantera/meta/repositories/shortage.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"

static json_t *config_json(struct http_request *req, int64_t repo_id, const struct alias_row *row)
{
    struct arena *a = &req->arena;
    json_t *config = json_loads(row->config, 0, NULL);

    secrets_mask(a, cluster_seal_key(worker_of(req)->cluster),
                 alias_aad(a, alias_store(a, repo_id, row->name)), config);
    return config ? config : json_object();
}

/* Names the repository only to callers who may see it. */
static json_t *largest_purge_json(struct http_request *req, const char *store)
{
    struct largest_purge largest = largest_purge_get(worker_of(req)->reader, &req->arena, store);

    if (!largest.repository || !may_repo(req->principal, largest.repository, REPO_READ))
        return NULL;
    return json_pack("{s:s, s:I, s:o*}", "repository", largest.repository, "bytes", (json_int_t)largest.bytes,
                     "deletion", largest.deletion_id ? json_integer(largest.deletion_id) : NULL);
}

static void shortage_add(struct http_request *req, const char *store, json_t *item)
{
    struct shortage s;

    if (!shortage_get(worker_of(req)->reader, store, &s) || s.lacking_bytes == 0 ||
        s.until_ms <= clock_wall_ms())
        return;
    json_object_set_new(item, "shortage",
                        json_pack("{s:b, s:I, s:b, s:o*}", "full", s.is_full, "reported_ms",
                                  (json_int_t)s.reported_ms, "freeing", s.released_ms > 0, "largest_purge",
                                  largest_purge_json(req, store)));
}

static json_t *item_json(struct http_request *req, int64_t repo_id, const struct alias_row *row)
{
    json_t *item = json_pack("{s:s, s:o}", "name", row->name, "config", config_json(req, repo_id, row));
    const struct worker *w = worker_of(req);
    const char *store = alias_store(&req->arena, repo_id, row->name);
    const json_t *clear =
        json_in(&req->arena, alias_config_open(w->reader, cluster_seal_key(w->cluster), store));
    char fingerprint[KEY_FINGERPRINT_SIZE];
    const char *key_id = storage_key_id(clear, fingerprint);
    struct store_usage usage = store_usage_get(w->reader, store);

    if (key_id)
        json_object_set_new(item, "key_id", json_string(key_id));
    json_object_set_new(item, "files", json_integer(usage.files));
    json_object_set_new(item, "bytes", json_integer(usage.bytes));
    json_object_set_new(item, "deleted_files", json_integer(usage.deleted_files));
    json_object_set_new(item, "deleted_bytes", json_integer(usage.deleted_bytes));
    shortage_add(req, store, item);
    return item;
}

static void list(struct http_request *req, int64_t repo_id)
{
    json_t *items = json_array();
    struct alias_row *rows;
    unsigned n;

    alias_list(worker_of(req)->reader, &req->arena, repo_id, &rows, &n);
    for (unsigned i = 0; i < n; i++)
        json_array_append_new(items, item_json(req, repo_id, &rows[i]));
    reply_json(req, 200, items);
}

/* For both paths: with a repository before the storage's name, and without. */
void storages_get(struct http_request *req)
{
    const char *name = req->params[req->params[1] ? 1 : 0];
    struct repository_row repo = { 0 };
    struct alias_row row;
    struct why why;

    if (req->params[1] && !api_repository(req, req->params[0], &repo))
        return;
    if (alias_get(worker_of(req)->reader, &req->arena, repo.id, name, &row) == OK)
        reply_json(req, 200, config_json(req, repo.id, &row));
    else
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "storage '%.100s' not found", name), &why);
}

void repo_storages_get(struct http_request *req)
{
    storages_get(req);
}

enum { REPO_ASSUMED = -1 }; /* the id of a repository that exists only for a dry run */

struct put {
    int64_t repo_id;
    const char *name, *store;
    const char *stamp;    /* set if a storage with objects gets a new address */
    int64_t object_count; /* found at that address, or ONLY_DELETED_OBJECTS */
};

struct testing {
    struct http_request *req;
    struct storage_trial trial;
};

static void on_saved(struct http_request *req, json_t *result)
{
    const struct put *put = req->context;

    if (put->object_count == ONLY_DELETED_OBJECTS)
        reply_warn(req, "the storage had only deleted files, whose deletion can no longer be undone. Their "
                        "objects stay at the old address");
    else if (put->stamp)
        reply_warn(req,
                   "the new address has all of the storage's objects (%lld), with the right sizes. Their "
                   "contents and any backups were not checked. Run `pantera check` before you delete the old "
                   "folder or bucket",
                   (long long)put->object_count);
    api_done_200(req, result);
}

static void save(struct http_request *req)
{
    const struct put *put = req->context;

    if (put->repo_id == REPO_ASSUMED)
        dry_run_reply(req, "create");
    else
        api_propose(req, "alias.put",
                    json_pack("{s:I, s:s, s:O, s:s*, s:o*}", "repo_id", (json_int_t)put->repo_id, "name",
                              put->name, "config", req->call->body, "checked_stamp", put->stamp,
                              "leaves_deleted",
                              put->object_count == ONLY_DELETED_OBJECTS ? json_true() : NULL),
                    on_saved);
}

static void on_tested(struct storage_trial *trial)
{
    struct testing *t = container_of(trial, struct testing, trial);

    if (t->req && trial->is_unsafe && !json_flag_at(t->req->call->query, "force")) {
        reply_fail_at_length(
            t->req, ERR_CONFLICT, CAUSE_TEST_FAILED,
            arena_printf(&t->req->arena,
                         "the storage was not changed, because the new settings failed the test: "
                         "%s. Use --force or ?force=true to save anyway",
                         trial->test.warnings[0]));
    } else if (t->req) {
        for (unsigned i = 0; i < trial->test.count; i++)
            reply_warn(t->req, "%s", trial->test.warnings[i]);
        save(t->req);
    }
    tether_free(t);
}

/* Returns the configuration with its secrets sealed, or NULL if the storage is new. */
static json_t *stored_config(struct http_request *req, const char *store)
{
    struct alias_row row;

    if (alias_of_store(worker_of(req)->reader, &req->arena, store, &row) != OK)
        return NULL;
    return json_in(&req->arena, json_loads(row.config, 0, NULL));
}

/* Makes the request's configuration with the stored secrets in place of their masks. */
static enum err config_in_clear(struct http_request *req, const char *store, json_t **ret, struct why *why)
{
    const struct seal_key *key = cluster_seal_key(worker_of(req)->cluster);
    struct arena *a = &req->arena;

    *ret = json_in(a, json_deep_copy(req->call->body));
    enum err e = secrets_seal(a, key, alias_aad(a, store), *ret, stored_config(req, store), why);
    return e == OK ? secrets_unseal(a, key, alias_aad(a, store), *ret, why) : e;
}

/* A plan cannot wait for other servers, and a dry run connects only to a bucket that is already in use. */
static bool is_testable(struct http_request *req, const char *store)
{
    const struct api_call *call = req->call;

    if (!blob_has_test(call->body) || call->draft)
        return false;
    return !call->is_dry_run || blob_same_location(stored_config(req, store), call->body);
}

static void test_and_save(struct http_request *req)
{
    const struct put *put = req->context;
    json_t *config;

    /* If config_in_clear rejects a mask, the operation will reject it too. */
    if (!is_testable(req, put->store) || config_in_clear(req, put->store, &config, NULL) != OK) {
        save(req);
        return;
    }
    struct testing *t = tether_new(sizeof *t);
    tether_tie(t, req, &t->req);
    storage_trial_start(&t->trial, worker_of(req), put->store, config, on_tested);
}

static void on_address_checked(struct http_request *req, int64_t object_count)
{
    struct put *put = req->context;
    const char *path = json_string_at(req->call->body, "path");

    put->object_count = object_count;
    if (path)
        storage_folder_adopt(req, put->store, path, test_and_save);
    else
        test_and_save(req);
}

/* Plans and dry runs do not look at the new address. */
static void address_change(struct http_request *req)
{
    struct put *put = req->context;
    struct meta_reader *reader = worker_of(req)->reader;
    struct why why = { "" };
    json_t *config;

    if (store_has_objects(reader, put->store))
        put->stamp = store_objects_stamp(reader, &req->arena, put->store);
    if (req->call->is_dry_run) {
        advise_storage_location(req, put->repo_id, put->name, req->call->body);
        save(req);
        return;
    }
    enum err e = config_in_clear(req, put->store, &config, &why);
    if (e == OK)
        storage_address_check(req, put->store, config, on_address_checked);
    else
        reply_fail(req, e, &why);
}

/* Every member must be able to open the storage. One that uses libs3 already may still get a new key. */
static enum err members_check(struct http_request *req, const char *store, struct why *why)
{
    const struct worker *w = worker_of(req);
    int member = cluster_member_without_libs3(w->cluster);

    if (!member || !blob_wants_libs3(req->call->body))
        return OK;
    if (blob_wants_libs3(stored_config(req, store)))
        return OK;
    return fail(why, ERR_CONFLICT,
                "node %d was built without libs3, or is not running. Start that node with a build that "
                "includes libs3, or set the storage's client to builtin",
                member);
}

static void put(struct http_request *req, int64_t repo_id, const char *name)
{
    const char *store = alias_store(&req->arena, repo_id, name);
    json_t *body = req->call->body;
    struct why why = { "" };
    enum err e = name_valid(name) ? blob_store_check(body, !cluster_alone(worker_of(req)->cluster), &why)
                                  : fail(&why, ERR_BAD_REQUEST, "invalid alias name");

    if (e == OK)
        e = members_check(req, store, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    struct put context = { .repo_id = repo_id, .name = name, .store = store };
    req->context = arena_memdup(&req->arena, &context, sizeof context);
    const json_t *stored = stored_config(req, store);
    if (stored && !blob_same_location(stored, body))
        address_change(req);
    else
        test_and_save(req);
}

static void delete (struct http_request *req, int64_t repo_id, const char *name)
{
    const struct worker *w = worker_of(req);

    if (!repo_id && shipping_is_on(w) && strcmp(shipping_storage(w), name) == 0) {
        reply_fail_text(req, ERR_CONFLICT,
                        "Cannot delete alias '%s': the continuous backup uses it. To move the backup, run "
                        "`pantera settings set backup storage=NAME`",
                        name);
        return;
    }
    const char *of_schedule = backup_plan_get(w->reader, &req->arena).storage;
    if (!repo_id && of_schedule && strcmp(of_schedule, name) == 0) {
        reply_fail_text(req, ERR_CONFLICT,
                        "Cannot delete alias '%s': the scheduled backups use it. To move them, run `pantera "
                        "backup setup URL`",
                        name);
        return;
    }
    advise_storage_deletion(req, repo_id, name);
    api_propose(req, "alias.delete",
                json_pack("{s:I, s:s, s:s}", "repo_id", (json_int_t)repo_id, "name", name, "by",
                          principal_of(req)->name),
                api_done_200);
}

void storages_list(struct http_request *req)
{
    list(req, 0);
}

void storages_put(struct http_request *req)
{
    put(req, 0, req->params[0]);
}

void storages_delete(struct http_request *req)
{
    delete (req, 0, req->params[0]);
}

void repo_storages_list(struct http_request *req)
{
    struct repository_row row;

    if (api_repository(req, req->params[0], &row))
        list(req, row.id);
}

void repo_storages_put(struct http_request *req)
{
    struct repository_row row;

    if (call_assumes(req, "repository", req->params[0]))
        put(req, REPO_ASSUMED, req->params[1]);
    else if (api_repository(req, req->params[0], &row))
        put(req, row.id, req->params[1]);
}

void repo_storages_delete(struct http_request *req)
{
    struct repository_row row;

    if (api_repository(req, req->params[0], &row))
        delete (req, row.id, req->params[1]);
}
