/* SPDX-License-Identifier: Apache-2.0 */
/* Describes images for the code that all formats share: how users write their names, which files belong to
 * them, and what other registries call this format. pantera/format/clients.h explains each member. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/manifest_kind.h"
#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/docker/image/image.h"

/* In IMAGE:TAG@DIGEST the digest decides, as it does for a pull. */
static struct written docker_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text);
    const char *digest = strchr(text, '@');

    if (digest)
        w.versions = digest + 1;
    return w;
}

/* Docker Hub keeps its official images below library/, and clients may leave that out. */
static const char *docker_synonym(struct arena *a, const char *name)
{
    static const char folder[] = "library/";

    if (!strchr(name, '/'))
        return arena_printf(a, "%s%s", folder, name);
    if (strncmp(name, folder, strlen(folder)) != 0)
        return NULL;
    const char *short_name = name + strlen(folder);
    return *short_name && !strchr(short_name, '/') ? short_name : NULL;
}

const struct notation docker_notation = {
    .name_example = "library/nginx:1.25",
    .range_example = "1.25 or 1.25, latest",
    .split = docker_split,
    .characters = ".-_:+",
    .synonym = docker_synonym,
};

/* True if deleting `path` would break an image. That holds for layers, and for the folders of all layers or
 * manifests, while the image has a manifest. Deleting a single manifest also deletes its tags, so it can
 * break only an index that lists it; oci_index_of checks that. */
static bool is_part(struct registry *r, struct arena *a, const struct repo *repo, const char *path)
{
    const char *own = strstr(path, "/_"), *image;
    struct registry_entry *entries;
    struct oci_digest digest;
    unsigned count;
    bool more;

    if (!own || strncmp(own, "/_tags", 6) == 0 || oci_manifest_at(a, path, &image, &digest))
        return false;
    const char *manifests = arena_printf(a, "%.*s/_manifests", (int)(own - path), path);
    return !registry_list(r, a, repo, manifests, NULL, 1, &entries, &count, &more);
}

#define REFERENCE "{host}/{repo}/{name}{version}"

static const char *image_pull(struct arena *a, const json_t *image, const char *version, bool is_plain_http)
{
    const char *kind = json_get_text(image, "kind"), *option = is_plain_http ? " --plain-http" : "";
    bool is_chart = strstr(json_get_text(image, "artifact_type"), "vnd.cncf.helm.") != NULL;

    if (strcmp(kind, MANIFEST_CACHE) == 0)
        return "docker buildx build --cache-from type=registry,ref=" REFERENCE " .";
    if (strcmp(kind, MANIFEST_ARTIFACT) != 0 && strcmp(kind, MANIFEST_ATTACHMENT) != 0)
        return "docker pull " REFERENCE;
    if (is_chart && oci_tag_valid(version)) /* Helm writes the '+' of a version as '_' in the tag. */
        return arena_printf(a, "helm pull%s oci://{host}/{repo}/{name} --version %s", option,
                            text_replace(a, version, "_", "+"));
    return arena_printf(a, is_chart ? "helm pull%s oci://" REFERENCE : "oras pull%s " REFERENCE, option);
}

static const struct upstream_preset presets[] = {
    { "docker-hub", "https://registry-1.docker.io", "Docker Hub", .token_host = "auth.docker.io" },
    { "github", "https://ghcr.io", "GitHub Container Registry", .test_path = "v2/homebrew/core/jq/tags/list",
      .test_mark = "\"tags\"" },
    { "quay", "https://quay.io", "Quay" },
    { "kubernetes", "https://registry.k8s.io", "Kubernetes" },
    { "microsoft", "https://mcr.microsoft.com", "Microsoft Artifact Registry" },
    { "amazon-ecr-public", "https://public.ecr.aws", "Amazon ECR Public" },
    { 0 },
};

/* Only a tag can differ between members, because the other paths have a digest. */
static const char *download_path(struct arena *a, const char *stored)
{
    if (!strstr(stored, "/_tags/"))
        return NULL;
    return arena_printf(a, "/%s", text_replace(a, stored, "/_tags/", "/manifests/"));
}

const struct format_clients docker_clients = {
    .presets = presets,
    .name_seldom = "^[^/]+\\.[a-z]+/",
    .images = oci_images,
    .is_part = is_part,
    .whole_of = oci_index_of,
    .index_path = "/v2/{repo}/{name}/tags/list",
    .purl = "docker",
    .purl_separator = "/",
    .pull = "docker pull " REFERENCE,
    .image_pull = image_pull,
    .quick_upstream_command = "tr -d '\\n' </etc/docker/daemon.json | grep -o '.registry-mirrors[^]]*'",
    .upstream_command = "docker info --format '{{.RegistryConfig.Mirrors}} {{.IndexServerAddress}}'",
    .upstream = { .indexes = { { .path = "v2/" } },
                  .surplus = { "/v2", "/v1" },
                  .may_refuse_anonymous = true },
    .nexus = "docker",
    .artifactory = "Docker",
    .apis = { "docker/" },
    .parameters = { { "docker.imageName", FOREIGN_NAME(name) },
                    { "docker.imageTag", FOREIGN_NAME(version) } },
    .migrates_from = "oci helmoci",
    .generated = "",
    .download_path = download_path,
};
