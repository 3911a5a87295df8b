/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of npm, and what their files tell. */
#include <string.h>

#include "src/formats/common/clients.h"

/* npm's URLs write the slash after a scope as "%2f". A scope alone becomes "@scope/", which is refused as
 * the beginning of a name. */
static struct written npm_split(struct arena *a, const char *text)
{
    struct written w = notation_split(a, text_replace(a, text_replace(a, text, "%2f", "/"), "%2F", "/"));

    if (*w.name == '@' && !slashes(w.name))
        w.name = arena_printf(a, "%s/", w.name);
    return w;
}

const struct notation npm_notation = { NODE_SEMVER, .name_example = "left-pad@1.3.0", .split = npm_split };

/* name/-/file-1.0.tgz, @scope/name/-/name-1.0.tgz */
static void read_npm(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *dash = strstr(path, "/-/"), *name, *slash, *file, *stem;
    size_t n;

    if (!dash || dash == path)
        return;
    name = arena_strndup(a, path, (size_t)(dash - path));
    file = strrchr(dash, '/') + 1;
    slash = strrchr(name, '/');
    n = strlen(slash ? slash + 1 : name);
    stem = text_without_suffix(a, file, ".tgz");
    if (stem && strncmp(stem, slash ? slash + 1 : name, n) == 0 && stem[n] == '-' && stem[n + 1])
        *ret = (struct coordinates){ NULL, name, stem + n + 1 };
}

const struct format_clients npm_clients = {
    .names = { .always = "^(@[^/]+/)?[^/]+$", .seldom = NAME_WITH_VERSION },
    .coordinates = read_npm,
    .contents = { { "*.tgz", NULL, "package.json", contents_from_json, .key = "dependencies" } },
    .ecosystem = { "npm", "npm", "/", "" },
};
