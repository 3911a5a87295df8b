/* SPDX-License-Identifier: Apache-2.0 */
/* The documents through which proxies and groups read manifests, configurations and layers.
 *
 * Each kind has a `compose` function, which runs on the pool:
 *
 *   manifest   the bytes that the client gets
 *   facts      what remote_manifest.c and remote_tag.c need to know about a manifest; see facts_of
 *   config     the creation date in an image's configuration
 *   layer      whether a layer is an archive, which a runtime could run */
#include "src/formats/docker/remote_documents.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/targets.h"

#define ACCEPT                                                                                               \
    TYPE_OCI_INDEX ", " TYPE_OCI_MANIFEST ", " TYPE_DOCKER_LIST ", " TYPE_DOCKER_MANIFEST ", */*;q=0.1"
#define LAYER_LIMIT MIB(32)

/* --- compose functions: on the pool --- */

/* A variant is "REFERENCE" or "REFERENCE REST". For a manifest, the rest is the digest that the policy has
 * allowed. For facts, it is the dates that have been read so far (remote_date_of). */
static const char *variant_rest(const char *variant)
{
    const char *space = strchr(variant, ' ');

    return space ? space + 1 : "";
}

static bool by_digest(const char *variant)
{
    return strchr(variant, ':') && strcspn(variant, ":") < strcspn(variant, " ");
}

static const char *content_digest(struct arena *a, const struct document_source *s)
{
    struct digest_values digests = { .kinds = DIGEST_SHA256 };

    sha256(s->data, s->size, digests.sha256);
    struct oci_digest digest = oci_digest_of(&digests, DIGEST_SHA256);
    return oci_digest_text(a, &digest);
}

static const char *digest_of(const struct document_request *q, const struct document_source *s)
{
    if (by_digest(q->variant))
        return arena_strndup(q->arena, q->variant, strcspn(q->variant, " "));
    return content_digest(q->arena, s);
}

static unsigned tag_target(const struct document_source *s, struct arena *a, struct target *ret,
                           unsigned room)
{
    *ret = (struct target){ .name = ONLY_NAME, .version = content_digest(a, s) };
    return 1;
}

static enum err read_manifest(const struct document_request *q, const struct document_source *s,
                              struct oci_manifest *ret, struct why *why)
{
    struct why text;

    if (oci_manifest_read(q->arena, s->data, s->size, s->content_type, ret, &text))
        return fail(why, ERR_UPSTREAM, "'%.100s' returned an invalid manifest", s->repo);
    return OK;
}

/* Gives the first valid manifest. If the variant names a digest, only a manifest with that digest counts. */
static enum err compose_manifest(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    const char *judged = variant_rest(q->variant), *digest;
    enum err e = fail(why, ERR_AGAIN, "the manifest changed during the request; try again");
    struct oci_manifest m;

    for (unsigned i = 0; i < count; i++) {
        digest = digest_of(q, &sources[i]);
        if ((*judged && strcmp(judged, digest) != 0) || (e = read_manifest(q, &sources[i], &m, why)))
            continue;
        answer->content_type = m.media_type;
        answer->headers[0][0] = "Docker-Content-Digest";
        answer->headers[0][1] = digest;
        return buf_add(ret, sources[i].data, sources[i].size);
    }
    return e;
}

const struct document_kind remote_manifest_kind = {
    .name = "oci-manifest",
    .digest_header = "docker-content-digest",
    .limit = MANIFEST_LIMIT,
    .compose = compose_manifest,
    .content = &oci_content,
    .targets = tag_target,
};

int64_t remote_date_of(const char *dates, const char *digest)
{
    const char *at = strstr(dates, digest);

    return at && at[strlen(digest)] == '=' ? strtoll(at + strlen(digest) + 1, NULL, 10) : -1;
}

static json_t *parts_of(struct arena *a, const struct oci_manifest *m)
{
    json_t *parts = json_array();

    for (unsigned i = 0; i < m->reference_count && json_array_size(parts) < PARTS_MOST; i++)
        if (m->references[i].manifest)
            json_array_append_new(parts, json_string(oci_digest_text(a, &m->references[i].digest)));
    return parts;
}

/* {digest: the platform's name} */
static json_t *platforms_of(struct arena *a, const struct oci_manifest *m)
{
    json_t *platforms = json_object();

    for (unsigned i = 0; i < m->reference_count && json_object_size(platforms) < PARTS_MOST; i++) {
        const struct oci_reference *r = &m->references[i];
        if (r->platform)
            json_object_set_new(platforms, oci_digest_text(a, &r->digest), json_string(r->platform));
    }
    return platforms;
}

/* The digest of the image that an attachment accompanies. NULL: the manifest is an image, or the reference
 * is an ordinary tag. */
static const char *subject_of(const struct document_request *q, const struct oci_manifest *m)
{
    const char *reference = arena_strndup(q->arena, q->variant, strcspn(q->variant, " "));
    struct oci_digest subject = m->subject;
    bool has_subject = by_digest(reference) ? m->has_subject : oci_tag_subject(q->arena, reference, &subject);

    return m->kind == OCI_KIND_ATTACHMENT && has_subject ? oci_digest_text(q->arena, &subject) : NULL;
}

