/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/push.c: PUT of a manifest. One commit stores it under its digest and its tags and adds
 * it to its subject's list of referrers. The commit fails if anything that the manifest refers to is
 * missing. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/sign/cosign.h"
#include "pantera/packages/package.h"
#include "src/formats/docker/docker.h"
#include "src/formats/docker/image/signatures.h"

enum { TAGS_LIMIT = 64 };

struct push { /* upload.format */
    const char *reference, *query;
    bool may_overwrite;
    bool is_replay;
    struct oci_digest digest;
    const char *tags[TAGS_LIMIT];
    unsigned tag_count;
    struct oci_manifest m;
    json_t *descriptor; /* for its subject's list of referrers */
    struct deleted_manifest *deleted_manifests;
    size_t checked_layers; /* of m.doubtful_layers */
};

static void begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct push *p = arena_alloc(&u->arena, sizeof *p);

    u->format = p;
    if (!req) { /* a rebuild replays the manifest as IMAGE@DIGEST */
        *p = (struct push){ .reference = strchr(u->path, '@') + 1, .query = "", .is_replay = true };
        u->package = arena_strndup(&u->arena, u->path, strcspn(u->path, "@"));
        return;
    }
    const struct oci_call *c = req->context;
    p->reference = arena_strdup(&u->arena, c->reference);
    p->query = arena_strdup(&u->arena, req->query);
    p->may_overwrite = oci_may(req, repo->name, c->image, OCI_OVERWRITE);
    u->package = arena_strdup(&u->arena, c->image);
}

/* --- on the pool --- */

/* spec: "PUT /v2/<name>/manifests/<digest>?tag=1.2.3&tag=1.2": reads every tag=. */
static enum err tags_read(struct push *p, struct arena *a, struct why *why)
{
    for (const char *at = p->query; *at; at += strcspn(at, "&"), at += *at == '&') {
        size_t n = strcspn(at, "&");
        char *tag = strncmp(at, "tag=", 4) != 0 ? NULL : query_get(a, arena_strndup(a, at, n), "tag");
        if (!tag)
            continue;
        if (p->tag_count == TAGS_LIMIT)
            return fail(why, ERR_BAD_REQUEST, "one push can set at most %d tags", TAGS_LIMIT);
        if (!oci_tag_valid(tag))
            return fail(why, ERR_BAD_REQUEST,
                        "'%.130s' is not a valid tag: use at most 128 letters, digits, '_', '.' and '-', and "
                        "do not begin with '.' or '-'",
                        tag);
        p->tags[p->tag_count++] = tag;
    }
    return OK;
}

/* Reads the digest or tag of the URL, and compares the digest with the body. */
static enum err reference_read(struct push *p, struct upload *u, struct why *why)
{
    bool by_digest = strchr(p->reference, ':') != NULL;
    struct digest_values got;

    if (by_digest && !oci_digest_parse(p->reference, &p->digest))
        return fail(why, ERR_DIGEST_MISMATCH, "'%.140s' is not a valid digest", p->reference);
    if (!by_digest && !oci_tag_valid(p->reference))
        return fail(why, ERR_BAD_REQUEST, "'%.140s' is not a valid tag", p->reference);
    struct digester *d = digester_new(DIGEST_SHA256 | p->digest.kind);
    digester_update(d, u->parts->data, u->parts->size);
    digester_final(d, &got);
    digester_free(d);
    if (by_digest)
        return oci_digest_matches(&p->digest, &got)
                   ? tags_read(p, &u->arena, why)
                   : fail(why, ERR_DIGEST_MISMATCH, "the manifest does not match the digest in the URL");
    p->digest = oci_digest_of(&got, DIGEST_SHA256);
    p->tags[p->tag_count++] = p->reference;
    return OK;
}

static void manifest_put(struct upload *u, const char *path, const char *version, enum file_rule rule)
{
    const struct push *p = u->format;
    /* People pull what has a tag of their choice, so such a tag claims the name. */
    bool is_chosen_tag = version && !oci_tag_subject(&u->arena, version, &(struct oci_digest){ 0 });

    upload_put(u, &(struct upload_file){ .path = path,
                                         .content_type = p->m.media_type,
                                         .data = u->parts->data,
                                         .size = u->parts->size,
                                         .is_attachment = p->m.kind == OCI_KIND_ATTACHMENT && !is_chosen_tag,
                                         .manifest_kind = oci_kind_name(p->m.kind),
                                         .version = version,
                                         .rule = rule });
}

