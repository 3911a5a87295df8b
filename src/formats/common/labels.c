/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the labels that several formats have in common (labels.h). */
#include "src/formats/common/labels.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/config/yaml.h"
#include "src/formats/common/clients.h"

json_t *label_from_json(struct arena *a, const char *text, size_t size)
{
    return json_read_foreign(text, size, 0, NULL);
}

json_t *label_from_yaml(struct arena *a, const char *text, size_t size)
{
    json_t *label;

    return yaml_to_json(text, size, &label, &(struct why){ "" }) == OK ? label : NULL;
}

json_t *label_from_lines(struct arena *a, const char *text, size_t size)
{
    json_t *label = json_object();
    char *rest = arena_strndup(a, text, size);

    for (char *line; (line = contents_line(&rest)) && *line;) {
        const char *key = strsep(&line, ": "); /* It is empty in a continuation line. */
        if (!line)
            continue;
        const char *value = line + strspn(line, "= \t");
        json_object_set_new(label, key, json_text_foreign(value, strcspn(value, " \t")));
    }
    return label;
}
