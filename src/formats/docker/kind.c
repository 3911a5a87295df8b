/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each manifest its kind. Anybody can give an image a subject, an artifactType, an annotation or a
 * signature's tag, and runtimes ignore them all. So the configuration and the layers decide, and in doubt a
 * manifest counts as an image. Pure. */
#include <limits.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/manifest_kind.h"
#include "src/formats/docker/docker.h"

#define TYPE_BUILDKIT_CACHE "application/vnd.buildkit.cacheconfig."
#define DIGEST_OF_EMPTY_OBJECT "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"

bool oci_tag_subject(struct arena *a, const char *tag, struct oci_digest *ret)
{
    char *digest = arena_strndup(a, tag, strcspn(tag, ".")), *dash = strchr(digest, '-');

    if (!dash)
        return false;
    *dash = ':';
    return oci_digest_parse(digest, ret);
}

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
static bool layer_is_file_system(const json_t *layer)
{
    const char *type = json_get_text(layer, "mediaType");

    return strstr(type, "vnd.oci.image") || strstr(type, "vnd.docker") || strstr(type, ".tar");
}

static bool layer_is_statement(const json_t *layer)
{
    const char *type = json_get_text(layer, "mediaType");

    if (layer_is_file_system(layer))
        return false;
    return oci_type_is_sbom(type) || oci_type_is_attestation(type) || strstr(type, "cosign") ||
           strstr(type, "vnd.syft");
}

static bool member_is_referrer(const json_t *member)
{
    return json_object_get(member, "artifactType") && !json_object_get(member, "platform");
}

static bool member_is_platform(const json_t *member)
{
    return json_object_get(member, "platform") && !json_object_get(member, "artifactType");
}

/* False for an empty list. */
static bool list_has_only(const json_t *list, bool (*fits)(const json_t *descriptor))
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!fits(json_array_get(list, i)) || has_unknown_key(json_array_get(list, i)))
            return false;
    return json_array_size(list) > 0;
}

static bool list_has_any(const json_t *list, bool (*fits)(const json_t *descriptor))
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (fits(json_array_get(list, i)))
            return true;
    return false;
}

static bool config_is_of_image(const json_t *config)
{
    const char *type = json_get_text(config, "mediaType");

    return strcmp(type, TYPE_OCI_CONFIG) == 0 || strcmp(type, TYPE_DOCKER_CONFIG) == 0;
}

static bool config_is_empty(const json_t *config)
{
    return !config || strcmp(json_get_text(config, "digest"), DIGEST_OF_EMPTY_OBJECT) == 0;
}

static bool is_attachment(const json_t *manifest)
{
    const json_t *config = json_object_get(manifest, "config"), *layers = json_object_get(manifest, "layers");
    const json_t *members = json_object_get(manifest, "manifests");

    if (has_unknown_key(manifest) || has_unknown_key(config)) /* also an image of schema 1 */
        return false;
    if (members) /* Each member is judged by its own content too. */
        return !config && !layers && list_has_only(members, member_is_referrer);
    /* cosign and buildx give their attachments the configuration of an image, and no subject. */
    if (config_is_of_image(config))
        return list_has_only(layers, layer_is_statement);
    if (!json_is_object(json_object_get(manifest, "subject")))
        return false;
    /* oras gives any file the type of a layer, but nothing runs without a configuration. */
    return config_is_empty(config) || list_has_only(layers, layer_is_statement);
}

static bool is_plain_image(const json_t *manifest)
{
    const json_t *config = json_object_get(manifest, "config");

    if (!config)
        return list_has_any(json_object_get(manifest, "manifests"), member_is_platform);
    return config_is_of_image(config) && !config_is_empty(config) &&
           list_has_any(json_object_get(manifest, "layers"), layer_is_file_system);
}

static bool type_begins_with(const json_t *descriptor, const char *prefix)
{
    return strncmp(json_get_text(descriptor, "mediaType"), prefix, strlen(prefix)) == 0;
}

static bool config_is_of_cache(const json_t *config)
{
    return type_begins_with(config, TYPE_BUILDKIT_CACHE);
}

static bool member_is_of_cache(const json_t *member)
{
    return config_is_of_cache(member) || type_begins_with(member, "application/vnd.oci.image.layer.") ||
           type_begins_with(member, "application/vnd.docker.image.rootfs.");
}

/* BuildKit writes its cache as an image manifest, or as an index that lists layers. */
static bool is_cache(const json_t *manifest)
{
    const json_t *members = json_object_get(manifest, "manifests");

    if (members)
        return list_has_any(members, config_is_of_cache) && list_has_only(members, member_is_of_cache);
    return config_is_of_cache(json_object_get(manifest, "config"));
}

