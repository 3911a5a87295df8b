/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `conda` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include "src/formats/common/clients.h"

const struct notation conda_notation = {
    .name_example = "numpy==1.26.4",
    .range_example = "1.2.3, 1.2.* or >=1.2,<1.4.7|2.0",
    .characters = "._+!",
    .signs = { { "=", SIGN_PREFIX }, { "~=", SIGN_PESSIMISTIC } },
    .lowest = "dev",
    .declared_sign = "=",
};

const struct format_clients conda_clients = {
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = NAME_WITH_VERSION,
    .suffixes = { ".conda" },
    .index_path = "noarch/repodata.json",
    .contents = { { "*.conda", "info-*", "index.json", contents_from_json, .key = "depends" },
                  { "*.conda", "info-*", "about.json", contents_from_json, .key = "depends" },
                  { "*.tar.bz2", NULL, "index.json", contents_from_json, .key = "depends" },
                  { "*.tar.bz2", NULL, "about.json", contents_from_json, .key = "depends" } },
    .purl = "conda",
    .purl_separator = "/",
    .pull = "conda install -c {repo_url} --strict-channel-priority {name}={version}",
    .upstream_command = "(conda info || micromamba info) | grep -i 'channel.*://'",
    .upstream = { .indexes = { { "noarch/repodata.json", { "\"packages", "\"info\"" } } },
                  .surplus = { "/noarch", "/linux-64", "/linux-aarch64", "/osx-arm64" },
                  .may_lack_indexes = true },
    .nexus = "conda",
    .artifactory = "Conda",
    .apis = { "conda/" },
    .has_other_urls = true,
    .generated = ".* *repodata*.json* channeldata.json",
};
