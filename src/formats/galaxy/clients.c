/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `galaxy` to the code that all formats share. pantera/format/clients.h explains each
 * member. */
#include "src/formats/common/clients.h"

#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/galaxy/galaxy.h"

const struct notation galaxy_notation = {
    SEMVER,
    .name_example = "community.general:9.3.0",
    .range_example = "1.2.3 or >=1.2.0,<1.4.7",
};

static void from_manifest(struct package_contents *c, char *text, const char *key)
{
    const json_t *manifest = json_in(&c->arena, json_read_foreign(text, strlen(text), 0, NULL));
    const json_t *info = json_object_get(manifest, "collection_info"), *range;
    const char *name;

    json_object_foreach (json_object_get(info, key), name, range)
        contents_depend(c, name, json_string_value(range));
    contents_facts(c, info);
}

static const struct upstream_preset presets[] = {
    { "ansible-galaxy", "https://galaxy.ansible.com/api", "Ansible Galaxy" },
    { 0 },
};

const struct format_clients galaxy_clients = {
    .presets = presets,
    .name_always = "^[A-Za-z0-9_]+\\.[A-Za-z0-9_]+$",
    .index_path = "api/v3/collections/{name}/versions/",
    .index_name = galaxy_url_name,
    .pull = "ansible-galaxy collection install {name}:{version} --server {word}",
    .contents = { { "*" GALAXY_SUFFIX, NULL, "MANIFEST.json", from_manifest, .key = "dependencies" } },
    .upstream_command = "echo \"$ANSIBLE_GALAXY_SERVER\"",
    .upstream = { .indexes = { { "", { "\"available_versions\"" } } },
                  .usual_end = "/api",
                  .expects_end = true,
                  .surplus = { "/v3" } },
    .nexus = "ansiblegalaxy",
    .artifactory = "Ansible",
    .apis = { "ansible/" },
    .plain_uploads = { GALAXY_SUFFIX },
    .migrates_from = "ansiblegalaxy ansible",
    .generated = ".* *.json api api/v3/collections/* */collections/index/*",
};
