/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/blobs.c: GET, HEAD and DELETE of a blob. Blobs never change. */
#include <string.h>

#include "pantera/registry/reuse.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

static void failed(struct http_request *req, enum err e, const struct why *why)
{
    oci_fail_as(req, e, why, "BLOB_UNKNOWN");
}

static void on_deleted(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        oci_fail_as(req, e, why, "BLOB_UNKNOWN");
    else
        oci_answer_deleted(req);
}

bool oci_is_push_probe(const struct oci_call *c, const struct repo *repo)
{
    return c->req->method == HTTP_M_HEAD && oci_may(c->req, repo->name, c->image, OCI_PUSH);
}

static void unknown(struct oci_call *c)
{
    oci_fail(c->req, 404, "BLOB_UNKNOWN", "blob %.140s not found in '%.100s'", c->reference, c->name);
}

static void on_reused(bool is_gone, void *call)
{
    struct oci_call *c = call;
    const struct repo *repo = oci_repo(c);
    struct oci_digest digest;

    if (repo && (is_gone || !oci_digest_parse(c->reference, &digest) ||
                 !registry_get(c->req, repo, blob_path(&c->req->arena, c->image, &digest), failed)))
        unknown(c);
}

void oci_blob(struct oci_call *c, const struct repo *repo)
{
    struct http_request *req = c->req;
    struct oci_digest digest;
    const char *path;

    if (!(req->method & (HTTP_M_GET | HTTP_M_HEAD | HTTP_M_DELETE))) {
        oci_not_allowed(req, "GET, HEAD, DELETE");
        return;
    }
    if (!oci_digest_parse(c->reference, &digest)) {
        oci_fail(req, 400, "DIGEST_INVALID", "'%.140s' is not a valid digest", c->reference);
        return;
    }
    http_set_header(req, "Docker-Content-Digest", c->reference);
    if (repository_kind(repo) != REPO_LOCAL) {
        remote_blob(c, repo, &digest);
        return;
    }
    path = blob_path(&req->arena, c->image, &digest);
    if (req->method == HTTP_M_DELETE) {
        if (!oci_answer_collected(c, repo, path))
            registry_delete(req, repo, path, on_deleted);
        return;
    }
    bool is_push_probe = oci_is_push_probe(c, repo);
    if (is_push_probe && registry_is_damaged(req, repo, path)) {
        unknown(c);
        return;
    }
    if (is_push_probe && registry_reuse(req, repo, path, on_reused, c))
        return;
    if (!registry_get(req, repo, path, failed))
        unknown(c);
}
