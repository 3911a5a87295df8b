/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, makes and forgets folders (pantera/registry/folders.h). */
#include "pantera/registry/folders.h"

#include <string.h>

#include "pantera/auth.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/made_folder.h"
#include "pantera/registry/reach.h"
#include "pantera/worker.h"

static json_t *made_below(struct http_request *req, const struct repo *repo, const char *folder)
{
    return made_folders(worker_of(req)->reader, &req->arena, repo->id, folder);
}

bool folder_has_files(struct http_request *req, const struct repo *repo, const char *folder)
{
    return artifact_has_folder(worker_of(req)->reader, repo->id, folder);
}

bool folder_exists(struct http_request *req, const struct repo *repo, const char *folder)
{
    return !*folder || folder_has_files(req, repo, folder) ||
           json_object_size(made_below(req, repo, folder)) > 0;
}

json_t *folder_made_children(struct http_request *req, const struct repo *repo, const char *folder)
{
    json_t *names = json_in(&req->arena, json_object()), *below = made_below(req, repo, folder), *made_ms;
    size_t prefix_length = *folder ? strlen(folder) + 1 : 0;
    const char *path;

    json_object_foreach (below, path, made_ms) {
        if (strlen(path) <= prefix_length)
            continue;
        size_t length = prefix_length + strcspn(path + prefix_length, "/");
        const char *child = arena_strndup(&req->arena, path, length);
        if (reach_shows_folder(req->reach, worker_of(req), repo, child))
            json_object_set_new(names, child + prefix_length, json_true());
    }
    return names;
}

struct folder_change { /* the request's memory */
    registry_done_cb *done;
};

static void on_changed(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    ((struct folder_change *)arg)->done(req, e, why);
}

static void change_propose(struct http_request *req, const struct repo *repo, const char *op,
                           const char *folder, registry_done_cb *done)
{
    struct folder_change *change = arena_alloc(&req->arena, sizeof *change);
    json_t *args = json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo->id, "path", folder);

    change->done = done;
    auth_propose(req, op, args, on_changed, change);
}

void folder_make(struct http_request *req, const struct repo *repo, const char *folder,
                 registry_done_cb *done)
{
    change_propose(req, repo, "folder.make", folder, done);
}

void folder_forget(struct http_request *req, const struct repo *repo, const char *folder,
                   registry_done_cb *done)
{
    change_propose(req, repo, "folder.forget", folder, done);
}
