/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the parts of a manifest (OCI image specification 1.1). */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/image.h"

#define CLAIMED_SIZE_MAX (1LL << 40)    /* so that no sum of claimed sizes overflows */
#define IMAGES_BEGIN_MS 1356998400000LL /* 2013-01-01 */
enum { PLATFORM_NAME_MAX = 100 };

bool oci_type_begins_with(const char *type, const char *prefix)
{
    return strncmp(type, prefix, strlen(prefix)) == 0;
}

bool oci_type_is_index(const char *type)
{
    return strcmp(type, TYPE_OCI_INDEX) == 0 || strcmp(type, TYPE_DOCKER_LIST) == 0;
}

bool oci_type_is_image(const char *type)
{
    return strcmp(type, TYPE_OCI_MANIFEST) == 0 || strcmp(type, TYPE_DOCKER_MANIFEST) == 0;
}

bool oci_type_is_config(const char *type)
{
    return strcmp(type, TYPE_OCI_CONFIG) == 0 || strcmp(type, TYPE_DOCKER_CONFIG) == 0;
}

static struct oci_descriptor descriptor_read(json_t *json)
{
    int64_t size = json_integer_value(json_object_get(json, "size"));

    return (struct oci_descriptor){
        .json = json,
        .media_type = json_get_text(json, "mediaType"),
        .artifact_type = json_get_text(json, "artifactType"),
        .digest = json_get_text(json, "digest"),
        .size = size > 0 && size <= CLAIMED_SIZE_MAX ? size : 0,
        .annotations = json_object_get(json, "annotations"),
        .platform = json_object_get(json, "platform"),
    };
}

static struct oci_list list_read(json_t *json)
{
    return (struct oci_list){ .json = json, .count = json_array_size(json) };
}

struct oci_parts oci_parts_of(const json_t *manifest)
{
    return (struct oci_parts){
        .config = descriptor_read(json_object_get(manifest, "config")),
        .subject = descriptor_read(json_object_get(manifest, "subject")),
        .layers = list_read(json_object_get(manifest, "layers")),
        .blobs = list_read(json_object_get(manifest, "blobs")),
        .members = list_read(json_object_get(manifest, "manifests")),
    };
}

struct oci_descriptor oci_list_at(struct oci_list list, size_t index)
{
    return descriptor_read(json_array_get(list.json, index));
}

bool oci_layer_is_foreign(const struct oci_descriptor *layer)
{
    return json_array_size(json_object_get(layer->json, "urls")) > 0 ||
           strstr(layer->media_type, ".nondistributable.") ||
           oci_type_begins_with(layer->media_type, "application/vnd.docker.image.rootfs.foreign.");
}

/* Runtimes look only at `platform`, so an annotation or a type cannot hide an image from a scan. */
bool oci_member_is_platform(const struct oci_descriptor *member)
{
    return strcmp(json_get_text(member->platform, "os"), "unknown") != 0 &&
           strcmp(json_get_text(member->platform, "architecture"), "unknown") != 0;
}

const char *oci_platform_name(struct arena *a, const json_t *platform)
{
    const char *os = json_get_text(platform, "os"), *variant = json_get_text(platform, "variant");
    const char *architecture = json_get_text(platform, "architecture");

    if (!*os || strlen(os) + strlen(architecture) + strlen(variant) > PLATFORM_NAME_MAX)
        return NULL;
    return arena_printf(a, "%s/%s%s%s", os, architecture, *variant ? "/" : "", variant);
}

int64_t oci_created_ms(const char *text)
{
    int64_t ms = rfc3339_ms(text);

    return ms < IMAGES_BEGIN_MS ? 0 : ms;
}
