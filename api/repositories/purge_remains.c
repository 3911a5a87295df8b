/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the places that will still have a purge's content afterwards.
 *
 *     on_image_parts: the layers of the purged images, also those that other images keep
 *       → remains_find (pool): files and deletions with the same digests, kept indexes, backups → on_found
 *       → on_spared_layers: the layers that will move to other deletions → layer_images_add → the reply
 *
 * A *place* in a repository that the caller may not read is only counted. */
#include <string.h>
#include <sys/param.h>

#include "api/affected/affected.h"
#include "api/internal.h"
#include "api/repositories/purge.h"
#include "api/repositories/shared_parts.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/cluster/upgrade_backup.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/upgrade.h"
#include "pantera/registry/shipping.h"

enum { FILES_CHECKED_MAX = 50000, PLACES_LISTED_MAX = 100, SHA256_BYTES = 32 };

/* In the order in which they are listed, so that base layers cannot displace the files. */
enum place_kind { PLACE_FILE, PLACE_DELETED, PLACE_INDEX, PLACE_LAYER, PLACE_KINDS };
static const char *const place_names[PLACE_KINDS] = { "file", "deleted", "index", "layer" };

struct remains { /* first in the search's memory, and then in the request's */
    struct purge_scope scope;
    const char *repository;
    json_t *preview, *places[PLACE_KINDS], *backups;
    int64_t total, unreadable;
    bool is_complete;
    int64_t oldest_ms; /* the first upload among the files */
    unsigned file_count;
};

struct remains_search {
    struct remains remains;
    struct search_job *job;
    struct meta_reader *reader;
    bool sees_all_repos;
    json_t *seen_digests;
    json_t *image_parts; /* objects with a path, which ends in the digest */
};

/* Takes `place`, which has no kind yet. */
static void place_add(struct remains *r, enum place_kind kind, json_t *place)
{
    r->total++;
    json_object_set_new(place, "kind", json_string(place_names[kind]));
    if (json_array_size(r->places[kind]) < PLACES_LISTED_MAX)
        json_array_append(r->places[kind], place);
    json_decref(place);
}

/* --- on the pool --- */

/* NULL: the caller may not see the file. Only readers of everything see those of deleted repositories. */
static const char *readable_repository(struct remains_search *s, struct arena *a,
                                       const struct content_copy *copy)
{
    const struct search_repo *repo = job_readable_repo(s->job, copy->repo_id, copy->path, copy->name);
    struct deletion d;

    if (repo)
        return repo->name;
    return s->sees_all_repos && deletion_get(s->reader, a, copy->deletion_id, &d) == OK ? d.repository : NULL;
}

static void on_copy(const struct content_copy *copy, void *arg)
{
    struct remains_search *s = arg;
    struct arena a;

    /* A mark is only the server's note that a manifest's layers are being collected. */
    if (purge_scope_has(&s->remains.scope, copy) ||
        (copy->is_hidden && *copy->path == '.' && type_has_parts(copy->type)))
        return;
    arena_init(&a);
    const char *repository = readable_repository(s, &a, copy);
    const struct deletion_file file = { .path = copy->path, .name = copy->name, .version = copy->version };
    enum place_kind kind = copy->is_hidden && type_has_parts(copy->type) ? PLACE_LAYER : PLACE_FILE;
    if (repository)
        place_add(&s->remains, copy->state == CONTENT_DELETED ? PLACE_DELETED : kind,
                  json_pack("{s:s, s:s, s:s, s:o*}", "repository", repository, "name",
                            deletion_file_title(&a, copy->type, &file), "path", copy->path, "deletion",
                            copy->deletion_id ? json_integer(copy->deletion_id) : NULL));
    else
        s->remains.unreadable++;
    arena_release(&a);
}

static void copies_find(struct remains_search *s, const unsigned char sha256[SHA256_BYTES])
{
    if (json_object_getn(s->seen_digests, (const char *)sha256, SHA256_BYTES))
        return;
    json_object_setn_nocheck(s->seen_digests, (const char *)sha256, SHA256_BYTES, json_null());
    content_copies_each(s->reader, sha256, on_copy, s);
}

static bool on_file(const struct scoped_file *file, void *arg)
{
    struct remains_search *s = arg;
    struct remains *r = &s->remains;

    if (++r->file_count > FILES_CHECKED_MAX) {
        r->is_complete = false;
        r->oldest_ms = 0;
        return false;
    }
    if (!file->is_hidden)
        r->oldest_ms = MIN(r->oldest_ms, file->created_ms);
    if (file->size < 0 && strstr(file->path, "/_manifests/")) /* Nothing tells its shared layers any more. */
        r->is_complete = false;
    if (file->size != 0) /* An empty file has no content that could stay. */
        copies_find(s, file->sha256);
    return true;
}

