/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each manifest its kind. Anybody can give an image a subject, an artifactType, an annotation or a
 * signature's tag, and runtimes ignore them all. So the configuration and the layers decide, and in doubt a
 * manifest counts as an image. Pure. */
#include <limits.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/manifest_kind.h"
#include "pantera/image.h"

#define TYPE_BUILDKIT_CACHE "application/vnd.buildkit.cacheconfig."
#define DIGEST_OF_EMPTY_OBJECT "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"

bool oci_type_is_sbom(const char *type)
{
    return strstr(type, "spdx") || strstr(type, "cyclonedx") || strstr(type, "sbom") ||
           strstr(type, "vnd.syft");
}

bool oci_type_is_attestation(const char *type)
{
    return strstr(type, "in-toto") || strstr(type, "dsse") || strstr(type, "sigstore.bundle");
}

/* Clients in Go read keys without regard to case, so an unknown key may stand for one that decides here. */
static bool has_unknown_key(const json_t *object)
{
    static const char *const known[] = { "schemaVersion", "mediaType", "artifactType", "config",
                                         "layers",        "blobs",     "manifests",    "subject",
                                         "annotations",   "digest",    "size",         "data",
                                         "urls",          "platform" };
    size_t count = 0;

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        count += json_object_get(object, known[i]) != NULL;
    return count < json_object_size(object);
}

/* Runtimes know a layer by the beginning of its type. */
static bool layer_is_file_system(const struct oci_descriptor *layer)
{
    const char *type = layer->media_type;

    return strstr(type, "vnd.oci.image") || strstr(type, "vnd.docker") || strstr(type, ".tar");
}

static bool layer_is_statement(const struct oci_descriptor *layer)
{
    const char *type = layer->media_type;

    if (layer_is_file_system(layer))
        return false;
    return oci_type_is_sbom(type) || oci_type_is_attestation(type) || strstr(type, "cosign");
}

static bool member_is_referrer(const struct oci_descriptor *member)
{
    return json_object_get(member->json, "artifactType") && !member->platform;
}

static bool member_declares_image(const struct oci_descriptor *member)
{
    return oci_member_is_platform(member) && member->platform && !*member->artifact_type;
}

/* False for an empty list. */
static bool list_has_only(struct oci_list list, bool (*matches)(const struct oci_descriptor *))
{
    for (size_t i = 0; i < list.count; i++) {
        struct oci_descriptor descriptor = oci_list_at(list, i);
        if (!matches(&descriptor) || has_unknown_key(descriptor.json))
            return false;
    }
    return list.count > 0;
}

static bool list_has_any(struct oci_list list, bool (*matches)(const struct oci_descriptor *))
{
    for (size_t i = 0; i < list.count; i++) {
        struct oci_descriptor descriptor = oci_list_at(list, i);
        if (matches(&descriptor))
            return true;
    }
    return false;
}

static bool config_is_empty(const struct oci_descriptor *config)
{
    return !config->json || strcmp(config->digest, DIGEST_OF_EMPTY_OBJECT) == 0;
}

static bool is_attachment(const struct oci_parts *m)
{
    if (m->members.json) /* Each member is judged by its own content too. */
        return !m->config.json && !m->layers.json && list_has_only(m->members, member_is_referrer);
    /* cosign and buildx give their attachments the configuration of an image, and no subject. */
    if (oci_type_is_config(m->config.media_type))
        return list_has_only(m->layers, layer_is_statement);
    if (!json_is_object(m->subject.json))
        return false;
    /* oras gives any file the type of a layer, but nothing runs without a configuration. */
    return config_is_empty(&m->config) || list_has_only(m->layers, layer_is_statement);
}

static bool is_plain_image(const struct oci_parts *m)
{
    if (!m->config.json)
        return list_has_any(m->members, member_declares_image);
    return oci_type_is_config(m->config.media_type) && !config_is_empty(&m->config) &&
           list_has_any(m->layers, layer_is_file_system);
}

static bool config_is_of_cache(const struct oci_descriptor *config)
{
    return oci_type_begins_with(config->media_type, TYPE_BUILDKIT_CACHE);
}

static bool member_is_of_cache(const struct oci_descriptor *member)
{
    return config_is_of_cache(member) ||
           oci_type_begins_with(member->media_type, "application/vnd.oci.image.layer.") ||
           oci_type_begins_with(member->media_type, "application/vnd.docker.image.rootfs.");
}

/* BuildKit writes its cache as an image manifest, or as an index that lists layers. */
static bool is_cache(const struct oci_parts *m)
{
    if (m->members.json)
        return list_has_any(m->members, config_is_of_cache) && list_has_only(m->members, member_is_of_cache);
    return config_is_of_cache(&m->config);
}

static bool layer_is_wasm(const struct oci_descriptor *layer)
{
    return strstr(layer->media_type, "wasm") != NULL;
}

static bool layer_is_named_file(const struct oci_descriptor *layer)
{
    return json_string_at(layer->annotations, "org.opencontainers.image.title") != NULL;
}

/* Docker also runs an image whose configuration has one of the generic types of early registries. */
static bool config_may_be_of_image(const struct oci_descriptor *config)
{
    const char *type = config->media_type;

    return !*type || oci_type_is_config(type) || strcmp(type, "application/octet-stream") == 0 ||
           strcmp(type, "application/json") == 0 || strcmp(type, "text/html") == 0;
}

