/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, describes and deletes the artifacts of a repository, and shows how to
 * install them. downloads.c sends the files. A caller who has no right on a repository gets the
 * same response whether the repository exists or not. */
#include "api/artifacts/artifacts.h"

#include <stdlib.h>
#include <string.h>

#include "api/artifacts/upstream_state.h"
#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "api/repositories/repositories.h"
#include "pantera/meta/artifacts/import_label.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/search/property.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/view.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/packages/model.h"
#include "pantera/registry/document.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stored_path.h"

enum { TREE_LIMIT = 1000, COUNTED_MAX = 10000 };

/* --- repository and path: every endpoint checks them first --- */

const struct repo *artifacts_repo_named(struct http_request *req, const char *name, enum repo_action action)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, name);
    struct why why;

    if (repo && may_repo(principal_of(req), name, action))
        return repo;
    reply_refuse(req, refusal_repo(principal_of(req), name, repo != NULL, action, &why), &why);
    return NULL;
}

const struct repo *artifacts_part_named(struct http_request *req, const char *name, enum repo_action action)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, name);

    return repo && reach_enter(req, repo, action) ? repo : artifacts_repo_named(req, name, action);
}

const struct repo *artifacts_part(struct http_request *req, enum repo_action action)
{
    return artifacts_part_named(req, req->params[0], action);
}

const struct repo *artifacts_repo(struct http_request *req, enum repo_action action)
{
    return artifacts_repo_named(req, req->params[0], action);
}

/* Encodes the path again, because path_normalise expects a path as it stands in a URL. */
const char *artifacts_path(struct http_request *req, const char *text, enum artifacts_path_kind kind)
{
    struct arena *a = &req->arena;
    struct why why = { "" };
    char *path;
    size_t n;

    if (!text || (kind != PATH_ROOT_TOO && !*text)) {
        reply_fail_missing(req, "path", "'path' is required");
        return NULL;
    }
    text = percent_encode(a, *text == '/' ? text + 1 : text, true);
    text = arena_printf(a, "/%s", text);
    if (path_normalise(a, text, strlen(text), &path, &why)) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return NULL;
    }
    n = strlen(path);
    if (n > 1 && path[n - 1] == '/') {
        path[n - 1] = 0;
        if (kind == PATH_FILE)
            n = 0;
    }
    if ((kind != PATH_ROOT_TOO && !path[1]) || !n) {
        reply_fail_input(req, "path", "'path' must refer to %s", kind == PATH_FILE ? "a file" : "a folder");
        return NULL;
    }
    return path + 1;
}

const char *artifacts_query_path(struct http_request *req, enum artifacts_path_kind kind)
{
    const char *text = query_get(&req->arena, req->query, "path");

    return artifacts_path(req, !text && kind == PATH_ROOT_TOO ? "" : text, kind);
}

const struct repo *artifacts_holder(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);

    if (repository_kind(repo) != REPO_GROUP)
        return repo;
    int64_t id = stored_path_holder(offers_new(&req->arena, repo->name), w->reader, &req->arena, path);
    for (const struct repo **m = registry_members(w->registry, &req->arena, repo, REPO_GROUP); *m; m++)
        if ((*m)->id == id)
            return *m;
    return repo;
}

enum err artifacts_row(struct http_request *req, const struct repo *repo, const char *path,
                       struct artifact_row *ret)
{
    repo = artifacts_holder(req, repo, path);
    if (!reach_has_stored(req->reach, worker_of(req), repo, path))
        return ERR_NOT_FOUND;
    return artifact_get(worker_of(req)->reader, &req->arena, repo->id, path, ret);
}

/* Where patterns name paths, the path of the package's index stands for the package. */
bool artifacts_reach_has_name(struct arena *a, const struct reach *reach, const struct repo *repo,
                              const char *package)
{
    const char *index = format_index(a, repo->format, repo->name, package);

    return reach_has(reach, strchr(index + 1, '/') + 1, package);
}

void artifacts_missing(struct http_request *req, const char *path)
{
    struct why why;

    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "'%.200s' not found", path), &why);
}

