/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `huggingface` to the code that all formats share: the syntax of names and versions,
 * install commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/config/yaml.h"
#include "src/formats/common/clients.h"
#include "src/formats/huggingface/hub.h"

const struct notation huggingface_notation = {
    .name_example = "acme/bert or datasets/acme/reviews",
    .range_example = "a 40-character commit hash",
    .characters = "",
};

/* A model card is Markdown, and may begin with YAML between two lines of dashes. */
static void card_read(struct package_contents *c, char *text, const char *key)
{
    const char *yaml = hub_after(text, "---"), *end = yaml ? strstr(yaml, "\n---") : NULL;
    json_t *card, *base;
    size_t i;

    (void)buf_puts(&c->readme.text, end ? end + strlen("\n---") : text);
    if (!end || yaml_to_json(yaml, (size_t)(end - yaml), &card, &(struct why){ "" }) != OK)
        return;
    contents_facts(c, json_in(&c->arena, card));
    if (json_string_at(card, key))
        contents_depend(c, json_string_at(card, key), "");
    json_array_foreach (json_object_get(card, key), i, base)
        if (json_is_string(base))
            contents_depend(c, json_string_value(base), "");
}

static const char *api_name(struct arena *a, const char *package)
{
    return hub_after(package, HUB_DATASETS) ? package : arena_printf(a, "models/%s", package);
}

#define ANY_COMMIT "????????????????????????????????????????"

/* A stored path has the commit, which fixes the bytes. */
static const char *download_path(struct arena *a, const char *stored)
{
    return NULL;
}

const struct format_clients huggingface_clients = {
    .name_always = "^(datasets/)?[^/]+(/[^/]+)?$",
    .index_path = "api/{name}/commits/" HUB_MAIN,
    .index_name = api_name,
    .contents = { { "*/" ANY_COMMIT "/README.md", NULL, NULL, card_read, .key = "base_model" } },
    .purl = "huggingface",
    .purl_separator = "/",
    .pull = "env HF_ENDPOINT={repo_url} hf download {name} --repo-type {group} --revision {version}",
    .upstream_command = "python3 -c 'from huggingface_hub import constants; print(constants.ENDPOINT)'",
    .upstream = { .indexes = { { "api/models/openai-community/gpt2/revision/main", { "\"sha\"" } } },
                  .surplus = { "/api/models", "/api/datasets" },
                  .may_lack_indexes = true },
    .nexus = "huggingface",
    .artifactory = "HuggingFaceML",
    .apis = { "huggingfaceml/" },
    .migrates_from = "huggingfaceml",
    .generated = ".*",
    .no_copy = "Pantera stores models under different paths; copy them with hf download and hf upload",
    .download_path = download_path,
};
