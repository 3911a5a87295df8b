/* SPDX-License-Identifier: Apache-2.0 */
/* Writes JSON values as YAML for people. The functions that add a node return its number. */
#include <ctype.h>
#include <string.h>
#include <yaml.h>

#include "pantera/config/yaml.h"

enum { FLOW_ITEMS_MAX = 4 };

/* Quotes every text that some reader of YAML, such as Helm, could take for another type. */
static int text_add(yaml_document_t *yaml, const char *text)
{
    static const char *const words[] = { "y", "n", "yes", "no", "on", "off", "true", "false", "null" };
    bool plain = isalpha((unsigned char)*text) && !strchr(text, '\n');

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        plain = plain && strcasecmp(text, words[i]) != 0;
    return yaml_document_add_scalar(yaml, NULL, (const yaml_char_t *)text, -1,
                                    plain ? YAML_ANY_SCALAR_STYLE : YAML_DOUBLE_QUOTED_SCALAR_STYLE);
}

static int node_add(yaml_document_t *yaml, json_t *value)
{
    const char *key;
    json_t *child;
    size_t i;

    if (json_is_string(value))
        return text_add(yaml, json_string_value(value));
    if (json_is_object(value)) {
        int mapping = yaml_document_add_mapping(yaml, NULL, YAML_BLOCK_MAPPING_STYLE);
        json_object_foreach (value, key, child)
            check(
                yaml_document_append_mapping_pair(yaml, mapping, text_add(yaml, key), node_add(yaml, child)));
        return mapping;
    }
    if (json_is_array(value)) {
        bool in_one_line =
            json_is_string(json_array_get(value, 0)) && json_array_size(value) <= FLOW_ITEMS_MAX;
        int list = yaml_document_add_sequence(
            yaml, NULL, in_one_line ? YAML_FLOW_SEQUENCE_STYLE : YAML_BLOCK_SEQUENCE_STYLE);
        json_array_foreach (value, i, child)
            check(yaml_document_append_sequence_item(yaml, list, node_add(yaml, child)));
        return list;
    }
    char literal[64] = "";
    json_dumpb(value, literal, sizeof literal - 1, JSON_ENCODE_ANY);
    return yaml_document_add_scalar(yaml, NULL, (const yaml_char_t *)literal, -1, YAML_PLAIN_SCALAR_STYLE);
}

bool yaml_file_write(FILE *to, json_t *document)
{
    yaml_document_t yaml;
    yaml_emitter_t emitter;

    check(yaml_document_initialize(&yaml, NULL, NULL, NULL, true, true) && yaml_emitter_initialize(&emitter));
    node_add(&yaml, document);
    yaml_emitter_set_output_file(&emitter, to);
    yaml_emitter_set_unicode(&emitter, true);
    yaml_emitter_set_width(&emitter, -1);
    bool written = yaml_emitter_dump(&emitter, &yaml) && yaml_emitter_close(&emitter); /* frees `yaml` */
    yaml_emitter_delete(&emitter);
    return written;
}
