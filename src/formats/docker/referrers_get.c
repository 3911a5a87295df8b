/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/referrers_get.c: GET of the manifests that refer to a digest, optionally of one
 * artifact type: the union of all members' lists. push.c maintains the list of a hosted repository. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

/* Some registries treat a tag like "sha256-<hex>" as the digest itself. Then they serve the subject
 * instead of the list of its referrers. */
static bool is_subject(const struct document_request *q, const struct document_source *s)
{
    char *tag = arena_strdup(q->arena, strrchr(q->path, '/') + 1), *dash = strchr(tag, '-');
    struct digest_values values;
    struct oci_digest digest;
    struct digester *d;

    if (!dash)
        return false;
    *dash = ':';
    if (!oci_digest_parse(tag, &digest))
        return false;
    d = digester_new(digest.kind);
    digester_update(d, s->data, s->size);
    digester_final(d, &values);
    digester_free(d);
    return oci_digest_matches(&digest, &values);
}

static enum err compose_referrers(const struct document_request *q, const struct document_source *sources,
                                  unsigned count, struct buf *ret, struct document_answer *answer,
                                  struct why *why)
{
    struct document_source *lists = arena_alloc(q->arena, (count + 1) * sizeof *lists);
    unsigned n = 0;

    for (unsigned i = 0; i < count; i++)
        if (!is_subject(q, &sources[i]))
            lists[n++] = sources[i];
    answer->content_type = TYPE_OCI_INDEX;
    return referrers_join(lists, n, q->variant, ret, why);
}

static const struct document_kind referrers_kind = {
    .name = "oci-referrers",
    .limit = REFERRERS_LIMIT,
    .compose = compose_referrers,
};

/* spec, "Unavailable Referrers API": if a registry has no referrers API, clients push the list as
 * an index, with a tag made of the subject's digest. */
static const char *fallback_tag(struct arena *a, const char *digest)
{
    const char *colon = strchr(digest, ':');

    return arena_printf(a, "%.*s-%.64s", (int)(colon - digest), digest, colon + 1);
}

struct referring { /* the request's memory */
    struct oci_call *call;
    struct document document;
    bool fallback;
};

/* spec, "Listing Referrers": without referrers the answer is an empty list, even if the digest does not
 * exist. */
static void failed(struct http_request *req, enum err e, const struct why *why)
{
    static const char empty[] = "{\"schemaVersion\":2,\"mediaType\":\"" TYPE_OCI_INDEX "\",\"manifests\":[]}";

    if (e != ERR_NOT_FOUND)
        reply_fail(req, e, why);
    else if (!request_current(req))
        reply_fail(req, ERR_NOT_CURRENT, NULL);
    else
        http_reply(req, 200, TYPE_OCI_INDEX, empty, sizeof empty - 1);
}

/* An upstream without the list can have the tag. */
static void on_referrers(struct http_request *req, enum err e, const struct why *why, const char *data,
                         size_t size, void *arg)
{
    struct referring *r = arg;
    const struct repo *repo = oci_repo(r->call);
    struct document *d = &r->document;
    const char *tag;

    (void)data, (void)size;
    if (!repo)
        return;
    if (e == ERR_NOT_FOUND && !r->fallback) {
        tag = fallback_tag(&req->arena, r->call->reference);
        d->path = tag_path(&req->arena, r->call->image, tag);
        d->url_path = arena_printf(&req->arena, "v2/%s/manifests/%s", r->call->image, tag);
        d->paged = false;
        r->fallback = true;
        registry_document_read(req, repo, d, on_referrers, r);
    } else if (e) {
        failed(req, e, why);
    } else {
        registry_document(req, repo, d, failed);
    }
}

void oci_referrers(struct oci_call *c, const struct repo *repo)
{
    struct http_request *req = c->req;
    const char *type = query_get(&req->arena, req->query, "artifactType");
    struct referring *r = arena_alloc(&req->arena, sizeof *r);
    struct oci_digest subject;

    if (!(req->method & (HTTP_M_GET | HTTP_M_HEAD))) {
        oci_not_allowed(req, "GET");
        return;
    }
    if (!oci_digest_parse(c->reference, &subject)) {
        oci_fail(req, 400, "DIGEST_INVALID", "'%.140s' is not a valid digest", c->reference);
        return;
    }
    *r = (struct referring){ .call = c };
    r->document = (struct document){
        .kind = &referrers_kind,
        .package = c->image,
        .path = referrers_path(&req->arena, c->image, &subject),
        .url_path = arena_printf(&req->arena, "v2/%s/referrers/%s", c->image, c->reference),
        .accept = TYPE_OCI_INDEX,
        .owns = remote_owns,
        .paged = true,
        .optional = true,
        .variant = type && *type ? type : NULL,
    };
    if (r->document.variant)
        http_set_header(req, "OCI-Filters-Applied", "artifactType");
    if (repository_kind(repo) == REPO_LOCAL)
        registry_document(req, repo, &r->document, failed);
    else
        registry_document_read(req, repo, &r->document, on_referrers, r);
}
