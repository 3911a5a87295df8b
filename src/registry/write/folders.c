/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, makes and forgets folders (pantera/registry/folders.h). */
#include "pantera/registry/folders.h"

#include <string.h>

#include "pantera/auth.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/made_folder.h"
#include "pantera/registry/reach.h"
#include "pantera/worker.h"

bool folder_has_files(struct http_request *req, const struct repo *repo, const char *folder)
{
    return artifact_has_folder(worker_of(req)->reader, repo->id, folder);
}

bool folder_exists(struct http_request *req, const struct repo *repo, const char *folder)
{
    return !*folder || folder_has_files(req, repo, folder) ||
           made_folder_exists(worker_of(req)->reader, repo->id, folder);
}

json_t *folder_made_children(struct http_request *req, const struct repo *repo, const char *folder)
{
    json_t *names = json_in(&req->arena, json_object()), *made_ms;
    json_t *children = made_folders(worker_of(req)->reader, &req->arena, repo->id, folder, false);
    size_t prefix_length = *folder ? strlen(folder) + 1 : 0;
    const char *child;

    json_object_foreach (children, child, made_ms)
        if (reach_shows_folder(req->reach, worker_of(req), repo, child))
            json_object_set_new(names, child + prefix_length, json_true());
    return names;
}

struct folder_change { /* the request's memory */
    const char *op, *folder;
    int64_t repo_id;
    registry_done_cb *done;
};

static void change_propose(struct http_request *req, struct folder_change *change);

static void on_changed(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    struct folder_change *change = arg;

    if (e == OK && json_is_true(json_object_get(result, "more")))
        change_propose(req, change);
    else
        change->done(req, e, why);
}

static void change_propose(struct http_request *req, struct folder_change *change)
{
    json_t *args = json_pack("{s:I, s:s}", "repo_id", (json_int_t)change->repo_id, "path", change->folder);

    auth_propose(req, change->op, args, on_changed, change);
}

static void change_begin(struct http_request *req, const struct repo *repo, const char *op,
                         const char *folder, registry_done_cb *done)
{
    struct folder_change *change = arena_alloc(&req->arena, sizeof *change);

    *change = (struct folder_change){ op, arena_strdup(&req->arena, folder), repo->id, done };
    change_propose(req, change);
}

void folder_make(struct http_request *req, const struct repo *repo, const char *folder,
                 registry_done_cb *done)
{
    change_begin(req, repo, "folder.make", folder, done);
}

void folder_forget(struct http_request *req, const struct repo *repo, const char *folder,
                   registry_done_cb *done)
{
    change_begin(req, repo, "folder.forget", folder, done);
}