/* --- tree --- */

/* ?marker= is the last name of the previous page in base64; folders end in a slash. NULL: the
 * marker is invalid and the error response has been sent. */
static const char *marker_read(struct http_request *req, bool *ret_given)
{
    const char *text = query_get(&req->arena, req->query, "marker");
    char *name, *slash;
    size_t n;

    *ret_given = text && *text;
    if (!*ret_given)
        return "";
    name = base64_decode(&req->arena, text, strlen(text), &n);
    slash = name ? strchr(name, '/') : NULL;
    if (!name || !n || n != strlen(name) || !utf8_valid(name, n) || slash == name || (slash && slash[1])) {
        reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous page");
        return NULL;
    }
    return name;
}

static unsigned tree_limit(struct http_request *req)
{
    const char *text = query_get(&req->arena, req->query, "limit");
    long n = text ? strtol(text, NULL, 10) : 0;

    return n < 1 || n > TREE_LIMIT ? TREE_LIMIT : (unsigned)n;
}

/* ?details=true saves programs that compare or copy a repository one request for each file. */
static void details_add(struct http_request *req, int64_t holder, const char *path,
                        const struct artifact_row *row, json_t *item)
{
    struct meta_reader *reader = worker_of(req)->reader;
    char time[32];

    json_object_set_new(item, "created", json_string(clock_rfc3339(row->created_ms, time)));
    json_object_set_new(item, "checksums", artifacts_checksums(&row->digests));
    json_object_update_new(item, json_pack("{s:s*, s:s*, s:o}", "content_type", row->content_type, "origin",
                                           import_origin(reader, &req->arena, holder, path), "properties",
                                           properties_get(reader, holder, path)));
    if (import_is_undated(reader, holder, path))
        json_object_set_new(item, "undated", json_true());
}

/* Several members of a group can have the path, so the entry may be that of another build. A file that the
 * repository does not serve stays in the tree, but has no details. */
static void holder_describe(struct http_request *req, const struct repo *repo, struct offers *offers,
                            const char *path, json_t *item)
{
    const char *details = query_get(&req->arena, req->query, "details");
    bool wants_details = details && strcmp(details, "true") == 0;
    struct meta_reader *reader = worker_of(req)->reader;
    struct artifact_row row;
    char time[32];

    if (!wants_details && repository_kind(repo) != REPO_GROUP)
        return;
    struct arena scratch;
    arena_init(&scratch);
    int64_t holder = stored_path_holder(offers, reader, &scratch, path);
    arena_release(&scratch);
    if (!holder || artifact_get(reader, &req->arena, holder, path, &row) != OK)
        return;
    const struct artifact_label label = { path, row.name, row.version, row.hidden };
    if (!reach_has_file(req->reach, &label))
        return;
    json_object_set_new(item, "size", json_integer(row.size));
    json_object_set_new(item, "modified", json_string(clock_rfc3339(row.modified_ms, time)));
    if (wants_details)
        details_add(req, holder, path, &row, item);
}

static json_t *tree_item(struct http_request *req, const struct repo *repo, struct offers *offers,
                         const char *folder, const struct registry_entry *e)
{
    struct arena *a = &req->arena;
    const char *path = *folder ? arena_printf(a, "%s/%s", folder, e->name) : e->name;
    char time[32];
    json_t *item = json_pack("{s:s, s:s, s:s}", "name", e->name, "path", path, "type",
                             e->directory ? "directory" : "file");

    if (format_path_is_part(worker_of(req)->registry, a, repo, path))
        json_object_set_new(item, "internal", json_true());
    if (!e->directory) {
        json_object_set_new(item, "size", json_integer(e->size));
        json_object_set_new(item, "modified", json_string(clock_rfc3339(e->modified_ms, time)));
        holder_describe(req, repo, offers, path, item);
    }
    return item;
}

struct file_count {
    bool is_build_cache;
    const struct reach *reach;
    int read, files;
};

