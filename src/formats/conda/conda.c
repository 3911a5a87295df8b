/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/conda.c: channels for conda, mamba and pixi.
 * Not here: uploads (src/packages/publish/publish.c), writing of indexes (src/packages/suite). */
#include "src/formats/conda/conda.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/reply.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

static void missing(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

static bool is_among(const char *file, const char *const *names)
{
    while (*names && strcmp(file, *names) != 0)
        names++;
    return *names != NULL;
}

/* A proxy's record says what the file is. The file's name only gives the path, and a guess. */
static void package_get(struct http_request *req, const struct repo *repo, const char *folder,
                        const char *file)
{
    struct arena *a = &req->arena;
    struct document index = conda_locate_index(a, folder, conda_repodata_passes(req, repo));
    struct file_want want = { .path = arena_printf(a, "%s/%s", folder, file),
                              .index = &index,
                              .locate = conda_locate,
                              .named_by_index = true,
                              .owned_by_package = true };
    struct conda_file f;

    want.url_path = percent_encode(a, want.path, true);
    if (conda_file_read(a, file, &f)) {
        want.path = conda_file_path(a, &f, folder, file);
        want.package = f.name;
        want.version = f.version;
    }
    registry_file(req, repo, &want, reply_fail);
}

/* What a channel says besides its records. Solvers do not use it, so a proxy passes it on unchanged. */
static void extra_get(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct document_kind kind = {
        .name = "conda-extra", .limit = CONDA_REPODATA_MOST, .streamed = true, .compose = document_pass
    };
    struct document d = { .kind = &kind,
                          .path = arena_printf(&req->arena, ".index/%s", path),
                          .url_path = percent_encode(&req->arena, path, true) };

    if (repository_kind(repo) == REPO_PROXY)
        registry_document(req, repo, &d, reply_fail);
    else
        missing(req, path);
}

/* A file is also served at the path where it is stored, NAME/VERSION/FOLDER/FILE. */
static const char *without_package(struct arena *a, const char *folder, const char *file)
{
    struct conda_file f;
    const char *package = conda_file_read(a, file, &f) ? arena_printf(a, "%s/%s/", f.name, f.version) : "";

    return strncmp(folder, package, strlen(package)) == 0 ? folder + strlen(package) : folder;
}

/* FOLDER/FILE, FOLDER/shards/FILE, or a file at the top of a channel or label */
static void channel_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    static const char *const indexes[] = { "repodata.json", "repodata.json.zst", "current_repodata.json",
                                           "current_repodata.json.zst", NULL };
    static const char *const extras[] = { "channeldata.json", "notices.json", "run_exports.json",
                                          "run_exports.json.zst", NULL };
    struct arena *a = &req->arena;
    const char *path = *values, *file = path_file_name(path);
    const char *folder = arena_strndup(a, path, file > path ? (size_t)(file - path) - 1 : 0);
    const char *of_shards = text_without_suffix(a, folder, "/shards");
    const char *of_split = text_without_suffix(a, folder, "/" CONDA_SPLIT_FOLDER);
    const char *shard = text_without_suffix(a, file, CONDA_SHARD_SUFFIX);

    if (is_among(file, extras))
        extra_get(req, repo, path);
    else if (!conda_folder(folder))
        missing(req, path);
    else if (is_among(file, indexes))
        conda_repodata_get(req, repo, folder, file);
    else if (strcmp(file, CONDA_SHARD_LIST) == 0)
        conda_shards_get(req, repo, folder);
    else if (of_shards && shard)
        conda_shard_get(req, repo, of_shards, file);
    else if (of_split && shard && strlen(shard) == 64)
        conda_split_shard_get(req, repo, of_split, shard);
    else if (text_has_suffix(file, ".conda") || text_has_suffix(file, ".tar.bz2"))
        package_get(req, repo, without_package(a, folder, file), file);
    else
        missing(req, path);
}

static void package_put(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_publish(req, repo, values[0], &conda_publish);
}

static void package_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    struct conda_file f;

    if (!conda_file_read(a, values[1], &f))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", values[1]);
    else
        package_remove(req, repo, conda_file_path(a, &f, values[0], values[1]), false, reply_changed);
}

static void conda_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_route routes[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, "...", channel_get },
        { HTTP_M_DELETE, REPO_DELETE, ":subdir/:file", package_delete },
        { HTTP_M_PUT | HTTP_M_POST, REPO_WRITE, "...", package_put },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static void conda_import(struct imported *m)
{
    package_import(m, &conda_publish);
}

static enum err conda_validate(const struct response *r, struct why *why)
{
    if (!r->body.kind ||
        (r->body.size == 0 && !r->copy_has_bytes)) /* A subdir's index can be an empty file. */
        return validate_file(r, why);
    return response_first(r) == '{' || response_is_text(r) ? validate_json(r, why) : validate_archive(r, why);
}

static const struct package_label labels[] = {
    { "*.tar.bz2", "info/index.json", label_from_json, "name", "version" },
    { "*.conda", "info/index.json", label_from_json, "name", "version", .inner = "info-*" },
    { 0 },
};

const struct format conda_format = {
    .name = "conda",
    .clients = &conda_clients,
    .rules.identify = identify_conda,
    .rules.variant = variant_conda,
    .rules.is_unknown_to_scanners = true,
    .rules.model = &conda_model,
    .rules.validate = conda_validate,
    .rules.labels = labels,
    .rules.notation = &conda_notation,
    .rules.package_key = lower_case_key,
    .rules.version_compare = conda_version_compare,
    .error = reply_error_reason,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .keys = KEY_IN_PATH | KEY_IN_HEADER,
    .handle = conda_handle,
    .suite = &conda_suite,
    .import = conda_import,
    .import_digests = DIGEST_MD5,
    .import_places = true,
};
