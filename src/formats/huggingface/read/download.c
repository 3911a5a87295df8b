/* SPDX-License-Identifier: Apache-2.0 */
/* Answers HEAD and GET for one file of a commit.
 *
 *   hub_find_commit (lookup.c) → on_commit_found looks the path up in the snapshot → entry_send
 *
 * entry_send leaves the download to registry_file. Only a HEAD for a file that a proxy has not cached is
 * answered from the snapshot alone. */
#include "pantera/base/text.h"
#include "pantera/reply/explain.h"
#include "src/formats/huggingface/history.h"
#include "src/formats/huggingface/read/read.h"
#include "src/formats/huggingface/read/snapshot.h"

/* The client checks only the size, so the proxy checks the digest. */
static struct digest_values entry_digests(const struct snapshot_entry *file)
{
    struct digest_values digests = { .kinds = DIGEST_GIT_BLOB };

    if (*file->sha256)
        return digests_of_sha256(file->sha256);
    (void)hex_decode(file->git_id, GIT_ID_LENGTH, digests.git_blob);
    return digests;
}

/* True if a HEAD can be answered without fetching the file. The client waits only ten seconds for a HEAD, and
 * also sends it for files that it has already. */
static bool snapshot_answers(const struct hub_found *found, const char *stored_path,
                             const struct digest_values *digests)
{
    struct http_request *req = found->call->req;
    struct registry *r = worker_of(req)->registry;
    struct registry_stat row;
    struct why why;

    if (req->method != HTTP_M_HEAD || req->explanation || repository_kind(found->member) != REPO_PROXY)
        return false;
    return registry_stat(r, &req->arena, found->member, stored_path, &row) != OK &&
           registry_listed_allowed(r, found->member, digests, &why) == OK;
}

static void entry_send(const struct hub_found *found, const struct snapshot_entry *file,
                       struct file_want want)
{
    struct http_request *req = found->call->req;
    struct arena *a = &req->arena;
    const char *etag = arena_printf(a, "\"%s\"", *file->sha256 ? file->sha256 : file->git_id);
    const struct file_facts facts = { .digests = entry_digests(file),
                                      .size = file->size,
                                      .released_ms = found->released_ms };

    /* The client names its copy after this tag, so it is the hub's even where our ETag is another. */
    http_set_header(req, "X-Linked-Etag", etag);
    http_set_header(req, "X-Linked-Size", arena_printf(a, "%lld", (long long)file->size));
    if (snapshot_answers(found, want.path, &facts.digests)) {
        http_set_header(req, "ETag", etag);
        http_set_header(req, "Accept-Ranges", "bytes");
        http_reply_begin(req, 200, HUB_FILE_TYPE, file->size);
        http_reply_end(req);
        return;
    }
    want.facts = &facts;
    want.expected = digests_of_sha256(file->sha256);
    want.url_path = arena_printf(a, "%s/resolve/%s/%s", found->call->at.model.web, found->commit,
                                 percent_encode(a, file->path, true));
    registry_file(req, found->member, &want, hub_fail_download);
}

static void on_commit_found(const struct hub_found *found)
{
    struct hub_call *call = found->call;
    const struct hub_address *at = &call->at;
    const struct file_want want = { .path = hub_stored_path(call->arena, at->model.package, found->commit,
                                                            at->path),
                                    .package = at->model.package,
                                    .version = found->commit,
                                    .content_type = HUB_FILE_TYPE };
    struct snapshot snapshot = snapshot_open(found->snapshot, found->snapshot_size);
    struct snapshot_entry file;
    struct why why;

    http_set_header(call->req, "X-Repo-Commit", found->commit);
    if (at->area == HUB_STORED && record_time(at->path) && repository_kind(found->member) == REPO_LOCAL) {
        registry_file(call->req, found->member, &want, hub_fail_download);
    } else if (!snapshot_find(snapshot, call->arena, at->path, &file) || file.size == SIZE_OF_FOLDER) {
        fail(&why, ERR_NOT_FOUND, "the commit %s has no file '%.150s'", found->commit, at->path);
        hub_fail(call->req, "EntryNotFound", ERR_NOT_FOUND, &why);
    } else if (refused_check(refused_patterns(call), at->path, &why) != OK) {
        explain(call->req, "policy", call->asked.name, EXPLAIN_REFUSED, "%s", why.text);
        hub_fail_download(call->req, ERR_FORBIDDEN, &why);
    } else {
        entry_send(found, &file, want);
    }
}

void hub_download(struct hub_call *call, const struct repo *repo)
{
    hub_find_commit(call, repo, on_commit_found);
}