static bool layer_is_wasm(const json_t *layer)
{
    return strstr(json_get_text(layer, "mediaType"), "wasm") != NULL;
}

static bool layer_is_named_file(const json_t *layer)
{
    return json_string_at(json_object_get(layer, "annotations"), "org.opencontainers.image.title") != NULL;
}

/* Docker also runs an image whose configuration has one of the generic types of early registries. */
static bool config_may_be_of_image(const json_t *config)
{
    const char *type = json_get_text(config, "mediaType");

    return !*type || config_is_of_image(config) || strcmp(type, "application/octet-stream") == 0 ||
           strcmp(type, "application/json") == 0 || strcmp(type, "text/html") == 0;
}

static bool is_artifact(const json_t *manifest)
{
    const json_t *config = json_object_get(manifest, "config"), *layers = json_object_get(manifest, "layers");
    const json_t *members = json_object_get(manifest, "manifests");

    if (members) /* An index with members is what they are. */
        return !config && !json_array_size(members);
    if (!config)
        return true;
    if (config_may_be_of_image(config))
        return (list_has_any(layers, layer_is_wasm) && !list_has_any(layers, layer_is_file_system)) ||
               (config_is_empty(config) && list_has_only(layers, layer_is_named_file));
    /* In Docker's own format, podman does not look at the type of the configuration. */
    return config_is_empty(config) || !type_begins_with(manifest, TYPE_DOCKER_MANIFEST) ||
           !list_has_any(layers, layer_is_file_system);
}

enum oci_kind oci_kind_of(const json_t *manifest, bool is_listed_by_index)
{
    if (is_attachment(manifest))
        return OCI_KIND_ATTACHMENT;
    if (is_plain_image(manifest))
        return is_listed_by_index ? OCI_KIND_PLATFORM : OCI_KIND_IMAGE;

    bool is_unambiguous = !has_unknown_key(manifest) && !has_unknown_key(json_object_get(manifest, "config"));
    if (is_unambiguous && is_cache(manifest))
        return OCI_KIND_CACHE;
    if (is_unambiguous && is_artifact(manifest))
        return OCI_KIND_ARTIFACT;
    return is_listed_by_index ? OCI_KIND_PLATFORM : OCI_KIND_UNUSUAL_IMAGE;
}

const char *oci_kind_name(enum oci_kind kind)
{
    static const char *const names[OCI_KINDS] = {
        [OCI_KIND_IMAGE] = MANIFEST_IMAGE,       [OCI_KIND_UNUSUAL_IMAGE] = MANIFEST_IMAGE,
        [OCI_KIND_PLATFORM] = MANIFEST_PLATFORM, [OCI_KIND_ATTACHMENT] = MANIFEST_ATTACHMENT,
        [OCI_KIND_CACHE] = MANIFEST_CACHE,       [OCI_KIND_ARTIFACT] = MANIFEST_ARTIFACT,
    };

    return names[kind];
}

bool oci_layer_is_foreign(const json_t *layer)
{
    return json_array_size(json_object_get(layer, "urls")) > 0 ||
           strstr(json_get_text(layer, "mediaType"), ".nondistributable.") ||
           type_begins_with(layer, "application/vnd.docker.image.rootfs.foreign.");
}

/* --- the bytes of layers, because podman unpacks a layer whatever its type says --- */

/* Runtimes refuse an artifact, but only OCI's manifest can declare one. */
static bool runtimes_refuse(const json_t *manifest, const char *media_type)
{
    const json_t *config = json_object_get(manifest, "config");

    if (strcmp(media_type, TYPE_OCI_MANIFEST) != 0)
        return false;
    return config_is_empty(config) ? !config_is_of_image(config) : !config_may_be_of_image(config);
}

/* With these annotations, a runtime may read single files from anywhere in the layer. */
static bool layer_has_table_of_contents(const json_t *layer)
{
    const char *key;
    json_t *value;

    json_object_foreach (json_object_get(layer, "annotations"), key, value)
        if (strstr(key, "zstd-chunked") || strstr(key, "stargz"))
            return true;
    return false;
}

json_t *oci_doubtful_layers(const json_t *manifest, const char *media_type)
{
    const json_t *layers = json_object_get(manifest, "layers");
    json_t *digests = json_array();

    if (runtimes_refuse(manifest, media_type))
        return digests;
    for (size_t i = 0; i < json_array_size(layers); i++) {
        const json_t *layer = json_array_get(layers, i);
        bool can_be_checked = !has_unknown_key(layer) && !layer_has_table_of_contents(layer);
        json_array_append_new(digests, json_string(can_be_checked ? json_get_text(layer, "digest") : ""));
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
