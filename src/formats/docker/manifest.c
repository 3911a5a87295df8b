/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/manifest.c: checks manifests. Pure: runs on a pool thread. Of a manifest with
 * an unknown media type, only `subject` and `artifactType` are read. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/docker/docker.h"

struct parse {
    struct arena *arena;
    bool theirs; /* from upstream: oci_manifest_read */
    struct oci_parts parts;
    struct oci_manifest *m;
    unsigned first; /* rank of the image in dated_by, see note_first */
    struct why *why;
};

static enum err reference_add(struct parse *p, const struct oci_reference *r)
{
    struct oci_manifest *m = p->m;

    if (p->theirs && (!r->manifest || m->reference_count == REFERENCES_LIMIT))
        return OK;
    for (unsigned i = 0; i < m->reference_count; i++)
        if (strcmp(m->references[i].digest.hex, r->digest.hex) == 0 &&
            m->references[i].manifest == r->manifest)
            return OK;
    if (m->reference_count == REFERENCES_LIMIT)
        return fail(p->why, ERR_BAD_REQUEST, "more than %d references", REFERENCES_LIMIT);
    m->references = arena_grow(p->arena, m->references, m->reference_count, sizeof *r);
    m->references[m->reference_count++] = *r;
    return OK;
}

/* `where` names the descriptor in error messages. */
static enum err descriptor_digest(struct parse *p, const struct oci_descriptor *descriptor, const char *where,
                                  struct oci_digest *ret)
{
    if (!*descriptor->digest)
        return fail(p->why, ERR_BAD_REQUEST, "%s has no digest", where);
    if (!oci_digest_parse(descriptor->digest, ret))
        return fail(p->why, ERR_BAD_REQUEST, "%s: '%.80s' is not a valid digest", where, descriptor->digest);
    return OK;
}

static enum err add_blob(struct parse *p, const struct oci_descriptor *descriptor, const char *where)
{
    struct oci_reference r = { .manifest = false };
    enum err e = descriptor_digest(p, descriptor, where, &r.digest);

    if (e || oci_layer_is_foreign(descriptor))
        return e;
    return reference_add(p, &r);
}

/* Chooses the image whose date stands for the index: the first for amd64, the most used
 * platform, otherwise the first for any platform. Attestations come last. */
static void note_first(struct parse *p, const struct oci_descriptor *descriptor,
                       const struct oci_digest *digest)
{
    const char *machine = json_string_at(descriptor->platform, "architecture");
    unsigned worth = !oci_type_is_image(descriptor->media_type) ? 0
                     : !oci_member_is_platform(descriptor)      ? 1
                     : !machine                                 ? 2
                     : strcmp(machine, "amd64") != 0            ? 3
                                                                : 4;

    if (worth <= p->first)
        return;
    p->first = worth;
    p->m->dated_by = *digest;
    p->m->dated_by_kind = OCI_DATED_BY_IMAGE;
}

static enum err add_child(struct parse *p, const struct oci_descriptor *descriptor)
{
    struct oci_reference r = { .manifest = true };
    enum err e = descriptor_digest(p, descriptor, "a manifest in the index", &r.digest);

    /* Build caches put layers into an index. */
    r.either = !oci_type_is_index(descriptor->media_type) && !oci_type_is_image(descriptor->media_type);
    if (!r.either && oci_member_is_platform(descriptor)) {
        const char *name = oci_platform_name(p->arena, descriptor->platform);
        r.platform = name ? name : "";
    }
    if (!e)
        note_first(p, descriptor, &r.digest);
    return e ? e : reference_add(p, &r);
}

static enum err read_list(struct parse *p, struct oci_list list, bool children, const char *where)
{
    enum err e = OK;

    if (list.json && !json_is_null(list.json) && !json_is_array(list.json))
        return fail(p->why, ERR_BAD_REQUEST, "%s is not an array", where);
    for (size_t i = 0; e == OK && i < list.count; i++) {
        struct oci_descriptor item = oci_list_at(list, i);
        e = children ? add_child(p, &item) : add_blob(p, &item, where);
    }
    return e;
}

