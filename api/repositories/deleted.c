/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and restores deleted files that a repository still keeps (pantera/meta/artifacts/deleted.h),
 * and frees the versions of deleted files for other content. */
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"

#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "api/repositories/purge.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/pin_preview.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/packages/package.h"
#include "pantera/packages/package_restore.h"
#include "pantera/registry/reach.h"

enum { ROWS = 500 };

/* A marker is "PATH
ID" in base64. */
static bool marker_read(struct arena *a, const char *marker, struct deleted_row *ret)
{
    size_t size;

    *ret = (struct deleted_row){ .path = "" };
    if (!marker)
        return true;
    char *rest = base64_decode(a, marker, strlen(marker), &size);
    if (!rest)
        return false;
    ret->path = strsep(&rest, "\n");
    return rest && api_number(rest, &ret->id);
}

static const char *marker_of(struct arena *a, const struct deleted_row *row)
{
    const char *text = arena_printf(a, "%s\n%lld", row->path, (long long)row->id);

    return base64url_encode(a, text, strlen(text));
}

const char *deleted_path(struct http_request *req, const struct repo *repo, const char *text,
                         enum artifacts_path_kind kind)
{
    return artifacts_path(
        req, text && *type_versions(repo->type) ? image_name_to_path(&req->arena, text) : text, kind);
}

static json_t *copy_json(struct arena *a, const struct repo *repo, const struct deleted_row *row)
{
    char deleted[32], until[32], sha256[65];

    hex_encode(row->digests.sha256, sizeof row->digests.sha256, sha256);
    const char *name = *type_versions(repo->type) ? image_path_to_name(a, row->path) : row->path;
    return json_pack("{s:I, s:s, s:s, s:s?, s:I, s:s, s:s, s:s}", "id", (json_int_t)row->id, "path",
                     row->path, "name", name, "version", row->version, "size", (json_int_t)row->size,
                     "sha256", sha256, "deleted", clock_rfc3339(row->deleted_ms, deleted), "until",
                     clock_rfc3339(row->until_ms, until));
}

void deleted_get(struct http_request *req)
{
    struct arena *a = &req->arena;
    const struct repo *repo = artifacts_repo(req, REPO_READ);
    const char *text = query_get(a, req->query, "path");
    const char *path = repo ? deleted_path(req, repo, text ? text : "", PATH_ROOT_TOO) : NULL;
    struct deleted_row after, *rows = arena_alloc(a, ROWS * sizeof *rows);

    if (!path)
        return;
    if (!marker_read(a, query_get(a, req->query, "marker"), &after)) {
        reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous page");
        return;
    }
    group_warn_of_members(req, repo);
    unsigned count = deleted_copies(worker_of(req)->reader, a, repo->id, path, &after, ROWS, rows);
    json_t *items = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, copy_json(a, repo, &rows[i]));
    const char *marker = count == ROWS ? marker_of(a, &rows[count - 1]) : NULL;
    reply_json(req, 200,
               json_pack("{s:o, s:s?, s:b}", "items", items, "marker", marker, "hasMore", !!marker));
}

/* Checks that the copy `id` is at or below `path`, and that no other file is in its way. */
static enum err copy_choose(struct http_request *req, const struct repo *repo, const char *path, int64_t id,
                            struct restore_way *way, struct why *why)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct arena *a = &req->arena;
    const char *folder = arena_printf(a, "%s/", path);
    struct deleted_row copy, newest;
    struct artifact_row present;

    if (deleted_find(reader, a, repo->id, id, &copy) != OK ||
        (strcmp(copy.path, path) != 0 && strncmp(copy.path, folder, strlen(folder)) != 0))
        return fail(why, ERR_NOT_FOUND, "no deleted file with id %lld found at '%.150s'", (long long)id,
                    path);
    bool is_in_the_way = artifact_get(reader, a, repo->id, copy.path, &present) == OK &&
                         memcmp(present.digests.sha256, copy.digests.sha256, sizeof copy.digests.sha256) != 0;
    int64_t deletion_id = deleted_deletion_id(reader, id);
    if (is_in_the_way && deletion_is_overwrite(reader, deletion_id))
        return fail(why, ERR_CONFLICT,
                    "'%.150s' was overwritten. To get this content back, run: pantera deletion undo %lld",
                    copy.path, (long long)deletion_id);
    if (is_in_the_way)
        return fail(why, ERR_CONFLICT,
                    "'%.150s' already exists with different content. Delete the existing file, then retry "
                    "the restore",
                    copy.path);
    bool is_default = strcmp(copy.path, path) == 0 &&
                      deleted_before(reader, a, repo->id, path, INT64_MAX, &newest) == OK && newest.id == id;
    if (!is_default)
        way->choice.deleted_id = deleted_last_of_commit(reader, &copy);
    return OK;
}

