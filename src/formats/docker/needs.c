/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/needs.c: what a manifest needs, for the collection of parts. Every digest in its
 * text counts, also in unknown media types. So a layer goes only if no manifest of the image mentions it.
 * The exception is the annotation that names a base image: the manifest lists that image's layers itself. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/format.h"
#include "src/formats/docker/docker.h"

#define BASE_ANNOTATION "\"org.opencontainers.image.base.digest\":\""

static void path_add(struct arena *a, const char *path, struct format_needs *ret)
{
    ret->paths = arena_grow(a, ret->paths, ret->count, sizeof *ret->paths);
    ret->paths[ret->count++] = path;
}

static void digest_add(struct arena *a, const char *image, const char *text, struct format_needs *ret)
{
    struct oci_digest digest;

    if (!oci_digest_parse(text, &digest))
        return;
    path_add(a, manifest_path(a, image, &digest), ret);
    path_add(a, blob_path(a, image, &digest), ret);
}

static bool names_base_image(const char *text, const char *digest)
{
    size_t length = strlen(BASE_ANNOTATION);

    return (size_t)(digest - text) >= length && memcmp(digest - length, BASE_ANNOTATION, length) == 0;
}

static void digests_add(struct arena *a, const char *image, const char *text, const char *algorithm,
                        size_t length, struct format_needs *ret)
{
    for (const char *at = strstr(text, algorithm); at; at = strstr(at + 1, algorithm))
        if (!names_base_image(text, at))
            digest_add(a, image, arena_strndup(a, at, length), ret);
}

void oci_digests_need(struct arena *a, const char *image, const char *text, struct format_needs *ret)
{
    digests_add(a, image, text, "sha256:", 7 + 64, ret);
    digests_add(a, image, text, "sha512:", 7 + 128, ret);
}

static void own_parts_set(struct arena *a, const char *image, const struct oci_parts *parts,
                          struct format_needs *ret)
{
    const struct oci_list lists[] = { parts->layers, parts->members, parts->blobs };
    struct format_needs own = { 0 };

    digest_add(a, image, parts->config.digest, &own);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        for (size_t k = 0; k < lists[i].count; k++)
            digest_add(a, image, oci_list_at(lists[i], k).digest, &own);
    ret->own_paths = own.paths;
    ret->own_count = own.count;
}

static const char *tag_belongs_to(struct arena *a, const char *path, const char *data, size_t size)
{
    struct file_identity tag = file_identify(a, "docker", path);

    if (tag.belongs_to && oci_kind_of(json_in(a, json_read(data, size, 0, NULL))) == OCI_KIND_IMAGE)
        return NULL;
    return tag.belongs_to;
}

bool oci_needs(struct arena *a, const char *path, const char *data, size_t size, struct format_needs *ret)
{
    const char *image;
    struct oci_digest digest;

    if (!oci_manifest_at(a, path, &image, &digest)) {
        ret->belongs_to = tag_belongs_to(a, path, data, size);
        return true;
    }
    ret->list = referrers_path(a, image, &digest);
    json_t *root = json_read(data, size, 0, NULL);
    if (!root)
        return false;
    oci_digests_need(a, image, json_text(a, json_incref(root)), ret); /* without the sender's escapes */
    struct oci_parts parts = oci_parts_of(root);
    own_parts_set(a, image, &parts, ret);
    if (oci_digest_parse(parts.subject.digest, &digest) && oci_kind_of(root) != OCI_KIND_IMAGE)
        ret->belongs_to = manifest_path(a, image, &digest);
    json_decref(root);
    return true;
}

/* --- what a pull needs --- */

static struct document blob_document(struct arena *a, const char *image, const struct oci_digest *digest)
{
    struct digest_values expected = oci_digest_values(digest);

    return (struct document){ .kind = &content_file_kind,
                              .path = blob_path(a, image, digest),
                              .expected = arena_memdup(a, &expected, sizeof expected) };
}

static struct document member_document(struct arena *a, const char *image,
                                       const struct oci_descriptor *member, const struct oci_digest *digest)
{
    const char *platform = oci_member_is_platform(member) ? oci_platform_name(a, member->platform) : NULL;

    return (struct document){ .kind = &oci_content,
                              .path = manifest_path(a, image, digest),
                              .package = image,
                              .file = platform,
                              .optional = true };
}

/* A client needs one image of an index, and all blobs of an image. */
static unsigned content_list(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document *ret, unsigned room)
{
    struct oci_parts parts = oci_parts_of(json_in(a, json_read_foreign(s->data, s->size, 0, NULL)));
    bool is_index = parts.members.json != NULL;
    struct oci_list list = is_index ? parts.members : parts.layers;
    struct oci_digest digest;
    unsigned count = 0;

    for (size_t i = 0; i < list.count && count < room; i++) {
        struct oci_descriptor part = oci_list_at(list, i);
        if (oci_layer_is_foreign(&part) || !oci_digest_parse(part.digest, &digest))
            continue;
        if (is_index)
            ret[count++] = member_document(a, d->package, &part, &digest);
        else
            ret[count++] = blob_document(a, d->package, &digest);
    }
    /* Clients of artifacts do not fetch an empty configuration. */
    bool needs_config = !is_index && parts.config.size > (int64_t)strlen("{}");
    if (needs_config && count < room && oci_digest_parse(parts.config.digest, &digest))
        ret[count++] = blob_document(a, d->package, &digest);
    return count;
}

const struct document_kind oci_content = { .name = "oci-content",
                                           .limit = MANIFEST_LIMIT,
                                           .parts = content_list };
DOCUMENT_NAMED(oci_content);