static bool on_counted_file(const struct artifact_label *file, void *arg)
{
    struct file_count *count = arg;

    if (++count->read > COUNTED_MAX)
        return false;
    count->files += (!file->hidden || count->is_build_cache) && reach_has_file(count->reach, file);
    return true;
}

/* ?count=true tells how many files the deletion of a folder would remove. */
static void file_count_add(struct http_request *req, const struct repo *repo, const char *folder,
                           json_t *body)
{
    const char *wanted = query_get(&req->arena, req->query, "count");
    struct file_count count = { .reach = req->reach, .is_build_cache = repo->settings->build_cache };

    if (!wanted || strcmp(wanted, "true") != 0 || repository_kind(repo) == REPO_GROUP)
        return;
    artifact_labels(worker_of(req)->reader, repo->id, folder, false, on_counted_file, &count);
    json_object_set_new(body, "file_count", json_integer(count.files));
    json_object_set_new(body, "file_count_exact", json_boolean(count.read <= COUNTED_MAX));
}

void artifacts_tree(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *folder = repo ? artifacts_query_path(req, PATH_ROOT_TOO) : NULL, *after, *marker = NULL;
    struct registry_entry *entries;
    struct arena *a = &req->arena;
    unsigned count;
    bool more, given;
    json_t *items;

    if (!folder || !(after = marker_read(req, &given)))
        return;
    enum err e = reach_list(req->reach, worker_of(req), a, repo, folder, given ? after : NULL,
                            tree_limit(req), &entries, &count, &more);
    if (e == ERR_TOO_BIG)
        reply_fail_text(req, ERR_BAD_REQUEST, REACH_LIST_TOO_BIG);
    else if (e)
        artifacts_missing(req, folder);
    if (e)
        return;
    const char *parts = query_get(a, req->query, "parts");
    bool lists_parts = parts && strcmp(parts, "true") == 0 && *type_versions(repo->type); /* of images */
    struct offers *offers = offers_new(a, repo->name);
    items = json_array();
    meta_reader_share(worker_of(req)->reader, true); /* one transaction for all the files */
    for (unsigned i = 0; i < count; i++)
        if (!entries[i].hidden || lists_parts || repo->settings->build_cache)
            json_array_append_new(items, tree_item(req, repo, offers, folder, &entries[i]));
    meta_reader_share(worker_of(req)->reader, false);
    if (more) {
        const struct registry_entry *last = &entries[count - 1];
        marker = arena_printf(a, "%s%s", last->name, last->directory ? "/" : "");
        marker = base64url_encode(a, marker, strlen(marker));
    }
    json_t *body = json_pack("{s:o, s:s?, s:b}", "items", items, "marker", marker, "hasMore", more);
    file_count_add(req, repo, folder, body);
    reply_json(req, 200, body);
}

/* --- one artifact --- */

static void checksum(json_t *to, const char *name, bool known, const void *digest, size_t size)
{
    char hex[129];

    if (!known)
        return;
    hex_encode(digest, size, hex);
    json_object_set_new(to, name, json_string(hex));
}

json_t *artifacts_checksums(const struct digest_values *d)
{
    json_t *all = json_object();

    checksum(all, "md5", d->kinds & DIGEST_MD5, d->md5, sizeof d->md5);
    checksum(all, "sha1", d->kinds & DIGEST_SHA1, d->sha1, sizeof d->sha1);
    checksum(all, "sha256", d->kinds & DIGEST_SHA256, d->sha256, sizeof d->sha256);
    checksum(all, "sha512", d->kinds & DIGEST_SHA512, d->sha512, sizeof d->sha512);
    return all;
}

static json_t *label_json(const struct import_label *label)
{
    char time[32];
    json_t *json = json_pack("{s:s, s:s, s:s?, s:s}", "name", label->name, "version", label->version, "owner",
                             label->owner, "created", clock_rfc3339(label->created_ms, time));

    if (label->released_ms >= 0)
        json_object_set_new(json, "released", json_string(clock_rfc3339(label->released_ms, time)));
    return json;
}

