/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the manifests of images and other OCI artifacts.
 * What:    a manifest's parts and its kind. The input can be any JSON, or NULL. Results point into it.
 * Threads: any. */
#ifndef PANTERA_IMAGE_H
#define PANTERA_IMAGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/arena.h"

#define TYPE_OCI_MANIFEST "application/vnd.oci.image.manifest.v1+json"
#define TYPE_OCI_INDEX "application/vnd.oci.image.index.v1+json"
#define TYPE_OCI_ARTIFACT "application/vnd.oci.artifact.manifest.v1+json"
#define TYPE_DOCKER_MANIFEST "application/vnd.docker.distribution.manifest.v2+json"
#define TYPE_DOCKER_SCHEMA1 "application/vnd.docker.distribution.manifest.v1+json" /* upstream only */
#define TYPE_DOCKER_SCHEMA1_SIGNED "application/vnd.docker.distribution.manifest.v1+prettyjws"
#define TYPE_DOCKER_LIST "application/vnd.docker.distribution.manifest.list.v2+json"
#define TYPE_OCI_CONFIG "application/vnd.oci.image.config.v1+json"
#define TYPE_DOCKER_CONFIG "application/vnd.docker.container.image.v1+json"

/* --- parts --- */

/* A reference to a blob or to another manifest. Missing strings are "", and missing JSON is NULL. */
struct oci_descriptor {
    json_t *json;
    const char *media_type, *artifact_type;
    const char *digest; /* not validated */
    int64_t size;       /* as the manifest claims; 0 if that is implausible */
    json_t *annotations, *platform;
};

struct oci_list {
    json_t *json; /* NULL: the manifest has no such list */
    size_t count;
};

struct oci_parts {
    struct oci_descriptor config, subject;
    struct oci_list layers;
    struct oci_list blobs;   /* OCI's withdrawn artifact manifest has these instead of layers */
    struct oci_list members; /* of an index or a list of referrers; in a build cache, they are layers */
};

struct oci_parts oci_parts_of(const json_t *manifest);
struct oci_descriptor oci_list_at(struct oci_list list, size_t index);

bool oci_type_begins_with(const char *type, const char *prefix);
bool oci_type_is_index(const char *type);
bool oci_type_is_image(const char *type);
bool oci_type_is_config(const char *type); /* of an image */
/* True for a layer that clients may fetch from another server, such as the base of a Windows image. */
bool oci_layer_is_foreign(const struct oci_descriptor *layer);
/* True if a runtime may choose this member of an index. A member without a platform suits every runtime, and
 * BuildKit's attestations, whose platform is "unknown/unknown", suit none. */
bool oci_member_is_platform(const struct oci_descriptor *member);
/* Returns "linux/arm64/v8" for a member's `platform` or for a configuration, or NULL if it has none. */
const char *oci_platform_name(struct arena *a, const json_t *platform);
/* Parses an image's creation date. 0: `text` is NULL, invalid, or older than the first images, like the fixed
 * date of a reproducible build. */
int64_t oci_created_ms(const char *text);

/* --- kinds --- */

enum oci_kind {
    OCI_KIND_IMAGE, /* a file system to run, or an index of such */
    /* A runtime may run it, but it does not clearly declare a file system. Users see it as an image. It may
     * also be an unknown kind of signature, so retention keeps it as long as its subject. */
    OCI_KIND_UNUSUAL_IMAGE,
    OCI_KIND_ATTACHMENT, /* a signature, attestation or SBOM: claims no name, and has the age of its image */
    OCI_KIND_CACHE,      /* BuildKit's build cache */
    OCI_KIND_ARTIFACT,   /* anything else: a chart, a WebAssembly module, files */
    OCI_KINDS
};

enum oci_kind oci_kind_of(const json_t *manifest);
/* "image", "attachment", "cache" or "artifact". */
const char *oci_kind_name(enum oci_kind kind);
/* For a manifest whose kind says that it is no image: returns a new list with the digests of the layers that
 * a runtime would unpack anyway. The manifest counts as an image if one of them is an archive or cannot be
 * read. "" stands for a layer whose first bytes prove nothing. */
json_t *oci_doubtful_layers(const json_t *manifest, const char *media_type);
enum { OCI_LAYER_HEAD_BYTES = 512 };
/* True for a tar file and for compressed data. It looks at the first OCI_LAYER_HEAD_BYTES only. */
bool oci_layer_is_archive(const char *data, size_t size);
bool oci_type_is_sbom(const char *type);
bool oci_type_is_attestation(const char *type);

#endif
