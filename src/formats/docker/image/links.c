/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the links between images and their SBOMs from one manifest (pantera/format/inventory.h):
 *
 *     index -> platform -> attachment (a referrer, cosign's tag, or buildx's member of the index) -> layer */
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/inventory/readers.h"
#include "src/formats/docker/docker.h"

static void link_add(struct file_inventory *v, const char *whole, const char *part, bool is_platform)
{
    if (whole && part)
        json_array_append_new(v->links, json_pack("[s, s, b]", whole, part, is_platform));
}

/* NULL: the member is no digest. */
static const char *manifest_named(struct arena *a, const char *image, const json_t *object, const char *key)
{
    struct oci_digest digest;

    return oci_digest_parse(json_get_text(object, key), &digest) ? manifest_path(a, image, &digest) : NULL;
}

/* NULL: the index does not say. */
static json_t *platform_name(const json_t *platform)
{
    const char *os = json_string_at(platform, "os"), *variant = json_get_text(platform, "variant");

    if (!os)
        return NULL;
    return json_sprintf("%.20s/%.20s%s%.20s", os, json_get_text(platform, "architecture"),
                        *variant ? "/" : "", variant);
}

static void members_link(struct file_inventory *v, const char *image, const json_t *members,
                         bool is_attachment)
{
    const json_t *member;
    size_t i;

    json_array_foreach (members, i, member) {
        const char *path = manifest_named(v->arena, image, member, "digest");
        const char *described = manifest_named(v->arena, image, json_object_get(member, "annotations"),
                                               "vnd.docker.reference.digest");
        link_add(v, described ? described : v->path, path, !described && !is_attachment);
        if (path)
            json_object_set_new(v->platforms, path, platform_name(json_object_get(member, "platform")));
    }
}

/* oras gives the type to the artifact, and the default type to its layer. Returns the number of links. */
static size_t documents_link(struct file_inventory *v, const char *image, const json_t *layers, bool is_sbom)
{
    const json_t *layer;
    struct oci_digest digest;
    size_t i, count = 0;

    json_array_foreach (layers, i, layer) {
        const char *type = json_get_text(layer, "mediaType");
        if ((is_sbom || oci_type_is_sbom(type) || oci_type_is_attestation(type)) &&
            oci_digest_parse(json_get_text(layer, "digest"), &digest)) {
            link_add(v, v->path, blob_path(v->arena, image, &digest), false);
            count++;
        }
    }
    return count;
}

static void blob_add(struct file_inventory *v, const json_t *descriptor, bool is_config)
{
    struct oci_digest digest;

    if (json_object_size(v->blobs) < INVENTORY_BLOBS_MAX &&
        oci_digest_parse(json_get_text(descriptor, "digest"), &digest))
        json_object_set_new(v->blobs, oci_digest_text(v->arena, &digest), json_boolean(is_config));
}

static void foreign_layers_list(struct file_inventory *v, const char *image, const json_t *layers)
{
    const json_t *layer;
    struct oci_digest digest;
    size_t i;

    json_array_foreach (layers, i, layer)
        if (oci_layer_is_foreign(layer) && oci_digest_parse(json_get_text(layer, "digest"), &digest))
            json_array_append_new(v->foreign_layers, json_string(blob_path(v->arena, image, &digest)));
}

static void doubtful_layers_list(struct file_inventory *v, const char *image, const char *text)
{
    struct oci_manifest m;
    struct oci_digest digest;
    struct why why;
    const json_t *layer;
    size_t i;

    if (oci_manifest_read(v->arena, text, v->size, v->content_type, &m, &why) != OK) {
        json_array_append_new(v->doubtful_layers, json_string(""));
        return;
    }
    json_array_foreach (m.doubtful_layers, i, layer) {
        bool is_digest = oci_digest_parse(json_string_value(layer), &digest);
        json_array_append_new(v->doubtful_layers,
                              json_string(is_digest ? blob_path(v->arena, image, &digest) : ""));
    }
}

enum err inventory_layer_read(int fd, size_t size, bool *ret_is_archive, struct why *why)
{
    char head[OCI_LAYER_HEAD_BYTES];
    size_t wanted = size < sizeof head ? size : sizeof head;

    if (pread(fd, head, wanted, 0) != (ssize_t)wanted)
        return fail(why, ERR_IO, "cannot analyze the image: a stored layer is incomplete");
    *ret_is_archive = oci_layer_is_archive(head, wanted);
    return OK;
}

enum err image_links_read(struct file_inventory *v, const char *text, struct why *why)
{
    const json_t *manifest = json_in(v->arena, json_read_foreign(text, v->size, 0, NULL));
    struct file_identity file = { 0 };

    if (!json_is_object(manifest))
        return fail(why, ERR_BAD_REQUEST, "the manifest is not a JSON object");
    identify_docker(v->arena, v->path, &file);
    const char *subject =
        manifest_named(v->arena, file.package, json_object_get(manifest, "subject"), "digest");
    const char *config = json_get_text(json_object_get(manifest, "config"), "mediaType");
    const json_t *layers = json_object_get(manifest, json_object_get(manifest, "blobs") ? "blobs" : "layers");
    const json_t *members = json_object_get(manifest, "manifests");
    enum oci_kind kind = oci_kind_of(manifest, false);
    bool claims_sbom = oci_type_is_sbom(json_get_text(manifest, "artifactType")) || oci_type_is_sbom(config);
    bool is_sbom = claims_sbom && kind != OCI_KIND_UNUSUAL_IMAGE; /* Docker runs that, whatever it claims. */

    v->manifest_kind = oci_kind_name(kind);
    link_add(v, subject, v->path, false);
    link_add(v, file.belongs_to, v->path, false);
    if (kind != OCI_KIND_CACHE) /* whose members are layers */
        members_link(v, file.package, members, subject || file.belongs_to);
    size_t documents = documents_link(v, file.package, layers, is_sbom);

    bool is_document = kind == OCI_KIND_ARTIFACT && documents && documents == json_array_size(layers);
    /* A tag is read only for its link. Its manifest is a file of its own. */
    bool accompanies = kind == OCI_KIND_ATTACHMENT || file.belongs_to || (is_document && subject);
    v->kind = accompanies ? INVENTORY_OTHER : INVENTORY_IMAGE;
    blob_add(v, json_object_get(manifest, "config"), true);
    for (size_t i = 0; i < json_array_size(layers); i++)
        blob_add(v, json_array_get(layers, i), false);
    foreign_layers_list(v, file.package, layers);
    if (!file.belongs_to)
        doubtful_layers_list(v, file.package, text);
    return OK;
}
