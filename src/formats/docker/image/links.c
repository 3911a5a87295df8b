/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the links between images and their SBOMs from one manifest (pantera/format/inventory.h):
 *
 *     index -> platform -> attachment (a referrer, cosign's tag, or buildx's member of the index) -> layer
 *
 * A link is [whole, part, is_platform], with the paths of two files. image_links_read also notes the
 * manifest's kind, its blobs, and two kinds of layers: *foreign* ones, which clients may fetch from
 * elsewhere, and *doubtful* ones, which would make an attachment runnable if they are archives. */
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

/* NULL: the text is not a digest. */
static const char *manifest_named(struct arena *a, const char *image, const char *text)
{
    struct oci_digest digest;

    return oci_digest_parse(text, &digest) ? manifest_path(a, image, &digest) : NULL;
}

static void members_link(struct file_inventory *v, const char *image, struct oci_list members,
                         bool is_attachment)
{
    for (size_t i = 0; i < members.count; i++) {
        struct oci_descriptor member = oci_list_at(members, i);
        const char *path = manifest_named(v->arena, image, member.digest);
        const char *described =
            manifest_named(v->arena, image, json_get_text(member.annotations, "vnd.docker.reference.digest"));
        const char *name = oci_platform_name(v->arena, member.platform);
        bool is_platform = oci_member_is_platform(&member) && !is_attachment;

        link_add(v, described && !is_platform ? described : v->path, path, is_platform);
        if (path && name)
            json_object_set_new(v->platforms, path, json_string(name));
    }
}

/* oras gives the type to the artifact, and the default type to its layer. Returns the number of links. */
static size_t documents_link(struct file_inventory *v, const char *image, struct oci_list layers,
                             bool is_sbom)
{
    struct oci_digest digest;
    size_t count = 0;

    for (size_t i = 0; i < layers.count; i++) {
        struct oci_descriptor layer = oci_list_at(layers, i);
        if ((is_sbom || oci_type_is_sbom(layer.media_type) || oci_type_is_attestation(layer.media_type)) &&
            oci_digest_parse(layer.digest, &digest)) {
            link_add(v, v->path, blob_path(v->arena, image, &digest), false);
            count++;
        }
    }
    return count;
}

static void blob_add(struct file_inventory *v, const char *text, bool is_config)
{
    struct oci_digest digest;

    if (json_object_size(v->blobs) < INVENTORY_BLOBS_MAX && oci_digest_parse(text, &digest))
        json_object_set_new(v->blobs, oci_digest_text(v->arena, &digest), json_boolean(is_config));
}

static void foreign_layers_list(struct file_inventory *v, const char *image, struct oci_list layers)
{
    struct oci_digest digest;

    for (size_t i = 0; i < layers.count; i++) {
        struct oci_descriptor layer = oci_list_at(layers, i);
        if (oci_layer_is_foreign(&layer) && oci_digest_parse(layer.digest, &digest))
            json_array_append_new(v->foreign_layers, json_string(blob_path(v->arena, image, &digest)));
    }
}

/* "" stands for a layer whose bytes cannot settle the doubt, or for a manifest that cannot be read. */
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
    struct oci_parts parts = oci_parts_of(manifest);
    struct oci_list layers = parts.blobs.json ? parts.blobs : parts.layers;
    const char *subject = manifest_named(v->arena, file.package, parts.subject.digest);
    const char *config = parts.config.media_type;
    enum oci_kind kind = oci_kind_of(manifest);
    bool claims_sbom = oci_type_is_sbom(json_get_text(manifest, "artifactType")) || oci_type_is_sbom(config);
    bool is_sbom = claims_sbom && kind != OCI_KIND_UNUSUAL_IMAGE; /* Docker runs that, whatever it claims. */

    v->manifest_kind = oci_kind_name(kind);
    link_add(v, subject, v->path, false);
    link_add(v, file.belongs_to, v->path, false);
    if (kind != OCI_KIND_CACHE) /* whose members are layers */
        members_link(v, file.package, parts.members, subject || file.belongs_to);
    size_t documents = documents_link(v, file.package, layers, is_sbom);

    bool is_document = kind == OCI_KIND_ARTIFACT && documents && documents == layers.count;
    /* A tag is read only for its link. Its manifest is a file of its own. */
    bool accompanies = kind == OCI_KIND_ATTACHMENT || file.belongs_to || (is_document && subject);
    v->kind = accompanies ? INVENTORY_OTHER : INVENTORY_IMAGE;
    blob_add(v, parts.config.digest, true);
    for (size_t i = 0; i < layers.count; i++)
        blob_add(v, oci_list_at(layers, i).digest, false);
    foreign_layers_list(v, file.package, layers);
    if (!file.belongs_to)
        doubtful_layers_list(v, file.package, text);
    return OK;
}
