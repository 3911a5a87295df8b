/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/oci.c: charts with the URL "oci://host/name:tag" in an index. The chart is a
 * layer of a manifest in an OCI registry (HIP 6). document.h treats the manifest as another index,
 * which has the layer's digest. Pure; any thread. */
#include <string.h>

#include "pantera/base/address.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/image.h"
#include "src/formats/helm/helm.h"

#define LAYER "application/vnd.cncf.helm.chart."

const struct document_kind helm_oci_kind = { .name = "helm-oci", .limit = MIB(4) };
DOCUMENT_NAMED(helm_oci_kind);

/* True for registries without https: like docker, those on this machine; also one on the host of an
 * index that was fetched with http. */
static bool is_plain(const struct url_parts *registry, const struct url_parts *index)
{
    struct address address;

    if (strcmp(index->scheme, "http") == 0 && strcmp(index->authority, registry->authority) == 0)
        return true;
    if (!address_parse(registry->host, &address))
        return strcmp(registry->host, "localhost") == 0;
    const char *kind = address_special(&address);
    return kind && strcmp(kind, "loopback") == 0;
}

const struct document *helm_oci_index(struct arena *a, const char *index_url, const char *url,
                                      const char *name, const char *version)
{
    struct document *d;
    const char *image, *end;
    char *reference;

    if (strncmp(url, "oci://", 6) != 0)
        return NULL;
    struct url_parts registry = url_parts(a, url), index = url_parts(a, index_url);
    if (!registry.is_valid || registry.has_credentials)
        return NULL;
    image = registry.rest + (*registry.rest == '/');
    end = strchr(image, '@');
    if (!end && (end = strrchr(image, ':')) && strchr(end, '/'))
        end = NULL;
    reference = arena_strdup(a, end ? end + 1 : version);
    for (char *c = reference; *c && !strchr(reference, ':'); c++)
        if (*c == '+') /* not allowed in a tag; helm push replaces it too */
            *c = '_';
    d = arena_alloc(a, sizeof *d);
    *d = (struct document){
        .kind = &helm_oci_kind,
        .accept = TYPE_OCI_MANIFEST,
        .path = arena_printf(a, ".helm/oci/%s-%s.json", name, version),
        .url_path = arena_printf(a, "%s://%s/v2/%.*s/manifests/%s",
                                 is_plain(&registry, &index) ? "http" : "https", registry.authority,
                                 (int)(end ? end - image : (long)strlen(image)), image, reference),
    };
    return d;
}

enum err helm_oci_locate(const struct document_source *manifest, const struct file_want *want,
                         struct arena *a, struct file_facts *ret, struct why *why)
{
    json_t *root = json_read(manifest->data, manifest->size, 0, NULL);
    struct oci_list layers = oci_parts_of(root).layers;
    bool prov = text_has_suffix(want->path, ".prov");
    const char *part = prov ? "provenance." : "content.", *end = strstr(want->index->url_path, "/manifests/");

    ret->url = NULL;
    for (size_t i = 0; i < layers.count; i++) {
        struct oci_descriptor layer = oci_list_at(layers, i);
        const char *type = layer.media_type, *digest = layer.digest;
        if (strncmp(type, LAYER, strlen(LAYER)) != 0 ||
            strncmp(type + strlen(LAYER), part, strlen(part)) != 0 || strncmp(digest, "sha256:", 7) != 0 ||
            strlen(digest) != 71 || !hex_decode(digest + 7, 64, ret->digests.sha256))
            continue;
        ret->digests.kinds = DIGEST_SHA256;
        ret->url = arena_printf(a, "%.*s/blobs/%s", (int)(end - want->index->url_path), want->index->url_path,
                                digest);
        break;
    }
    json_decref(root);
    return ret->url ? OK
                    : fail(why, prov ? ERR_NOT_FOUND : ERR_UPSTREAM,
                           "the upstream OCI image has no layer for '%.150s'", want->path);
}
