/* SPDX-License-Identifier: Apache-2.0 */
/* Applies refuse_files, share_gated and share_private to downloads through the management API. */
#include "src/formats/huggingface/history.h"
#include "src/formats/huggingface/read/read.h"

struct stored_call {
    struct hub_call call;
    const char *path;
    stored_send_fn *allowed;
};

static void on_model_shared(const struct hub_found *found)
{
    const struct stored_call *stored = container_of(found->call, struct stored_call, call);

    stored->allowed(found->call->req, found->member, stored->path);
}

void hub_stored_evaluate(struct http_request *req, const struct repo *asked, const struct repo *holder,
                         const char *path, stored_send_fn *allowed)
{
    struct arena *a = &req->arena;
    struct registry_stat row;
    struct hub_stored file;
    struct why why;

    if (!hub_stored_read(a, path, &file) ||
        registry_stat(worker_of(req)->registry, a, holder, path, &row) != OK) {
        allowed(req, holder, path);
        return;
    }
    struct stored_call *stored = arena_alloc(a, sizeof *stored);
    stored->call = (struct hub_call){ .req = req,
                                      .arena = a,
                                      .at = { HUB_STORED, file.model, "", file.commit, file.path },
                                      .asked = repo_ref_of(asked),
                                      .member = repo_ref_of(holder) };
    stored->path = arena_strdup(a, path);
    stored->allowed = allowed;
    if (!record_time(file.path) && refused_check(refused_patterns(&stored->call), file.path, &why) != OK)
        reply_fail(req, ERR_FORBIDDEN, &why);
    else if (repository_kind(holder) == REPO_PROXY)
        hub_find_model(&stored->call, holder, on_model_shared);
    else
        allowed(req, holder, path);
}
