/* SPDX-License-Identifier: Apache-2.0 */
/* Purges a deletion, or the deleted files of a folder, and lists what has been purged (ADR 0045).
 *
 *     layers_await → a dry run:  purge_preview_reply (purge_remains.c)
 *                  → otherwise:  earlier_indexes_drop → layers_spare → purge_propose → on_purged
 *
 * One request is one step of a purge, and the client repeats it while the response says `more`. */
#include "api/repositories/purge.h"

#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "api/repositories/repositories.h"
#include "api/repositories/shared_parts.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/purge.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/packages/suite.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/task.h"

struct purge { /* the request's memory */
    struct purge_scope scope;
    struct repo_ref repo; /* Its name finds nothing if the repository itself was deleted. */
    bool is_dry_run;
};

/* Waits for work that can outlive the request. */
struct purge_wait {
    struct request_task task;
    void (*then)(struct http_request *req);
    size_t count; /* of the callbacks that are still to come */
    enum err err;
    struct why why;
};

static const struct repo *purge_repo(struct http_request *req)
{
    const struct purge *purge = req->context;

    return repo_ref_get(worker_of(req)->registry, &purge->repo);
}

static struct purge_wait *wait_new(struct http_request *req, size_t count,
                                   void (*then)(struct http_request *))
{
    struct purge_wait *wait = task_new(sizeof *wait, req, NULL);

    wait->count = count;
    wait->then = then;
    return wait;
}

static void on_waited(enum err e, const struct why *why, void *arg)
{
    struct purge_wait *wait = arg;

    if (e != OK)
        wait->err = fail(&wait->why, e, "%s", why_text(why, e));
    if (--wait->count > 0)
        return;
    if (wait->task.req && wait->err != OK)
        reply_fail(wait->task.req, wait->err, &wait->why);
    else if (wait->task.req)
        wait->then(wait->task.req);
    task_free(&wait->task);
}

/* --- the purge itself --- */

static void on_purged(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_incref(result));
}

static void purge_propose(struct http_request *req, enum err e, const struct why *why,
                          const struct shared_parts *shared)
{
    const struct purge *purge = req->context;
    size_t count = json_array_size(shared->needs);

    if (e != OK) {
        reply_fail(req, e, why);
        return;
    }
    if (count > 0) {
        json_int_t manifest_id =
            json_integer_value(json_object_get(json_array_get(shared->needs, 0), "manifest_id"));
        reply_warn(req, "%zu %s kept, because other deleted images need %s, such as those of deletion %lld",
                   count, count == 1 ? "layer is" : "layers are", count == 1 ? "it" : "them",
                   (long long)deleted_deletion_id(worker_of(req)->reader, manifest_id));
    }
    api_propose(req, "deletion.purge",
                json_pack("{s:I, s:O*, s:I}", "id", (json_int_t)purge->scope.deletion_id, "needs",
                          shared->needs, "checked_id", (json_int_t)shared->checked_id),
                on_purged);
}

static void layers_spare(struct http_request *req)
{
    const struct purge_scope *scope = &((const struct purge *)req->context)->scope;
    const struct repo *repo = purge_repo(req);
    const struct format *format = repo ? format_find(repo->format) : NULL;

    if (scope->kind == PURGE_FOLDER)
        api_propose(req, "deleted.purge",
                    json_pack("{s:I, s:s}", "repo_id", (json_int_t)scope->repo_id, "path", scope->path),
                    on_purged);
    else if (format && format->needs)
        shared_parts_find(req, scope->deletion_id, format, purge_propose);
    else
        purge_propose(req, OK, NULL, &(struct shared_parts){ 0 });
}

/* Clients can still get the earlier indexes of a whole repository, which describe the deleted packages. */
static void earlier_indexes_drop(struct http_request *req)
{
    const struct repo *repo = purge_repo(req);

    if (repo && suite_kind_of(repo))
        suite_drop_earlier(worker_of(req), repo, on_waited, wait_new(req, 1, layers_spare));
    else
        layers_spare(req);
}

/* --- the dry run --- */

static void namesake_warn(struct http_request *req, const char *name)
{
    struct deletion d;

    if (may(req->principal, PERM_REPO_REMOVE) &&
        deleted_repositories_named(worker_of(req)->reader, &req->arena, name, 1, &d))
        reply_warn(req,
                   "this leaves the files of an earlier repository with this name; purge those with "
                   "`pantera deletion purge %lld`",
                   (long long)d.id);
}

static void preview(struct http_request *req)
{
    const struct purge *purge = req->context;
    struct meta_reader *reader = worker_of(req)->reader;
    struct deleted_sum sum = { 0 };
    struct deletion d;

    if (purge->scope.kind == PURGE_FOLDER) {
        sum = deleted_add_up(reader, &req->arena, purge->scope.repo_id, purge->scope.path, INT64_MAX);
        namesake_warn(req, purge->repo.name);
    } else if (deletion_get(reader, &req->arena, purge->scope.deletion_id, &d) == OK) {
        sum = (struct deleted_sum){ .files = d.kept_files, .bytes = d.bytes };
    }
    if (!purges_are_recorded(reader))
        reply_warn(req, "until the upgrade is finalized, a purge is not recorded: a restore or an import can "
                        "bring these files back, and the nodes keep their descriptions on disk");
    purge_preview_reply(req, &purge->scope, purge->repo.name,
                        json_pack("{s:I, s:I, s:b}", "files", (json_int_t)sum.files, "bytes",
                                  (json_int_t)sum.bytes, "more", sum.is_partial));
}

