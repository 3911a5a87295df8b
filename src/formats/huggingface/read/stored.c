/* SPDX-License-Identifier: Apache-2.0 */
/* Applies refuse_files, share_gated and share_private to downloads through the management API. That API names
 * a file by its stored path, so it bypasses the Hub routes, which check these settings for other clients.
 *
 * hub_stored_evaluate either replies with an error, or calls `send_file`:
 *
 *   1. A path that is missing, or is no file of a model's commit, has no such rules.
 *   2. A file that matches refuse_files is rejected. Our own record of a commit is exempt.
 *   3. In a proxy, hub_find_model checks that the model is shared, and calls on_model_shared if so.
 *
 * `requested` is the repository that the request names. `member` stores the file: it is the same repository,
 * or a member of that group. */
#include "src/formats/huggingface/history.h"
#include "src/formats/huggingface/read/read.h"

struct stored_call {
    struct hub_call call;
    const char *path;
    stored_send_fn *send_file;
};

static void on_model_shared(const struct hub_found *found)
{
    const struct stored_call *stored = container_of(found->call, struct stored_call, call);

    stored->send_file(found->call->req, found->member, stored->path);
}

void hub_stored_evaluate(struct http_request *req, const struct repo *requested, const struct repo *member,
                         const char *path, stored_send_fn *send_file)
{
    struct arena *a = &req->arena;
    struct registry_stat row;
    struct hub_stored file;
    struct why why;

    if (!hub_stored_read(a, path, &file) ||
        registry_stat(worker_of(req)->registry, a, member, path, &row) != OK) {
        send_file(req, member, path);
        return;
    }
    struct stored_call *stored = arena_alloc(a, sizeof *stored);
    stored->call = (struct hub_call){ .req = req,
                                      .arena = a,
                                      .at = { HUB_STORED, file.model, "", file.commit, file.path },
                                      .asked = repo_ref_of(requested),
                                      .member = repo_ref_of(member) };
    stored->path = arena_strdup(a, path);
    stored->send_file = send_file;
    bool is_commit_record = record_time(file.path) != 0;
    if (!is_commit_record && refused_check(refused_patterns(&stored->call), file.path, &why) != OK)
        reply_fail(req, ERR_FORBIDDEN, &why);
    else if (repository_kind(member) == REPO_PROXY)
        hub_find_model(&stored->call, member, on_model_shared);
    else
        send_file(req, member, path);
}