/* image-spec: the configuration of an image has a date in `created`. */
static void note_config(struct parse *p, const struct oci_descriptor *config)
{
    if (!oci_type_is_config(config->media_type) || config->size > (int64_t)CONFIG_LIMIT ||
        descriptor_digest(p, config, "config", &p->m->dated_by))
        return;
    p->m->dated_by_kind = OCI_DATED_BY_CONFIG;
}

static enum err read_references(struct parse *p)
{
    const char *type = p->m->media_type;
    const struct oci_parts *parts = &p->parts;
    enum err e;

    if (oci_type_is_index(type)) {
        if (!parts->members.json || parts->config.json || parts->layers.json)
            return fail(p->why, ERR_BAD_REQUEST,
                        "an index must have 'manifests', and cannot have 'config' or 'layers'");
        return read_list(p, parts->members, true, "manifests");
    }
    if (oci_type_is_image(type)) {
        if (!parts->config.json || parts->members.json)
            return fail(p->why, ERR_BAD_REQUEST,
                        "an image manifest must have 'config', and cannot have 'manifests'");
        if ((e = add_blob(p, &parts->config, "config")))
            return e;
        note_config(p, &parts->config);
        return read_list(p, parts->layers, false, "layers");
    }
    if (strcmp(type, TYPE_OCI_ARTIFACT) == 0)
        return read_list(p, parts->blobs, false, "blobs");
    return OK;
}

/* The media type of an upstream manifest: from its mediaType, otherwise from Content-Type if that
 * is a manifest's type, otherwise guessed from its members. */
static enum err read_their_type(struct parse *p, const json_t *root, const char *content_type)
{
    const char *says = json_string_value(json_object_get(root, "mediaType"));
    size_t n = content_type ? strcspn(content_type, "; \t") : 0;

    if (says && *says && strlen(says) <= 100)
        p->m->media_type = arena_strdup(p->arena, says);
    else if (n && n <= 100 && strncasecmp(content_type, "application/vnd.", 16) == 0)
        p->m->media_type = arena_strndup(p->arena, content_type, n);
    else if (!json_is_integer(json_object_get(root, "schemaVersion")))
        return fail(p->why, ERR_BAD_REQUEST, "the manifest has neither a media type nor a schemaVersion");
    else if (p->parts.members.json)
        p->m->media_type = TYPE_OCI_INDEX;
    else if (json_object_get(root, "fsLayers"))
        p->m->media_type =
            json_object_get(root, "signatures") ? TYPE_DOCKER_SCHEMA1_SIGNED : TYPE_DOCKER_SCHEMA1;
    else
        p->m->media_type = TYPE_OCI_MANIFEST;
    return OK;
}

/* The media type of a pushed manifest: from Content-Type, otherwise from its mediaType, otherwise
 * guessed from its members. */
static enum err read_type(struct parse *p, const json_t *root, const char *content_type)
{
    const json_t *member = json_object_get(root, "mediaType");
    const char *says = json_string_value(member);
    const char *sent = NULL;

    if (member && !says)
        return fail(p->why, ERR_BAD_REQUEST, "mediaType is not a string");
    if (content_type && *content_type) {
        size_t n = strcspn(content_type, "; \t");
        sent = arena_strndup(p->arena, content_type, n);
        if (strcasecmp(sent, "application/octet-stream") == 0 || strcasecmp(sent, "application/json") == 0 ||
            strcasecmp(sent, "application/x-www-form-urlencoded") == 0 || n > 100)
            sent = NULL;
    }
    if (says && sent && strcmp(says, sent) != 0)
        return fail(p->why, ERR_BAD_REQUEST, "the Content-Type is '%.60s', but the mediaType is '%.60s'",
                    sent, says);
    if (says && (!*says || strlen(says) > 100))
        return fail(p->why, ERR_BAD_REQUEST, "mediaType must be 1 to 100 characters long");
    p->m->media_type = sent ? sent : says ? arena_strdup(p->arena, says) : NULL;
    if (!p->m->media_type && p->parts.members.json)
        p->m->media_type = TYPE_OCI_INDEX;
    if (!p->m->media_type && p->parts.config.json)
        p->m->media_type = TYPE_OCI_MANIFEST;
    if (!p->m->media_type)
        return fail(p->why, ERR_BAD_REQUEST, "the media type is unknown; send a Content-Type header");
    if (strncmp(p->m->media_type, "application/vnd.docker.distribution.manifest.v1", 47) == 0)
        return fail(p->why, ERR_BAD_REQUEST, "schema 1 is not supported; push a schema 2 or OCI manifest");
    return OK;
}