static void on_restored(struct http_request *req, enum err e, const struct why *why,
                        const struct restored *ret)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:I, s:b}", "files", (json_int_t)ret->files, "more", ret->more));
}

void restore_files_post(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_WRITE);
    const struct format *format = repo ? format_find(repo->format) : NULL;
    struct restore_way *way = arena_alloc(&req->arena, sizeof *way);
    const char *text = json_string_at(req->call->body, "path"), *path;
    const json_t *id = json_object_get(req->call->body, "id");
    struct why why;

    if (!format || !(path = deleted_path(req, repo, text, PATH_ANY)) || group_refuse(req, repo))
        return;
    if (format->rules.is_its_files)
        way->restore = format->restore;
    else
        *way = (struct restore_way){ format->import_digests, format->importable, format->import, NULL };
    enum err e = json_is_integer(id) ? copy_choose(req, repo, path, json_integer_value(id), way, &why) : OK;
    if (e == OK)
        package_restore(req, repo, path, way, on_restored);
    else
        reply_refuse(req, e, &why);
}

static void on_freed(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_incref(result));
}

/* Freeing needs the delete permission, or an administrator after a promotion. `args` are pin.free's. */
static enum err deleter_check(struct http_request *req, const json_t *args, struct why *why)
{
    enum { PINS_MAX = 5000 };
    const char *path = json_string_at(args, "path"), *package = json_string_at(args, "package");
    struct pinned_file *pins;
    unsigned count = pin_free_preview(worker_of(req)->reader, &req->arena, args, PINS_MAX, &pins);
    bool is_allowed = count > 0 || reach_has(req->reach, path, package), is_promoted = false;

    for (const struct pinned_file *pin = pins; count > 0 && pin < pins + count; pin++) {
        const struct artifact_label file = { .path = pin->path, .name = pin->package };
        is_allowed = is_allowed && reach_has_file(req->reach, &file);
        is_promoted = is_promoted || pin->is_promoted;
    }
    if (!is_allowed)
        return reach_refusal(req->reach, req, path ? path : json_get_text(args, "package"), why);
    if (is_promoted)
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: only an administrator can free a promoted version");
    if (count == PINS_MAX)
        return fail(why, ERR_FORBIDDEN,
                    "permission denied: only an administrator can free %d files or more at once", PINS_MAX);
    return OK;
}

void free_version_post(struct http_request *req)
{
    bool is_admin = may(req->principal, PERM_ADMIN);
    const struct repo *repo = is_admin ? artifacts_repo(req, REPO_READ) : artifacts_part(req, REPO_DELETE);
    const char *text = json_string_at(req->call->body, "path"), *path = NULL;
    const char *package = json_string_at(req->call->body, "package");
    const char *version = json_string_at(req->call->body, "version");
    const char *member = json_string_at(req->call->body, "member");

    if (!repo || (text && !(path = deleted_path(req, repo, text, PATH_ANY))))
        return;
    bool is_group = repository_kind(repo) == REPO_GROUP;
    if (member && (!is_group || path || package || version)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'member' is only for groups, and must be sent alone");
        return;
    }
    if (is_group && package && version) {
        package = package_key(&req->arena, repo->type, package);
        version = version_key(&req->arena, repo->type, version);
    }
    json_t *args = json_in(&req->arena,
                           json_pack("{s:I, s:s*, s:s*, s:s*, s:s*}", "repo_id", (json_int_t)repo->id, "path",
                                     path, "package", package, "version", version, "member", member));
    struct why why;
    enum err e = OK;
    if (!is_admin)
        e = is_group ? refusal(req->principal, PERM_ADMIN, &why) : deleter_check(req, args, &why);
    if (e == OK)
        api_propose(req, is_group ? "owner.forget" : "pin.free", json_incref(args), on_freed);
    else
        reply_refuse(req, e, &why);
}
