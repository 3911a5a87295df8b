/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which downloads go to the bucket. The bucket sends the bytes with headers of its own, so everything
 * that depends on ours stays here. */
#include "src/registry/read/redirect.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/ledger.h"

/* A client repeats its conditions at the bucket, where the object has another ETag and date. A browser would
 * save the file under the object's random name. */
static bool request_can_follow(const struct http_request *req)
{
    const char *range = http_header(req, "range");

    if (req->method != HTTP_M_GET || req->explanation || agent_has(req, AGENT_IS_BROWSER))
        return false;
    if (range && strchr(range, ',')) /* S3 serves only one range. */
        return false;
    return !request_is_conditional(req) && !http_header(req, "if-range");
}

/* Indexes and manifests need their media type. A hidden file is content only if its digest names it, like a
 * layer of an image. */
static bool is_plain_content(const struct warm_entry *entry)
{
    const struct artifact_row *row = &entry->row;
    char sha256[65];

    if (row->content_type && strstr(row->content_type, "+json"))
        return false;
    hex_encode(row->digests.sha256, sizeof row->digests.sha256, sha256);
    return !row->hidden || text_has_suffix(entry->path, sha256);
}

bool redirect_is_wanted(struct http_request *req, const struct repo *repo, const struct warm_entry *entry)
{
    struct registry *r = worker_of(req)->registry;
    struct store *store;

    if (cluster_is_remote(worker_of(req)->cluster)) /* Its cache is closer to the client than the bucket. */
        return false;
    if (repo->settings->build_cache) /* Bazel does not follow redirects. */
        return false;
    if (entry->row.size < BLOB_REDIRECT_BYTES_LEAST || entry->unstored ||
        store_ref(r, entry->row.store, &store, NULL) != OK)
        return false;
    bool store_redirects =
        blob_redirect_seconds(store->blobs, entry->row.size) && !blob_is_down(store->blobs, BLOB_READ);
    store_unref(r, store);
    return store_redirects && !type_avoids_redirects(repo->type) && request_can_follow(req) &&
           is_plain_content(entry) && !object_is_bad(r->worker, entry->row.key);
}

bool redirect_reply(struct http_request *req, struct blob_store *store, const struct artifact_row *row)
{
    char *url;

    if (blob_presign(store, row->key, blob_redirect_seconds(store, row->size), &req->arena, &url) != OK)
        return false;
    http_set_header(req, "Location", url);
    http_reply(req, 302, NULL, "", 0);
    return true;
}