/* spec, "Listing Referrers": artifactType, otherwise the config's media type (of an image
 * manifest). */
static void read_artifact(struct parse *p, const json_t *root)
{
    const char *type = json_string_value(json_object_get(root, "artifactType"));
    json_t *annotations = json_object_get(root, "annotations");

    if ((!type || !*type) && oci_type_is_image(p->m->media_type))
        type = p->parts.config.media_type;
    p->m->artifact_type = type && *type ? arena_strdup(p->arena, type) : NULL;
    p->m->kind = oci_kind_of(root);
    if (p->m->kind != OCI_KIND_IMAGE && p->m->kind != OCI_KIND_UNUSUAL_IMAGE)
        p->m->doubtful_layers = json_in(p->arena, oci_doubtful_layers(root, p->m->media_type));
    if (json_is_object(annotations)) {
        p->m->annotations = json_incref(annotations);
        json_in(p->arena, p->m->annotations);
    }
}

int64_t oci_manifest_created_ms(const struct oci_manifest *m)
{
    return oci_created_ms(
        json_string_value(json_object_get(m->annotations, "org.opencontainers.image.created")));
}

bool oci_is_manifest(const char *data, size_t size)
{
    static const char *const members[] = { "manifests", "config", "layers", "fsLayers", "blobs" };
    json_t *root = json_read(data, size, 0, NULL);
    bool found = false;

    for (size_t i = 0; i < sizeof members / sizeof *members && !found; i++)
        found = json_is_integer(json_object_get(root, "schemaVersion")) && json_object_get(root, members[i]);
    json_decref(root);
    return found;
}

enum err oci_manifest_read(struct arena *a, const char *data, size_t size, const char *content_type,
                           struct oci_manifest *ret, struct why *why)
{
    struct parse p = { .arena = a, .m = ret, .why = why, .theirs = true };
    json_t *root = json_read(data, size, 0, NULL);
    enum err e;

    *ret = (struct oci_manifest){ 0 };
    if (!json_is_object(root)) {
        json_decref(root);
        return fail(why, ERR_BAD_REQUEST, "not a JSON object");
    }
    p.parts = oci_parts_of(json_in(a, root));
    if ((e = read_their_type(&p, root, content_type)))
        return e;
    (void)read_references(&p); /* clients decide whether they can use it */
    ret->has_subject = oci_digest_parse(p.parts.subject.digest, &ret->subject);
    read_artifact(&p, root);
    return OK;
}

enum err oci_manifest_parse(struct arena *a, const char *data, size_t size, const char *content_type,
                            struct oci_manifest *ret, struct why *why)
{
    struct parse p = { .arena = a, .m = ret, .why = why };
    const json_t *version, *subject;
    json_error_t error;
    json_t *root;
    enum err e;

    *ret = (struct oci_manifest){ 0 };
    if (!(root = json_read(data, size, JSON_REJECT_DUPLICATES, &error)))
        return fail(why, ERR_BAD_REQUEST, "not valid JSON: %.120s", error.text);
    p.parts = oci_parts_of(json_in(a, root));
    if (!json_is_object(root))
        return fail(why, ERR_BAD_REQUEST, "not a JSON object");
    if ((e = read_type(&p, root, content_type)))
        return e;
    version = json_object_get(root, "schemaVersion");
    if ((oci_type_is_index(ret->media_type) || oci_type_is_image(ret->media_type)) &&
        json_integer_value(version) != 2)
        return fail(why, ERR_BAD_REQUEST, "schemaVersion must be 2");
    if ((e = read_references(&p)))
        return e;
    subject = p.parts.subject.json;
    if (subject && !json_is_null(subject)) {
        if ((e = descriptor_digest(&p, &p.parts.subject, "subject", &ret->subject)))
            return e;
        ret->has_subject = true;
    }
    read_artifact(&p, root);
    return OK;
}
