/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `gem` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "src/formats/common/clients.h"

const struct notation gem_notation = {
    .name_example = "rack@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2, < 1.4.7",
    .characters = ".",
    .digit_first = true,
    .optional_v = true,
    .signs = { { "~>", SIGN_PESSIMISTIC } },
    .lowest = ".A",
    .enclosures = "()",
};

/* {"requirements": [[">=", {"version": "1.0"}], ...]} as ">= 1.0, < 3". */
static const char *requirement_of(struct arena *a, const json_t *dependency)
{
    struct strbuf text = strbuf_in(a);
    json_t *one;
    size_t i;

    json_array_foreach (json_object_get(json_object_get(dependency, "requirement"), "requirements"), i, one)
        if (json_is_string(json_array_get(one, 0)))
            strbuf_printf(&text, "%s%s %.100s", text.length ? ", " : "",
                          json_string_value(json_array_get(one, 0)),
                          json_get_text(json_array_get(one, 1), "version"));
    return text.text;
}

/* metadata.gz is the gem's specification as YAML. */
static void from_specification(struct package_contents *c, char *text, const char *key)
{
    json_t *specification, *one;
    struct buf yaml;
    struct why why;
    size_t i;

    buf_init(&yaml, MIB(4));
    if (!archive_unpack(c->manifest.text.data, c->manifest.text.length, &yaml, &why) &&
        !yaml_to_json(yaml.data, yaml.length, &specification, &why)) {
        json_array_foreach (json_object_get(specification, key), i, one)
            if (strcmp(json_get_text(one, "type"), ":development") != 0)
                contents_depend(c, json_get_text(one, "name"), requirement_of(&c->arena, one));
        contents_facts(c, specification);
        json_decref(specification);
    }
    buf_free(&yaml);
}

static const char *download_path(struct arena *a, const char *stored)
{
    return arena_printf(a, "gems/%s", path_file_name(stored));
}

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    return file ? arena_printf(a, "gems/%s", file) : arena_printf(a, "gems/%s-%s.gem", package, version);
}

const struct format_clients gem_clients = {
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = NAME_WITH_VERSION,
    .suffixes = { ".gem" },
    .index_path = "info/{name}",
    .contents = { { "*.gem", NULL, "metadata.gz", from_specification, .key = "dependencies" },
                  { "*.gem", "data.tar.gz", "", NULL, .key = NULL } },
    .purl = "gem",
    .osv = "RubyGems",
    .starts_with_cooldown = true,
    .purl_separator = "/",
    /* gem has no order of sources, so a hosted gem is taken only from ours. Its URL has the user's token. */
    .pull = "gem install {name} --version {version} --clear-sources --source "
            "\"$(ruby -e 'puts(Gem.sources.to_a.grep(%r,/{repo_path}/$,))')\"{if_own}\n"
            "gem install {name} --version {version}{if_foreign}",
    .upstream_command = "gem sources",
    .upstream = { .indexes = { { "versions", { "created_at:" } }, { .path = "specs.4.8.gz" } },
                  .surplus = { "/versions", "/specs.4.8.gz" } },
    .nexus = "rubygems",
    .artifactory = "Gems",
    .apis = { "gems/" },
    .has_other_urls = true,
    .plain_uploads = { ".gem" },
    .migrates_from = "rubygems gems",
    .generated = ".* *specs.4.8* quick/* info/* api/* versions names",
    .download_path = download_path,
    .version_path = version_path,
};