static json_t *file_json(struct http_request *req, int64_t repo_id, const char *path,
                         const struct artifact_row *row)
{
    struct meta_reader *reader = worker_of(req)->reader;
    char modified[32], created[32];
    struct import_label label;
    json_t *json = json_pack("{s:s, s:s, s:I, s:s, s:s, s:s?, s:s?, s:s*, s:o}", "path", path, "name",
                             path_file_name(path), "size", (json_int_t)row->size, "modified",
                             clock_rfc3339(row->modified_ms, modified), "created",
                             clock_rfc3339(row->created_ms, created), "content_type", row->content_type,
                             "owner", row->owner, "origin", import_origin(reader, &req->arena, repo_id, path),
                             "checksums", artifacts_checksums(&row->digests));

    if (import_is_undated(reader, repo_id, path))
        json_object_set_new(json, "undated", json_true());
    if (import_label_get(reader, &req->arena, repo_id, path, &label) == OK)
        json_object_set_new(json, "imported", label_json(&label));
    return json;
}

/* Describes a path of which an import brought only the metadata. NULL: the caller can see no such import. */
static json_t *metadata_only_json(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);
    struct import_label label;

    if (!reach_has(req->reach, path, NULL))
        return NULL;
    for (const struct repo **m = registry_members(w->registry, &req->arena, repo, REPO_GROUP); *m; m++) {
        if (import_label_get(w->reader, &req->arena, (*m)->id, path, &label) != OK || !label.metadata_only)
            continue;
        struct artifact_row row = { .size = label.size,
                                    .created_ms = label.created_ms,
                                    .modified_ms = label.created_ms,
                                    .owner = label.owner,
                                    .digests = label.digests };
        json_t *json = file_json(req, (*m)->id, path, &row);
        json_object_set_new(json, "metadata_only", json_true());
        return json;
    }
    return NULL;
}

void artifacts_get(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_query_path(req, PATH_FILE) : NULL;
    struct artifact_row row;
    json_t *json;

    if (!path)
        return;
    if (artifacts_row(req, repo, path, &row) == OK)
        json = file_json(req, artifacts_holder(req, repo, path)->id, path, &row);
    else
        json = metadata_only_json(req, repo, path);
    if (!json)
        artifacts_missing(req, path);
    else if (json_flag_at(req->call->query, "upstream"))
        upstream_state_reply(req, artifacts_holder(req, repo, path), path, json);
    else
        reply_json(req, 200, json);
}

/* --- install instructions --- */

static bool is_there(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry_entry *entries;
    struct artifact_row row;
    unsigned count;
    bool more;

    return !artifacts_row(req, repo, path, &row) ||
           !reach_list(req->reach, worker_of(req), &req->arena, repo, path, NULL, 1, &entries, &count, &more);
}

void artifacts_pull(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_query_path(req, PATH_ANY) : NULL;

    if (!path)
        return;
    if (is_there(req, repo, path))
        reply_json(req, 200,
                   json_pack("{s:s, s:o}", "type", repo->type, "instructions",
                             artifacts_instructions(req, repo, path)));
    else
        artifacts_missing(req, path);
}

/* --- deletion --- */

/* A hidden file, or a folder such as ".index" whose first file is hidden. */
static bool is_hidden(struct http_request *req, const struct repo *repo, const char *path)
{
    struct meta_reader *r = worker_of(req)->reader;
    const char *folder = arena_printf(&req->arena, "%s/", path);
    struct artifact_file first;
    struct artifact_row row;

    if (*path == '.' && artifact_files(r, &req->arena, repo->id, folder, 1, &first) &&
        strncmp(first.path, folder, strlen(folder)) == 0)
        path = first.path;
    return !artifact_get(r, &req->arena, repo->id, path, &row) && row.hidden;
}

