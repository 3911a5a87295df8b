/* SPDX-License-Identifier: Apache-2.0 */
/* Shows and changes the properties of files (pantera/meta/search/property.h). */
#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/search/property.h"
#include "pantera/registry/reach.h"

void properties_show(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    const char *path = repo ? artifacts_query_path(req, PATH_FILE) : NULL;
    struct meta_reader *reader = worker_of(req)->reader;
    struct artifact_row row;

    if (!path)
        return;
    if (artifacts_row(req, repo, path, &row) || row.hidden)
        artifacts_missing(req, path);
    else
        reply_json(req, 200,
                   json_pack("{s:s, s:o}", "path", path, "properties",
                             properties_get(reader, artifacts_holder(req, repo, path)->id, path)));
}

static void on_changed(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_incref(result));
}

void properties_patch(struct http_request *req)
{
    json_t *body = req->call->body;
    const struct repo *repo = artifacts_part(req, REPO_WRITE);
    json_t *set = json_object_get(body, "set"), *recursive = json_object_get(body, "recursive"), *values;
    const char *path =
        repo ? artifacts_query_path(req, json_is_true(recursive) ? PATH_ROOT_TOO : PATH_ANY) : NULL;
    const char *key;
    struct why why;

    if (!path)
        return;
    if (json_is_true(recursive) && !artifacts_repo(req, REPO_WRITE))
        return;
    if (!reach_has_stored(req->reach, worker_of(req), repo, path)) {
        reply_refuse(req, reach_refusal(req->reach, req, path, &why), &why);
        return;
    }
    json_object_foreach (set, key, values)
        if (json_is_string(values))
            json_object_set_new(set, key, json_pack("[O]", values));
    api_propose(req, "property.change",
                json_pack("{s:I, s:s, s:O*, s:O*, s:O*}", "repo_id", (json_int_t)repo->id, "path", path,
                          "recursive", recursive, "set", set, "remove", json_object_get(body, "remove")),
                on_changed);
}