static void image_part_find(struct remains_search *s, const json_t *part)
{
    const char *hex = path_file_name(json_get_text(part, "path"));
    unsigned char sha256[SHA256_BYTES];

    if (strlen(hex) == 2 * sizeof sha256 && hex_decode(hex, strlen(hex), sha256))
        copies_find(s, sha256);
    else
        s->remains.is_complete = false;
}

static void remains_find(struct search_job *j, struct meta_reader *reader)
{
    struct remains_search *s = j->arg;
    struct remains *r = &s->remains;
    const json_t *value;
    size_t i;

    s->reader = reader;
    job_repos_sort(j);
    sql_snapshot_begin(reader);
    purge_scope_each(reader, &j->arena, &r->scope, on_file, s);
    json_array_foreach (s->image_parts, i, value)
        image_part_find(s, value);
    if (r->file_count == 0) { /* The files have expired, or were never kept. Backups may still have them. */
        r->is_complete = false;
        r->oldest_ms = 0;
    }
    if (r->scope.kind != PURGE_REPOSITORY)
        json_array_foreach (purge_scope_indexes(reader, &j->arena, &r->scope), i, value)
            place_add(r, PLACE_INDEX,
                      json_pack("{s:s, s:O}", "repository", r->repository, "deletion", value));
    json_array_foreach (backup_locations_since(reader, &j->arena, r->oldest_ms), i, value)
        json_array_append_new(r->backups, json_pack("{s:s, s:O}", "kind", "backups", "storage", value));
    sql_snapshot_end(reader);
}

/* --- the reply --- */

/* A base backup is made daily, and stays until the next one is as old as the period, or as a day. */
static void continuous_backup_add(struct remains *r, const struct worker *w)
{
    int64_t period_ms = shipping_period_ms(w);
    int64_t until_ms = clock_wall_ms() + (period_ms ? period_ms : DAY_MS) + 2 * (int64_t)DAY_MS;

    if (shipping_is_on(w))
        json_array_append_new(r->backups, json_pack("{s:s, s:s, s:b, s:o}", "kind", "continuous", "storage",
                                                    shipping_storage(w), "has_files", period_ms > 0, "until",
                                                    api_time(until_ms)));
}

/* The daily pruning deletes it after its lifetime, unless deletions are on hold. */
static void upgrade_backup_add(struct remains *r, const struct worker *w)
{
    int64_t upgraded_ms = meta_upgraded_ms(w->reader);
    bool has_expired = clock_wall_ms() > upgraded_ms + UPGRADE_BACKUP_LIFETIME_MS + 2 * (int64_t)DAY_MS &&
                       !deletions_held(w->reader);

    if (!w->config->backup_automatic || !upgraded_ms || r->oldest_ms > upgraded_ms || has_expired)
        return;
    const char *storage = shipping_storage(w);
    json_array_append_new(r->backups, json_pack("{s:s, s:s}", "kind", "upgrade", "storage", storage));
    /* `pantera backup setup` has moved the continuous backup since. */
    if (strcmp(storage, DEFAULT_STORAGE) != 0 && setting_updated_ms(w->reader, "backup") > upgraded_ms)
        json_array_append_new(r->backups,
                              json_pack("{s:s, s:s}", "kind", "upgrade", "storage", DEFAULT_STORAGE));
}

/* The collector waits for its grace period, which it measures in steps of that length. */
static json_t *erased_within(const struct worker *w)
{
    int64_t ms = 2 * ((int64_t)w->config->gc_grace_ms + (int64_t)w->config->gc_interval_ms);

    return deletions_held(w->reader) ? json_null() : json_integer((ms + 999) / 1000);
}

static void remains_reply(struct http_request *req)
{
    struct remains *r = req->context;
    json_t *places = json_array();

    for (enum place_kind kind = 0; kind < PLACE_KINDS; kind++)
        json_array_extend(places, r->places[kind]);
    continuous_backup_add(r, worker_of(req));
    upgrade_backup_add(r, worker_of(req));
    json_object_set_new(r->preview, "remains",
                        json_pack("{s:i, s:o, s:I, s:I, s:b, s:O, s:o}", "checked_files", (int)r->file_count,
                                  "items", places, "total", (json_int_t)r->total, "unreadable",
                                  (json_int_t)r->unreadable, "complete", r->is_complete, "backups",
                                  r->backups, "erased_within_seconds", erased_within(worker_of(req))));
    reply_json(req, 200, json_incref(r->preview));
}

