/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `pub` to the code that all formats share. pantera/format/clients.h explains each
 * member. */
#include "src/formats/common/clients.h"

const struct notation pub_notation = {
    SEMVER,
    .name_example = "http@1.3.0",
    .range_example = "1.2.3, ^1.2.0 or >=1.2.0 <1.4.7",
    .signs = { { "^", SIGN_COMPATIBLE } },
    .less_is_lowest = true,
};

static const struct upstream_preset presets[] = {
    { "pub-dev", "https://pub.dev", "Dart and Flutter packages" },
    { 0 },
};

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    return arena_printf(a, "api/archives/%s-%s.tar.gz", package, version);
}

const struct format_clients pub_clients = {
    .presets = presets,
    .name_always = "^[A-Za-z0-9_]+$",
    .purl = "pub",
    .osv = "Pub",
    .starts_with_cooldown = true,
    .index_path = "api/packages/{name}",
    .version_path = version_path,
    .pull = "dart pub add {name}:{version} --hosted-url {repo_url}{if_hosted}\n"
            "PUB_HOSTED_URL={repo_url} dart pub add {name}:{version}{if_upstream}",
    .contents = { { "*.tar.gz", NULL, "pubspec.yaml", contents_from_yaml, .key = "dependencies" } },
    .upstream_command = "echo \"$PUB_HOSTED_URL\"",
    .upstream = { .indexes = { { "api/packages/path", { "\"archive_url\"" } } },
                  .surplus = { "/api/packages" },
                  .may_lack_indexes = true },
    .nexus = "pub",
    .artifactory = "Pub",
    .apis = { "pub/" },
    .plain_uploads = { ".tar.gz" },
    .generated = ".* *.json api/packages/*",
};