/* Refuses to delete what the packages of a hosted repository depend on. */
static enum err internal_check(struct http_request *req, const struct repo *repo, const char *path,
                               struct why *why)
{
    if (repo->settings->build_cache)
        return OK;
    if (!is_hidden(req, repo, path) &&
        !format_path_is_part(worker_of(req)->registry, &req->arena, repo, path))
        return OK;
    if (*path == '.') /* no list shows the server's own folders */
        return fail(why, ERR_NOT_FOUND, "'%.200s' not found", path);
    return fail(why, ERR_CONFLICT,
                "'%.100s' is an internal file, and deleting it would break packages; delete the version "
                "instead, or send \"force\": true",
                path);
}

struct deletion {
    const char *repo, *path;
    bool tree;
    registry_done_cb *done;
};

static void delete_unless_part(struct http_request *req, enum err e, const char *whole)
{
    const struct deletion *d = req->context;
    const struct repo *repo = artifacts_part_named(req, d->repo, REPO_DELETE);
    struct why why;

    if (!repo || !reach_admits_deletion(req, repo, d->path, d->tree, d->done))
        return;
    if (e)
        reply_fail(req, e, NULL);
    else if (whole)
        reply_refuse(req,
                     fail(&why, ERR_CONFLICT,
                          "cannot delete this file, because %.100s references it; delete that first, or send "
                          "\"force\": true",
                          whole),
                     &why);
    else
        format_remove(req, repo, d->path, d->tree, d->done);
}

void artifacts_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                      registry_done_cb *done)
{
    const struct deletion d = { arena_strdup(&req->arena, repo->name), path, tree, done };
    struct why why;
    enum err e;

    req->context = arena_memdup(&req->arena, &d, sizeof d);
    if (!reach_admits_deletion(req, repo, path, tree, done))
        return;
    if (repository_kind(repo) != REPO_LOCAL) /* a proxy fetches files again */
        format_remove(req, repo, path, tree, done);
    else if ((e = internal_check(req, repo, path, &why)))
        reply_refuse(req, e, &why);
    else
        format_whole_of(req, repo, path, delete_unless_part);
}

static void delete_body(struct http_request *req, json_t *body, bool tree)
{
    const struct repo *repo = artifacts_part(req, REPO_DELETE);
    const char *text = json_string_at(body, "path"), *path;

    if (!repo || !(path = artifacts_path(req, text, tree ? PATH_ANY : PATH_FILE)) || group_refuse(req, repo))
        return;
    if (json_flag_at(body, "force") && repo->settings->protect_immutable_tags)
        reply_fail_text(req, ERR_FORBIDDEN,
                        "'force' is not allowed because '%.100s' has protect_immutable_tags enabled; a "
                        "forced deletion could break an image",
                        repo->name);
    else if (json_flag_at(body, "force"))
        format_remove(req, repo, path, tree, reply_changed);
    else
        artifacts_remove(req, repo, path, tree, reply_changed);
}

/* A folder can have the name of a package, whose list of versions is stored elsewhere. */
static void on_folder_purged(struct http_request *req, enum err e, const struct why *why)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, req->params[0]);
    const struct package_model *model = repo ? package_model(repo->type) : NULL;
    struct arena *a = &req->arena;

    if (e || !model || !model->path || !may_repo(principal_of(req), repo->name, REPO_DELETE))
        reply_changed(req, e, why);
    else
        registry_purge(req, repo, model->path(a, package_key(a, repo->type, req->context)), false,
                       reply_changed);
}

/* Deletes what a proxy has cached, including the paths that it remembers as missing. */
void cache_delete(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_DELETE);
    const char *path;
    struct why why;

    if (!repo || !(path = artifacts_query_path(req, PATH_ROOT_TOO)))
        return;
    req->context = arena_strdup(&req->arena, path);
    if (repository_kind(repo) != REPO_PROXY)
        reply_refuse(req, fail_input(&why, repo->name, "'%.200s' is not a proxy", repo->name), &why);
    else if (*path && json_flag_at(req->call->query, "tree"))
        registry_purge(req, repo, path, true, on_folder_purged);
    else
        registry_purge(req, repo, path, !*path, reply_changed);
}

void artifacts_delete(struct http_request *req)
{
    delete_body(req, req->call->body, false);
}

void packages_delete(struct http_request *req)
{
    delete_body(req, req->call->body, true);
}