/* --- layers that other images need --- */

static const struct format *format_with_layers(struct http_request *req, const struct remains *r)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, r->repository);
    const struct format *format = repo && repo->id == r->scope.repo_id ? format_find(repo->format) : NULL;

    return format && format->needs ? format : NULL;
}

static void on_spared_layers(struct http_request *req, enum err e, const struct why *why,
                             const struct shared_parts *found)
{
    struct remains *r = req->context;
    const json_t *need;
    size_t i;

    if (e != OK) {
        reply_fail(req, e, why);
        return;
    }
    json_array_foreach (found->needs, i, need) {
        const char *path = json_get_text(need, "path");
        int64_t manifest_id = json_integer_value(json_object_get(need, "manifest_id"));
        place_add(r, PLACE_DELETED,
                  json_pack("{s:s, s:s, s:s, s:I}", "repository", r->repository, "name",
                            image_path_to_name(&req->arena, path), "path", path, "deletion",
                            (json_int_t)deleted_deletion_id(worker_of(req)->reader, manifest_id)));
    }
    r->is_complete = r->is_complete && !found->checked_id;
    layer_images_add(req, r->places[PLACE_LAYER], remains_reply);
}

/* --- the search --- */

static json_t *json_keep(struct http_request *req, json_t *value)
{
    return json_in(&req->arena, json_incref(value));
}

static void on_found(struct search_job *j)
{
    struct http_request *req = j->req;
    const struct remains_search *s = j->arg;
    struct remains *r = req->context = arena_memdup(&req->arena, &s->remains, sizeof *r);

    r->repository = arena_strdup(&req->arena, r->repository);
    r->scope.path = arena_strdup_or_null(&req->arena, r->scope.path);
    json_keep(req, r->preview);
    json_keep(req, r->backups);
    for (enum place_kind kind = 0; kind < PLACE_KINDS; kind++)
        json_keep(req, r->places[kind]);
    const struct format *format = format_with_layers(req, r);
    if (format && r->scope.kind == PURGE_DELETION)
        shared_parts_find(req, r->scope.deletion_id, format, on_spared_layers);
    else
        layer_images_add(req, r->places[PLACE_LAYER], remains_reply);
}

static void on_image_parts(struct http_request *req, enum err e, const struct why *why,
                           const struct shared_parts *found)
{
    if (e != OK) {
        reply_fail(req, e, why);
        return;
    }
    const struct remains *begun = req->context;
    struct search_job *j = search_job_within_reach(req);
    if (!j)
        return;
    struct arena *a = &j->arena;
    struct remains_search *s = j->arg = arena_alloc(a, sizeof *s);
    *s = (struct remains_search){ .remains = { .scope = begun->scope,
                                               .repository = arena_strdup(a, begun->repository),
                                               .preview = json_in(a, json_deep_copy(begun->preview)),
                                               .backups = json_in(a, json_array()),
                                               .is_complete = !found->checked_id,
                                               .oldest_ms = clock_wall_ms() },
                                  .job = j,
                                  .sees_all_repos = may_repo_any(principal_of(req), REPO_READ),
                                  .seen_digests = json_in(a, json_object()),
                                  .image_parts = json_in(a, json_deep_copy(found->needs)) };
    s->remains.scope.path = arena_strdup_or_null(a, begun->scope.path);
    for (enum place_kind kind = 0; kind < PLACE_KINDS; kind++)
        s->remains.places[kind] = json_in(a, json_array());
    search_job_start(j, req, remains_find, on_found);
}

void purge_preview_reply(struct http_request *req, const struct purge_scope *scope, const char *repository,
                         json_t *preview)
{
    struct arena *a = &req->arena;
    struct remains begun = { .scope = *scope, .repository = repository, .preview = json_in(a, preview) };
    const struct format *format = format_with_layers(req, &begun);
    int64_t ids[PARTS_MANIFESTS_MAX];

    req->context = arena_memdup(a, &begun, sizeof begun);
    if (format)
        manifest_parts_find(req, ids,
                            purge_scope_manifests(worker_of(req)->reader, a, scope, PARTS_MANIFESTS_MAX, ids),
                            format, on_image_parts);
    else
        on_image_parts(req, OK, NULL, &(struct shared_parts){ 0 });
}
