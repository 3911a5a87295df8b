/* SPDX-License-Identifier: Apache-2.0 */
/* Copies or moves a version, an image, a file or a folder to another repository (pantera/format/copy.h). */
#include "pantera/format/copy.h"

#include "api/artifacts/artifacts.h"
#include "api/internal.h"

static void on_copied(struct http_request *req, enum err e, const struct why *why,
                      const struct copy_result *result)
{
    if (e)
        reply_refuse(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:I, s:I, s:I}", "files", (json_int_t)result->files, "bytes",
                             (json_int_t)result->bytes, "transferred", (json_int_t)result->transferred));
}

static bool switch_read(const json_t *body, const char *name, bool *ret_bad)
{
    const json_t *value = json_object_get(body, name);

    *ret_bad |= value && !json_is_boolean(value);
    return json_is_true(value);
}

/* False: the error was sent. */
static bool path_read(struct http_request *req, const char **path)
{
    return !*path || (*path = artifacts_path(req, *path, PATH_ROOT_TOO));
}

static void copy_body(struct http_request *req, json_t *body)
{
    bool bad = false;
    struct copy_order o = { .from = req->params[0] };

    o.to = api_string(body, "to", &bad);
    o.package = api_string(body, "package", &bad);
    o.version = api_string(body, "version", &bad);
    o.path = api_string(body, "path", &bad);
    o.to_package = api_string(body, "to_package", &bad);
    o.to_version = api_string(body, "to_version", &bad);
    o.to_path = api_string(body, "to_path", &bad);
    o.move = switch_read(body, "move", &bad);
    o.dry_run = switch_read(body, "dry_run", &bad);
    if (bad || !o.to)
        reply_fail_text(
            req, ERR_BAD_REQUEST,
            "expected the texts 'to', and 'package' and 'version' or 'path'; 'move' and 'dry_run' "
            "are true or false");
    else if (path_read(req, &o.path) && path_read(req, &o.to_path))
        format_copy(req, &o, on_copied);
}

void copy_post(struct http_request *req)
{
    if (artifacts_repo(req, REPO_READ))
        api_body(req, copy_body);
}
