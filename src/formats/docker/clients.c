/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of docker, and what their files tell. */
#include <string.h>

#include "src/formats/common/clients.h"

/* In IMAGE:TAG@DIGEST the digest decides, as it does for a pull. */
static struct written docker_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text);
    const char *digest = strchr(text, '@');

    if (digest)
        w.versions = digest + 1;
    return w;
}

const struct notation docker_notation = {
    .name_example = "library/nginx:1.25",
    .range_example = "1.25 or 1.25, latest",
    .split = docker_split,
    .characters = ".-_:+",
};

/* image/manifests/tag, image/manifests/sha256:..., their stored forms (_tags/tag,
 * _manifests/sha256/...), or only the image */
static void read_docker(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *tag = strstr(path, "/_tags/"), *digest = strstr(path, "/_manifests/");
    const char *hex = digest ? strchr(digest + strlen("/_manifests/"), '/') : NULL;

    if (tag || hex) {
        ret->name = arena_strndup(a, path, (size_t)((tag ? tag : digest) - path));
        ret->version = tag ? arena_printf(a, ":%s", tag + strlen("/_tags/"))
                           : arena_printf(a, "@%.*s:%s", (int)(hex - digest - 12), digest + 12, hex + 1);
        return;
    }
    const char *at = strstr(path, "/manifests/"), *reference = at ? at + strlen("/manifests/") : NULL;

    ret->name = at ? arena_strndup(a, path, (size_t)(at - path)) : path;
    ret->version = !at ? ":latest" : arena_printf(a, "%s%s", strchr(reference, ':') ? "@" : ":", reference);
}

const struct format_clients docker_clients = {
    .index_path = "/v2/{repo}/{name}/tags/list",
    .coordinates = read_docker,
    .ecosystem = { "docker", "", "/", "" },
};
