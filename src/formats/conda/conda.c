/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/conda.c: channels for conda, mamba and pixi.
 * Not here: uploads (src/packages/publish.c), writing of indexes (src/packages/suite_*.c). */
#include "src/formats/conda/conda.h"

#include <string.h>

#include "pantera/format.h"
#include "pantera/reply.h"
#include "pantera/text.h"
#include "src/formats/verbs.h"
#include "src/formats/notations.h"
#include "src/formats/retention.h"

static void package_get(struct http_request *req, const struct repo *repo, const char *subdir,
                        const char *file)
{
    struct arena *a = &req->arena;
    struct conda_file f;

    if (!conda_subdir(subdir) || !conda_file_read(a, file, &f)) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.60s/%.200s' not found", subdir, file);
        return;
    }
    struct file_want want = { .path = conda_file_path(a, &f, subdir, file),
                              .package = f.name,
                              .version = f.version,
                              .url_path = percent_encode(a, arena_printf(a, "%s/%s", subdir, file), true) };
    registry_file(req, repo, &want, reply_fail);
}

/* SUBDIR/FILE */
static void channel_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    static const char *const indexes[] = { "repodata.json", "repodata.json.zst", "current_repodata.json",
                                           "current_repodata.json.zst" };
    const char *subdir = values[0], *file = values[1];

    for (unsigned i = 0; i < sizeof indexes / sizeof *indexes; i++)
        if (strcmp(file, indexes[i]) == 0 && conda_subdir(subdir)) {
            conda_repodata_get(req, repo, subdir, file);
            return;
        }
    if (strcmp(file, "repodata_shards.msgpack.zst") == 0 && conda_subdir(subdir))
        conda_shards_get(req, repo, subdir);
    else
        package_get(req, repo, subdir, file);
}

static void shard_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    conda_shard_get(req, repo, values[0], values[1]);
}

/* NAME/VERSION/SUBDIR/FILE, where the file is stored */
static void stored_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_get(req, repo, values[2], values[3]);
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
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, ":subdir/:file", channel_get },
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, ":subdir/shards/:file", shard_get },
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, ":name/:version/:subdir/:file", stored_get },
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

const struct format conda_format = {
    .name = "conda",
    .rules.notation = &conda_notation,
    .rules.package_key = lower_case_key,
    .rules.version_compare = conda_version_compare,
    .error = reply_error_reason,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .keys = KEY_IN_PATH | KEY_IN_HEADER,
    .handle = conda_handle,
    .retention = &conda_retention,
    .remove = package_remove,
    .suite = &conda_suite,
    .import = conda_import,
    .import_digests = DIGEST_MD5,
    .import_places = true,
};
