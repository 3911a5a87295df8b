/* SPDX-License-Identifier: Apache-2.0 */
/* Copies or moves a version, an image, a file or a folder to another repository (pantera/format/copy.h). */
#include "pantera/format/copy.h"

#include "api/artifacts/artifacts.h"
#include "api/internal.h"

/* Warns about each version in the array `versions`, and lists them in the answer's field `name`. */
static void left_behind_report(struct http_request *req, json_t *answer, const char *name, json_t *versions)
{
    const json_t *version;
    size_t i;

    json_array_foreach (versions, i, version)
        reply_warn(req, "%s", json_get_text(version, "message"));
    if (json_array_size(versions) > 0)
        json_object_set(answer, name, versions);
}

static void on_copied(struct http_request *req, enum err e, const struct why *why,
                      const struct copy_result *result)
{
    if (e) {
        reply_refuse(req, e, why);
        return;
    }
    json_t *answer = json_pack("{s:s*, s:s*, s:I, s:I, s:I}", "package", result->package, "version",
                               result->version, "files", (json_int_t)result->files, "bytes",
                               (json_int_t)result->bytes, "transferred", (json_int_t)result->transferred);
    left_behind_report(req, answer, "left_behind", result->left_behind);
    left_behind_report(req, answer, "managed_left_behind", result->managed_left_behind);
    reply_done(req, 200, answer);
}

/* False: the error was sent. */
static bool path_read(struct http_request *req, const char **path)
{
    return !*path || (*path = artifacts_path(req, *path, PATH_ROOT_TOO));
}

void copy_post(struct http_request *req)
{
    json_t *body = req->call->body;
    struct copy_order o = { .from = req->params[0], .finds_left_behind = true };

    o.to = json_string_at(body, "to");
    o.package = json_string_at(body, "package");
    o.version = json_string_at(body, "version");
    o.path = json_string_at(body, "path");
    o.to_package = json_string_at(body, "to_package");
    o.to_version = json_string_at(body, "to_version");
    o.to_path = json_string_at(body, "to_path");
    o.move = json_flag_at(body, "move");
    o.dry_run = json_flag_at(body, "dry_run");
    if (path_read(req, &o.path) && path_read(req, &o.to_path))
        format_copy(req, &o, on_copied);
}