static bool is_artifact(const struct oci_parts *m, const char *media_type)
{
    if (m->members.json) /* An index with members is what they are. */
        return !m->config.json && m->members.count == 0;
    if (!m->config.json)
        return true;
    bool has_file_system = list_has_any(m->layers, layer_is_file_system);
    if (config_may_be_of_image(&m->config))
        return (list_has_any(m->layers, layer_is_wasm) && !has_file_system) ||
               (config_is_empty(&m->config) && list_has_only(m->layers, layer_is_named_file));
    /* In Docker's own format, podman does not look at the type of the configuration. */
    return config_is_empty(&m->config) || !oci_type_begins_with(media_type, TYPE_DOCKER_MANIFEST) ||
           !has_file_system;
}

enum oci_kind oci_kind_of(const json_t *manifest)
{
    struct oci_parts parts = oci_parts_of(manifest);

    if (is_plain_image(&parts))
        return OCI_KIND_IMAGE;
    if (has_unknown_key(manifest) || has_unknown_key(parts.config.json)) /* also an image of schema 1 */
        return OCI_KIND_UNUSUAL_IMAGE;
    if (is_attachment(&parts))
        return OCI_KIND_ATTACHMENT;
    if (is_cache(&parts))
        return OCI_KIND_CACHE;
    if (is_artifact(&parts, json_get_text(manifest, "mediaType")))
        return OCI_KIND_ARTIFACT;
    return OCI_KIND_UNUSUAL_IMAGE;
}

const char *oci_kind_name(enum oci_kind kind)
{
    static const char *const names[OCI_KINDS] = {
        [OCI_KIND_IMAGE] = MANIFEST_IMAGE,           [OCI_KIND_UNUSUAL_IMAGE] = MANIFEST_IMAGE,
        [OCI_KIND_ATTACHMENT] = MANIFEST_ATTACHMENT, [OCI_KIND_CACHE] = MANIFEST_CACHE,
        [OCI_KIND_ARTIFACT] = MANIFEST_ARTIFACT,
    };

    return names[kind];
}

/* --- the bytes of layers, because podman unpacks a layer whatever its type says --- */

/* Runtimes refuse an artifact, but only OCI's manifest can declare one. */
static bool runtimes_refuse(const struct oci_descriptor *config, const char *media_type)
{
    if (strcmp(media_type, TYPE_OCI_MANIFEST) != 0)
        return false;
    return config_is_empty(config) ? !oci_type_is_config(config->media_type)
                                   : !config_may_be_of_image(config);
}

/* With these annotations, a runtime may read single files from anywhere in the layer. */
static bool layer_has_table_of_contents(const struct oci_descriptor *layer)
{
    const char *key;
    json_t *value;

    json_object_foreach (layer->annotations, key, value)
        if (strstr(key, "zstd-chunked") || strstr(key, "stargz"))
            return true;
    return false;
}

json_t *oci_doubtful_layers(const json_t *manifest, const char *media_type)
{
    struct oci_parts parts = oci_parts_of(manifest);
    json_t *digests = json_array();

    if (runtimes_refuse(&parts.config, media_type))
        return digests;
    for (size_t i = 0; i < parts.layers.count; i++) {
        struct oci_descriptor layer = oci_list_at(parts.layers, i);
        bool can_be_checked = !has_unknown_key(layer.json) && !layer_has_table_of_contents(&layer);
        json_array_append_new(digests, json_string(can_be_checked ? layer.digest : ""));
    }
    return digests;
}

static bool is_compressed(const char *data, size_t size)
{
    static const struct {
        size_t offset;
        const char *bytes;
    } magics[] = {
        { 0, "\x1f\x8b" },         /* gzip */
        { 0, "BZh" },              /* bzip2 */
        { 0, "\xfd\x37zXZ" },      /* xz */
        { 0, "\x28\xb5\x2f\xfd" }, /* zstd */
        { 1, "\x2a\x4d\x18" },     /* zstd, with a skippable frame first */
    };

    for (size_t i = 0; i < sizeof magics / sizeof *magics; i++) {
        size_t length = strlen(magics[i].bytes);
        if (size >= magics[i].offset + length &&
            memcmp(data + magics[i].offset, magics[i].bytes, length) == 0)
            return true;
    }
    return false;
}

/* The oldest tar format has no magic number, and its first file name can imitate that of any other format. So
 * only the checksum identifies a header. Readers accept the sum of signed or of unsigned bytes. */
static bool is_tar_header(const char block[static OCI_LAYER_HEAD_BYTES])
{
    enum { CHECKSUM_START = 148, CHECKSUM_END = 156, OCTAL = 8 };
    long declared = 0, unsigned_sum = 0, signed_sum = 0;
    size_t at = CHECKSUM_START;

    while (at < CHECKSUM_END && (block[at] == ' ' || block[at] == '\0'))
        at++;
    for (; at < CHECKSUM_END && block[at] >= '0' && block[at] <= '7'; at++)
        declared = declared * OCTAL + (block[at] - '0');
    for (size_t i = 0; i < OCI_LAYER_HEAD_BYTES; i++) {
        int byte = i >= CHECKSUM_START && i < CHECKSUM_END ? ' ' : (unsigned char)block[i];
        unsigned_sum += byte;
        signed_sum += byte > SCHAR_MAX ? byte - (UCHAR_MAX + 1) : byte;
    }
    bool has_number = at == CHECKSUM_END || block[at] == ' ' || block[at] == '\0';
    return has_number && (declared == unsigned_sum || declared == signed_sum);
}

bool oci_layer_is_archive(const char *data, size_t size)
{
    return is_compressed(data, size) || (size >= OCI_LAYER_HEAD_BYTES && is_tar_header(data));
}