static enum err inspect(struct upload *u, int fd, struct why *why)
{
    struct push *p = u->format;
    struct arena *a = &u->arena;
    enum err e = oci_manifest_parse(a, u->parts->data, u->parts->size, u->content_type, &p->m, why);

    (void)fd;
    if (!e)
        e = reference_read(p, u, why);
    if (e)
        return e;
    u->release.version = oci_digest_text(a, &p->digest);
    manifest_put(u, manifest_path(a, u->package, &p->digest), NULL, FILE_FINAL);
    for (unsigned i = 0; i < p->tag_count; i++)
        manifest_put(u, tag_path(a, u->package, p->tags[i]), p->tags[i],
                     p->may_overwrite ? FILE_REPLACE : FILE_FINAL);
    if (p->m.has_subject) {
        p->descriptor = json_in(a, referrers_descriptor(&p->m, u->release.version, u->parts->size));
        u->document = referrers_path(a, u->package, &p->m.subject);
    }
    return OK;
}

static void to_inspect(struct parcel *p, struct upload *u)
{
    struct push *push = upload_format(u, sizeof *push);

    parcel_text(p, &push->reference);
    parcel_text(p, &push->query);
    parcel_bool(p, &push->may_overwrite);
}

static void digest_parcel(struct parcel *p, struct oci_digest *digest)
{
    const char *text = parcel_arrives(p) ? NULL : oci_digest_text(parcel_arena(p), digest);

    parcel_text(p, &text);
    parcel_require(p, !parcel_arrives(p) || oci_digest_parse(text, digest));
}

static void from_inspect(struct parcel *p, struct upload *u)
{
    struct push *push = u->format;
    struct oci_manifest *m = &push->m;

    parcel_require(p, u->release.version != NULL);
    PARCEL_BELOW(p, push->tag_count, TAGS_LIMIT + 1);
    for (unsigned i = 0; i < push->tag_count && i < TAGS_LIMIT; i++) {
        parcel_text(p, &push->tags[i]);
        parcel_require(p, oci_tag_valid(push->tags[i]));
    }
    parcel_bool(p, &m->has_subject);
    if (m->has_subject)
        digest_parcel(p, &m->subject);
    parcel_json(p, &push->descriptor);
    PARCEL_BELOW(p, m->kind, OCI_KINDS);
    parcel_json(p, &m->doubtful_layers);
    parcel_list(p, &m->references, &m->reference_count, sizeof *m->references);
    for (unsigned i = 0; i < m->reference_count; i++) {
        digest_parcel(p, &m->references[i].digest);
        parcel_bool(p, &m->references[i].manifest);
        parcel_bool(p, &m->references[i].either);
    }
}

/* --- a repository with trusted keys takes only attachments, because an image is signed after its push --- */

static enum err unsigned_refuse(const struct upload *u, struct why *why)
{
    return fail(why, ERR_FORBIDDEN,
                "'%.60s' accepts only signed images, so you cannot push or tag here. Push to another "
                "repository, sign the image, and promote it with 'pantera package copy'",
                u->repo);
}

static void on_layer_checked(enum err e, const struct why *why, void *arg)
{
    struct upload *u = arg;
    struct why refusal;

    ((struct push *)u->format)->checked_layers++;
    if (e == ERR_FORBIDDEN || e == ERR_NOT_FOUND)
        upload_compare_resume(u, unsigned_refuse(u, &refusal), &refusal);
    else
        upload_compare_resume(u, e, why);
}

static bool is_plain_attachment(struct upload *u)
{
    const struct push *p = u->format;

    for (unsigned i = 0; i < p->tag_count; i++)
        if (!oci_tag_subject(&u->arena, p->tags[i], &(struct oci_digest){ 0 }))
            return false;
    return p->m.kind == OCI_KIND_ATTACHMENT && !p->deleted_manifests; /* it must not revive an image */
}

static enum err layer_check_begin(struct upload *u, struct worker *w, const struct repo *repo,
                                  struct why *why)
{
    const struct push *p = u->format;
    const char *text = json_string_value(json_array_get(p->m.doubtful_layers, p->checked_layers));
    struct oci_digest digest;