/* --- the beginning --- */

static void on_collected(enum err e, const struct why *why, const struct parts_collected *sum, void *wait)
{
    on_waited(e, why, wait);
}

/* A deleted image's layers join its deletion when they are collected, which can take long, or fail. */
static void layers_await(struct http_request *req, struct purge purge)
{
    struct worker *w = worker_of(req);
    void (*then)(struct http_request *) = purge.is_dry_run ? preview : earlier_indexes_drop;
    const json_t *manifests = NULL, *manifest;
    size_t i;

    req->context = arena_memdup(&req->arena, &purge, sizeof purge);
    const struct repo *repo = purge_repo(req);
    if (repo && type_has_parts(repo->type))
        manifests = purge_scope_uncollected(w->reader, &req->arena, &purge.scope);
    if (json_array_size(manifests) == 0) {
        then(req);
        return;
    }
    struct purge_wait *wait = wait_new(req, json_array_size(manifests), then);
    json_array_foreach (manifests, i, manifest) {
        const char *path = json_string_value(manifest);
        parts_collect(w, &(struct parts_order){ .repo = purge.repo,
                                                .package = image_reference_at(&req->arena, path).package,
                                                .released = path,
                                                .done = on_collected,
                                                .arg = wait });
    }
}

static void deletion_purge_begin(struct http_request *req, bool is_dry_run)
{
    struct deletion d;
    struct why why;

    if (!deletion_find(req, &d))
        return;
    if (strcmp(d.state, DELETION_UNDONE) == 0) {
        fail(&why, ERR_CONFLICT, "deletion %lld has been undone, so it has nothing left to purge",
             (long long)d.id);
        reply_refuse(req, ERR_CONFLICT, &why);
        return;
    }
    struct purge purge = { .scope = { .kind = d.is_of_repository ? PURGE_REPOSITORY : PURGE_DELETION,
                                      .repo_id = d.repo_id,
                                      .deletion_id = d.id },
                           .repo.id = d.repo_id,
                           .is_dry_run = is_dry_run };
    snprintf(purge.repo.name, sizeof purge.repo.name, "%s", d.repository);
    layers_await(req, purge);
}

void deletions_purge(struct http_request *req)
{
    deletion_purge_begin(req, false);
}

void deletions_purge_preview(struct http_request *req)
{
    deletion_purge_begin(req, true);
}

void deleted_purge_post(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_DELETE);
    const char *text = json_string_at(req->call->body, "path");
    const char *path =
        repo ? deleted_path(req, repo, text ? text : "", text ? PATH_ANY : PATH_ROOT_TOO) : NULL;

    if (!path || group_refuse(req, repo))
        return;
    if (type_has_parts(repo->type) && image_reference_at(&req->arena, path).package) {
        reply_fail_input(req, "path",
                         "this would leave the image's layers. Find its deletion with `pantera deletion list "
                         "%s`, and purge that",
                         repo->name);
        return;
    }
    layers_await(req, (struct purge){ .scope = { .kind = PURGE_FOLDER, .repo_id = repo->id, .path = path },
                                      .repo = repo_ref_of(repo),
                                      .is_dry_run = json_flag_at(req->call->body, "dry_run") });
}

/* --- the record --- */

enum { SHA256_DIGITS = 64 };

/* A marker is the digest in hex, followed by the path in base64. */
static bool marker_read(struct arena *a, const char *marker, struct purged_file *ret)
{
    size_t size;

    *ret = (struct purged_file){ .path = "" };
    if (!marker)
        return true;
    if (strlen(marker) < SHA256_DIGITS || !hex_decode(marker, SHA256_DIGITS, ret->sha256))
        return false;
    ret->path = base64_decode(a, marker + SHA256_DIGITS, strlen(marker + SHA256_DIGITS), &size);
    return ret->path != NULL;
}

/* The record shows where secrets were, so it is not for readers. Importers need it. */
void purged_get(struct http_request *req)
{
    enum { ROWS = 500 };
    struct arena *a = &req->arena;
    const struct repo *repo = artifacts_repo(req, REPO_WRITE);
    const char *text = query_get(a, req->query, "path"), *marker = NULL;
    const char *path = repo ? deleted_path(req, repo, text ? text : "", PATH_ROOT_TOO) : NULL;
    struct purged_file after, *files = arena_alloc(a, ROWS * sizeof *files);
    char sha256[SHA256_DIGITS + 1], purged[32];

    if (!path)
        return;
    if (!marker_read(a, query_get(a, req->query, "marker"), &after)) {
        reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous page");
        return;
    }
    group_warn_of_members(req, repo);
    unsigned count = purged_files(worker_of(req)->reader, a, repo->id, path, &after, ROWS, files);
    json_t *items = json_array();
    for (const struct purged_file *file = files; file < files + count; file++) {
        const struct deletion_file described = { .path = file->path,
                                                 .name = file->name,
                                                 .version = file->version };
        hex_encode(file->sha256, sizeof file->sha256, sha256);
        json_array_append_new(items,
                              json_pack("{s:s, s:s, s:s, s:s}", "name",
                                        deletion_file_title(a, repo->type, &described), "path", file->path,
                                        "sha256", sha256, "purged", clock_rfc3339(file->purged_ms, purged)));
    }
    if (count == ROWS)
        marker = arena_printf(a, "%s%s", sha256,
                              base64url_encode(a, files[count - 1].path, strlen(files[count - 1].path)));
    reply_json(req, 200,
               json_pack("{s:o, s:s?, s:b}", "items", items, "marker", marker, "hasMore", !!marker));
}
