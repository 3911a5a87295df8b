/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `npm` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "src/formats/common/clients.h"
#include "src/formats/npm/names.h"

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

/* npm also installs optional and peer dependencies, which a package's page does not show. */
static void manifest_read(struct package_contents *c, char *text, const char *key)
{
    contents_from_json(c, text, key);
    if (!c->declared)
        return;
    contents_from_json(c, text, "optionalDependencies");
    contents_from_json(c, text, "peerDependencies");
}

static const struct upstream_preset presets[] = {
    { "jsr", "https://npm.jsr.io", "JSR", .test_path = "@jsr/std__path", .test_mark = "\"dist-tags\"" },
    { 0 },
};

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    return npm_tarball_path(a, package, version);
}

const struct format_clients npm_clients = {
    .presets = presets,
    .name_always = "^(@[^/]+/)?[^/]+$",
    .name_seldom = NAME_WITH_VERSION,
    .contents = { { "*.tgz", NULL, "package.json", manifest_read, .key = "dependencies" } },
    .purl = "npm",
    .version_path = version_path,
    .osv = "npm",
    .starts_with_cooldown = true,
    .purl_separator = "/",
    .pull = "npm install {package}@{version} --registry={repo_url}/",
    .upstream_command = "npm config get registry",
    .quick_upstream_command = "npm config get registry && npm config list | sed -n '/^@.*:registry/p'",
    .upstream = { .indexes = { { "ms", { "\"dist-tags\"", "\"versions\"" } }, { .path = "-/ping" } },
                  .surplus = { "/-" },
                  .may_lack_indexes = true },
    .nexus = "npm",
    .artifactory = "Npm",
    .apis = { "npm/" },
    .parameters = { { "npm.scope", FOREIGN_NAME(group) } },
    .generated = ".* *.json",
};