    if (!text || !oci_digest_parse(text, &digest))
        return unsigned_refuse(u, why);
    upload_compare_pause(u);
    oci_layer_check(w, repo, blob_path(&u->arena, u->package, &digest), on_layer_checked, u);
    return OK;
}

/* --- what the manifest refers to must exist, unless the repository allows sparse manifests --- */

static enum err compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    struct push *p = u->format;
    struct registry_stat stat;
    struct oci_digest digest;

    if (!oci_digest_parse(u->release.version, &digest))
        return fail(why, ERR_BAD_REQUEST, "the manifest has no valid digest");
    if (!p->is_replay && trusted_keys_of(json_object_get(repo->config, "repo"))) {
        if (!is_plain_attachment(u))
            return unsigned_refuse(u, why);
        if (p->checked_layers < json_array_size(p->m.doubtful_layers))
            return layer_check_begin(u, w, repo, why);
    }
    const char *path = manifest_path(&u->arena, u->package, &digest);
    if (p->tag_count == 0 && !p->m.has_subject) /* an index may follow */
        upload_claim_part(u, path, CLAIM_ADD);
    /* A client that only adds a tag has claimed nothing, and must not end the claims of other pushes. */
    bool is_new = registry_stat(w->registry, &u->arena, repo, path, &stat) != OK;
    return oci_references_check(u, w, repo, &p->m, is_new, &p->deleted_manifests, why);
}

static enum err referrer_add(struct upload *u, const char *data, size_t size, struct buf *ret,
                             struct why *why)
{
    return referrers_add(data, size, ((const struct push *)u->format)->descriptor, ret, why);
}

/* --- the answer --- */

static void answer(struct http_request *req, const struct upload *u)
{
    const struct push *p = u->format;

    oci_location(req->context, "manifests", u->release.version);
    http_set_header(req, "Docker-Content-Digest", u->release.version);
    if (p->m.has_subject)
        http_set_header(req, "OCI-Subject", oci_digest_text(&req->arena, &p->m.subject));
    for (unsigned i = 0; strchr(p->reference, ':') && i < p->tag_count; i++)
        http_set_header(req, "OCI-Tag", p->tags[i]);
    oci_set_warnings(req);
    http_reply(req, 201, NULL, NULL, 0);
}

static void refuse(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_BAD_REQUEST)
        oci_fail(req, 400, "MANIFEST_INVALID", "%s", why_text(why, e));
    else if (e == ERR_CONFLICT &&
             (why_cause(why) == CAUSE_PINNED || http_header(req, "x-pantera-artifact-origin")))
        oci_fail(req, 403, "DENIED", "%s", why_text(why, e));
    else if (e == ERR_TOO_BIG && why && *why->text) /* for example, the list of referrers is full */
        oci_fail(req, 413, "SIZE_INVALID", "%s", why->text);
    else if (e == ERR_TOO_BIG)
        oci_fail(req, 413, "SIZE_INVALID", "a manifest cannot exceed %zu bytes", MANIFEST_LIMIT);
    else if (e == ERR_CONFLICT && why_cause(why) == CAUSE_WRITE_ONCE)
        oci_fail(req, 403, "DENIED",
                 "the tag already exists, and the repository's write_policy is once; to allow overwriting a "
                 "tag (such as cosign's sha256-*), add it to write_policy_except");
    else if (e == ERR_CONFLICT && why_cause(why) == CAUSE_FILE_FINAL)
        oci_fail(req, 403, "DENIED", "the tag already exists, and you are not allowed to overwrite it");
    else if (e != ERR_NOT_FOUND || oci_repo(req->context))
        oci_push_fail(req->context, e, why, "MANIFEST_BLOB_UNKNOWN");
}

static const struct package_document referrers = { TYPE_OCI_INDEX, REFERRERS_LIMIT, referrer_add };

const struct publish oci_manifest_publish = {
    .body = PUBLISH_TEXT,
    .text_limit = MANIFEST_LIMIT,
    .digests = DIGEST_SHA512,
    .begin = begin,
    .inspect = inspect,
    .to_inspect = to_inspect,
    .from_inspect = from_inspect,
    .compare = compare,
    .document = &referrers,
    .answer = answer,
    .fail = refuse,
};

void oci_manifest_put(struct oci_call *c, const struct repo *repo)
{
    c->req->context = c;
    package_publish(c->req, repo, "", &oci_manifest_publish);
}