/* Describes one member's manifest:
 *
 *   repo, judged       the member, and whether a policy applies to it
 *   digest, subject?   its own digest, and that of the image which it accompanies
 *   parts, platforms   the manifests that an index lists, and their platforms by digest
 *   created            its date in ms; 0 if it has none, and -1 if another object must be read for it
 *   ask?, image?       the digest of that object, and whether it is an image instead of a configuration
 *   layers?, oci?      the layers that could make it runnable, and whether it has OCI's media type */
static json_t *facts_of(const struct document_request *q, const struct document_source *s,
                        const struct oci_manifest *m)
{
    const char *dated_by = oci_digest_text(q->arena, &m->dated_by);
    /* The publisher chooses the dates in an image, so the registry's own comes first. */
    int64_t created = s->modified_ms > 0 ? s->modified_ms : oci_manifest_created_ms(m);
    json_t *facts =
        json_pack("{s:s, s:b, s:s, s:o, s:s*}", "repo", s->repo, "judged", s->policy != NULL, "digest",
                  digest_of(q, s), "parts", parts_of(q->arena, m), "subject", subject_of(q, m));

    json_object_set_new(facts, "platforms", platforms_of(q->arena, m));
    if (m->doubtful_layers) {
        json_object_set(facts, "layers", m->doubtful_layers);
        json_object_set_new(facts, "oci", json_boolean(strcmp(m->media_type, TYPE_OCI_MANIFEST) == 0));
    }
    if (!created && m->dated_by_kind != OCI_DATED_BY_NOTHING)
        created = remote_date_of(variant_rest(q->variant), dated_by);
    if (created < 0) {
        json_object_set_new(facts, "ask", json_string(dated_by));
        json_object_set_new(facts, "image", json_boolean(m->dated_by_kind == OCI_DATED_BY_IMAGE));
    }
    json_object_set_new(facts, "created", json_integer(created));
    return facts;
}

static enum err compose_facts(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    json_t *list = json_array();
    enum err e = OK;

    for (unsigned i = 0; i < count; i++) {
        struct oci_manifest m;
        enum err bad = read_manifest(q, &sources[i], &m, why);
        if (!bad)
            json_array_append_new(list, facts_of(q, &sources[i], &m));
        e = bad ? bad : e;
    }
    if (json_array_size(list))
        return document_json(list, ret, answer);
    json_decref(list);
    return e;
}

const struct document_kind remote_facts_kind = {
    .name = "oci-facts",
    .digest_header = "docker-content-digest",
    .limit = MANIFEST_LIMIT,
    .compose = compose_facts,
    .content = &oci_content,
    .targets = tag_target,
};

/* image-spec, "Image Configuration": the creation date, in ms. */
static enum err compose_config(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    json_t *root = json_read(sources[0].data, sources[0].size, 0, NULL);
    int64_t ms = oci_created_ms(json_string_value(json_object_get(root, "created")));

    (void)q, (void)count, (void)why;
    json_decref(root);
    answer->content_type = "text/plain";
    return buf_printf(ret, "%lld", (long long)ms);
}

const struct document_kind remote_config_kind = {
    .name = "oci-config",
    .limit = CONFIG_LIMIT,
    .compose = compose_config,
};

/* Gives "archive" or "other". */
static enum err compose_layer(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    answer->content_type = "text/plain";
    return buf_printf(ret, "%s", oci_layer_is_archive(sources->data, sources->size) ? "archive" : "other");
}

const struct document_kind remote_layer_kind = {
    .name = "oci-layer",
    .limit = LAYER_LIMIT,
    .compose = compose_layer,
};

/* --- documents --- */

struct document remote_document(struct oci_call *c, const struct document_kind *kind, const char *reference,
                                const char *more)
{
    struct arena *a = &c->req->arena;
    struct oci_digest digest;
    struct digest_values expected;
    bool blob = kind == &remote_config_kind || kind == &remote_layer_kind;
    struct document d = {
        .kind = kind,
        .package = c->image,
        .accept = blob ? NULL : ACCEPT,
        .owns = remote_owns,
        .variant = *more ? arena_printf(a, "%s %s", reference, more) : reference,
        .url_path = arena_printf(a, "v2/%s/%s/%s", c->image, blob ? "blobs" : "manifests", reference),
    };

    if (!oci_digest_parse(reference, &digest)) {
        d.path = tag_path(a, c->image, reference);
        d.version_list = remote_first_tags(a, c->image);
        d.digest_folder = arena_printf(a, "%s/_manifests/sha256", c->image);
        return d;
    }
    d.path = blob ? blob_path(a, c->image, &digest) : manifest_path(a, c->image, &digest);
    d.forever = true;
    expected = oci_digest_values(&digest);
    d.expected = arena_memdup(a, &expected, sizeof expected);
    return d;
}
