/* SPDX-License-Identifier: Apache-2.0 */
/* Starts backups and restores, lists the backups in a storage, and shows their state. */
#include <string.h>

#include "api/operate/jobs.h"
#include "api/operate/takeover.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/blob.h"
#include "pantera/cluster/outbox.h"
#include "pantera/http/tether.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/jobs/backups.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"

void backups_post(struct http_request *req)
{
    if (api_storage_exists(req, json_get_text(req->call->body, "storage")))
        api_job_start(req, "backup",
                      api_with_body(req, json_pack("{s:b, s:i}", "metadata_only", false, "keep", 0)));
}

static bool text_has_key(const char *text, const struct seal_key *wanted)
{
    struct seal_key key;

    for (const char *id = strstr(text, wanted->id); id; id = strstr(id + 1, wanted->id))
        if (seal_key_read(id, &key) && equal_constant_time(key.key, wanted->key, sizeof key.key))
            return true;
    return false;
}

/* The API never reveals the key, so the operator proves that they have read it from a node. */
static enum err saved_key_check(const struct worker *w, const char *text, struct why *why)
{
    if (!text && !backup_key_is_kept(w))
        return fail_input(why, "secret_key",
                          "a restore needs the cluster key. Save it with `panterad --print-cluster-key > "
                          "cluster.key` on a node, and send that file with --key-file (secret_key)");
    for (const struct seal_key *key = cluster_seal_key(w->cluster); text && key; key = key->next)
        if (!text_has_key(text, key))
            return fail_input(why, "secret_key",
                              "the key file lacks this cluster's key %s. Save it again with `panterad "
                              "--print-cluster-key > cluster.key` on a node",
                              key->id);
    return OK;
}

void backups_setup_post(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    const char *to = json_get_text(req->call->body, "to");
    json_t *settings = json_object_get(req->call->body, "settings");
    struct backup_destination destination;
    struct why why = { "" };
    enum err e = backup_destination_find(w, &req->arena, to, settings, &destination, &why);

    if (e == OK && cluster_may_be_copy(w->reader))
        e = fail(&why, ERR_CONFLICT,
                 "this cluster was restored or cloned, so it makes no scheduled backups. If it replaces the "
                 "original, run `pantera backup take-over` first");
    e = e ? e : saved_key_check(w, json_string_at(req->call->body, "secret_key"), &why);
    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    api_job_start(req, "backup_setup",
                  json_pack("{s:s, s:O*, s:s}", "to", to, "settings", settings, "saved_key",
                            cluster_seal_key(w->cluster)->id));
}

void backups_verify_post(struct http_request *req)
{
    if (api_storage_exists(req, json_get_text(req->call->body, "storage")))
        api_job_start(req, "verify", api_with_body(req, json_object()));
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

static json_t *time_json(int64_t wall_ms)
{
    char time[32];

    return wall_ms ? json_string(clock_rfc3339(wall_ms, time)) : json_null();
}

static json_t *safety_json(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    struct backup_safety s = backup_safety_get(w, &req->arena);

    return json_pack("{s:s, s:s, s:s?, s:b, s:o, s:o}", "state", s.state, "message", s.message, "storage",
                     s.storage, "scheduled", backup_plan_get(w->reader, &req->arena).storage != NULL,
                     "last_backup", time_json(s.backup_ms), "last_rehearsal", time_json(s.rehearsal_ms));
}

void backups_continuous_get(struct http_request *req)
{
    const struct worker *w = worker_of(req);
    int64_t period_ms = shipping_period_ms(w);
    struct shipping_report now;
    char earliest[32];

    outbox_status(w->cluster, &now);
    if (now.state == SHIPPING_OFF && shipping_is_on(w) &&
        !*now.problem.text) /* The leader has not reported yet. */
        now.state = SHIPPING_STARTING;
    json_t *problem =
        *now.problem.text ? json_text_foreign(now.problem.text, strlen(now.problem.text)) : NULL;
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:I, s:f, s:I, s:s?, s:o?, s:b, s:o, s:b, s:o*, s:o}", "state",
                         shipping_state_name(now.state), "storage", shipping_storage(w), "period_seconds",
                         (json_int_t)(period_ms / 1000), "lag_seconds", shipping_lag_seconds(&now), "entry",
                         (json_int_t)now.index, "earliest",
                         now.earliest_ms ? clock_rfc3339_ms(now.earliest_ms, earliest) : NULL, "problem",
                         problem, "copy", takeover_get(w->reader).is_copy, "claims",
                         storage_claims_json(w->reader, &req->arena), "key_from_file",
                         w->config->seal_key_file != NULL, "warnings", base_warnings(req), "full_backups",
                         safety_json(req)));
}

static void restore_start(struct http_request *req, json_t *result)
{
    json_t *args = api_with_body(req, json_object());

    json_object_set_new(args, "storage", json_string(req->context));
    api_job_start(req, "restore", args);
}

/* A new cluster has no location for the backups yet, so the URL that `backup setup` got is enough. */
static void source_define(struct http_request *req)
{
    struct backup_destination source;
    struct why why = { "" };
    enum err e = backup_destination_find(worker_of(req), &req->arena,
                                         json_get_text(req->call->body, "storage"), NULL, &source, &why);

    if (e != OK) {
        reply_refuse(req, e, &why);
        return;
    }
    req->context = arena_strdup(&req->arena, source.name);
    if (source.config)
        api_propose(req, "alias.put", json_pack("{s:s, s:O}", "name", source.name, "config", source.config),
                    restore_start);
    else
        restore_start(req, NULL);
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
    else
        source_define(req);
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
    if (!storage || !api_storage_exists(req, storage))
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
